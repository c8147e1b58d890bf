// Forms over records, of which the page offers only a part.

import { test } from "node:test";

import { becomes, open, press, reconnect, shows } from "./pages.mjs";

const customer = (id) => ({
  id,
  name: "Ada",
  email: `ada${id}@example.com`,
  verified: true,
  news: true,
  tags: ["red"],
  plan: "no longer offered",
  since: "2020-01-01T10:00:00Z",
  pin: "1234",
  password_protected: false,
  notes: "  as stored\n",
  history: [{ Paid: [id, " x "] }, "", [], null],
});

const openRecords = (t) =>
  open(t, `/records?${new URLSearchParams({ state: JSON.stringify([customer(0), customer(1)]) })}`);

async function save(page, id, changes) {
  await press(page, `Save ${id}`);
  await becomes(async () => JSON.parse(await page.textContent("#saved")), { ...customer(id), ...changes });
}

test("lv19 fields that the page does not offer keep their values, and unticked boxes do not", async (t) => {
  const page = await openRecords(t);
  await page.fill("#name-1", "Bob");
  await page.uncheck("#customer-1 [name=news]");
  await page.uncheck("#tags-1-0");
  await save(page, 1, { name: "Bob", news: false, tags: [] });
  await press(page, "More");
  await page.waitForSelector("#pin-0");
  await save(page, 0, {});
  await shows(page, "#with-id input", "");
});

test("lv8 a kept form has its long text and its boxes, and no typed secret", async (t) => {
  const page = await openRecords(t);
  const notes = "漢".repeat(7_500);
  await press(page, "More");
  await page.fill("#pin-1", "9999");
  await page.check("#password_protected-1");
  await page.fill("#notes-1", notes);
  await press(page, "More");
  await shows(page, "textarea");
  await reconnect(page);
  await save(page, 1, { notes, password_protected: true });
});

test("lv19 a text area shows what was saved", async (t) => {
  const page = await openRecords(t);
  await press(page, "More");
  for (const notes of [null, "new"]) {
    await page.fill("#notes-0", notes ?? "");
    for (const name of ["Bob", "Cy", "Di"]) {
      await page.fill("#name-0", name);
      await save(page, 0, { name, notes });
    }
  }
});

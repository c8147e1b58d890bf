// Forms: their values and errors, slow answers, and recovery.

import assert from "node:assert/strict";
import { test } from "node:test";

import { becomes, connected, follow, open, press, reconnect, shows } from "./pages.mjs";

const ERRORS = ".field-error:not(:empty)";
const FILLED = {
  name: "Ada & Bö+=",
  age: 36,
  notes: null,
  news: true,
  plan: "Paid",
  tags: ["red", "blue"],
  address: { city: "London" },
};

const field = (page, label) => page.getByLabel(label, { exact: true });
const value = (page, selector) => async () => JSON.parse(await page.textContent(selector));
const isAnswered = (page) => shows(page, ".phx-change-loading");

async function fill(page) {
  await field(page, "Name").fill(FILLED.name);
  await field(page, "Age").fill("36");
  await field(page, "Plan").selectOption("Paid");
  for (const label of ["News", "Red", "Blue"]) await field(page, label).check();
  await field(page, "City").fill("London");
  await becomes(value(page, "#value"), FILLED);
}

async function save(page, expected) {
  await press(page, "Save");
  await becomes(value(page, "#saved"), expected);
}

test("lv10 nested names, lists, unticked boxes and empty fields become a typed value", async (t) => {
  const page = await open(t, "/profile");
  await fill(page);
  for (const label of ["News", "Red", "Blue"]) await field(page, label).uncheck();
  await save(page, { ...FILLED, news: false, tags: [] });
});

test("lv10 only used fields show errors, and wrong text stays as typed", async (t) => {
  const page = await open(t, "/profile");
  await field(page, "Age").fill("12");
  await shows(page, ERRORS, "Too young.");
  await field(page, "Age").fill(" 3x");
  await press(page, "Save");
  await becomes(() => page.locator(ERRORS).count(), 3);
  assert.equal(await field(page, "Age").inputValue(), " 3x");
});

test("lv10 a form that is saved by Enter is empty and unused again", async (t) => {
  const page = await open(t, "/profile");
  await fill(page);
  await page.keyboard.press("Enter");
  await becomes(value(page, "#saved"), FILLED);
  for (const label of ["Name", "City"]) await becomes(() => field(page, label).inputValue(), "");
  assert.equal(await field(page, "News").isChecked(), false);
  await field(page, "Age").fill("12");
  await shows(page, ERRORS, "Too young.");
});

// https://github.com/dotnet/aspnetcore/issues/8204
test("lv10 slow answers take no letters away, and leave the caret where it is", async (t) => {
  const page = await open(t, "/profile");
  await fill(page);
  await page.evaluate(() => window.liveSocket.enableLatencySim(60));
  await field(page, "Name").fill("()");
  await page.keyboard.press("ArrowLeft");
  await page.keyboard.type("the quick brown fox", { delay: 20 });
  await isAnswered(page);
  assert.equal(await field(page, "Name").evaluate((input) => input.selectionStart), 20);
  await save(page, { ...FILLED, name: "(the quick brown fox)" });
});

// https://github.com/livewire/livewire/issues/1007
test("lv10 a slow answer for one field does not undo the next fields", async (t) => {
  const page = await open(t, "/profile");
  await fill(page);
  await page.evaluate(() => window.liveSocket.enableLatencySim(100));
  await field(page, "Name").selectText();
  for (const key of [..."Bob", "Tab", ..."41", "Tab", ..."hi", "Tab", "Space", "Tab"]) {
    await page.keyboard.press(key, { delay: 30 });
  }
  await isAnswered(page);
  await save(page, { ...FILLED, name: "Bob", age: 41, notes: "hi", news: false });
});

test("lv11 a form keeps its text through a reconnect, also what was typed meanwhile", async (t) => {
  const page = await open(t, "/profile");
  await fill(page);
  await reconnect(page, () => field(page, "Notes").fill("offline"));
  await becomes(value(page, "#value"), { ...FILLED, notes: "offline" });
  await save(page, { ...FILLED, notes: "offline" });
});

test("lv11 a form keeps its text through a crash", async (t) => {
  const page = await open(t, "/profile");
  await fill(page);
  await save(page, FILLED);
  await fill(page);
  await press(page, "Crash");
  await shows(page, "#saved", "null");
  await connected(page);
  await save(page, FILLED);
});

// https://github.com/phoenixframework/phoenix_live_view/issues/1653
test("lv11 a form that was reached by navigation works after a reconnect", async (t) => {
  const page = await open(t, "/book");
  await follow(page, "Profile");
  await fill(page);
  await reconnect(page);
  await save(page, FILLED);
  assert.equal(page.loads, 1);
});

// https://github.com/phoenixframework/phoenix_live_view/issues/3818
test("lv11 a form without inputs does not stall the recovery", async (t) => {
  const page = await open(t, "/profile");
  await reconnect(page);
  await press(page, "Confirm");
  await page.getByText("Confirmed").waitFor();
});

test("lv11 a form above the limit gets an error, and keeps its text and its connection", async (t) => {
  const page = await open(t, "/profile");
  await fill(page);
  // Each of these signs takes nine bytes in the encoded form.
  const text = "€€€€€€€€€ ".repeat(15_000);
  await field(page, "Notes").fill(text);
  await press(page, "Save");
  await page.waitForSelector("#profile-notes-error:not(:empty)");
  assert.equal(page.sockets, 1);
  await reconnect(page);
  await page.waitForSelector("#profile-notes-error:not(:empty)");
  assert.equal((await field(page, "Notes").inputValue()).length, text.length);
  await field(page, "Notes").fill("short");
  await save(page, { ...FILLED, notes: "short" });
  assert.equal(page.loads, 1);
});

// What a person has typed is not lost without a message.

import assert from "node:assert/strict";
import { test } from "node:test";

import { comparedElements } from "./compared.mjs";
import { becomes, connected, emptyTab, follow, open, press, reconnect, shows, visitor } from "./pages.mjs";

const NOTE = { text: "draft", day: null, count: null, pin: null, urgent: false };

const field = (page, label) => page.getByLabel(label, { exact: true });
const text = (name, content = name) => ({ name, mimeType: "text/plain", buffer: Buffer.from(content) });

async function openDraft(t, query = "") {
  const page = await open(t, `/entries${query}`);
  await field(page, "Text").fill("draft");
  return page;
}

async function save(page, changes = {}) {
  await press(page, "Save");
  await becomes(async () => JSON.parse(await page.textContent("#saved")), { ...NOTE, ...changes });
  assert.equal(page.loads, 1);
}

async function tick(page) {
  const before = await page.textContent("#ticks");
  await becomes(async () => (await page.textContent("#ticks")) === before, false);
}

/** A page whose script arrives when `page.release` is called. */
async function openEarly(context, path) {
  const page = await emptyTab(context);
  const released = new Promise((resolve) => (page.release = resolve));
  await page.route("**/client.js", (route) => released.then(() => route.continue()));
  await page.goto(path, { waitUntil: "commit" });
  return page;
}

test("lv11 a date is typed beside a clock, and a form with only a submit clears after it", async (t) => {
  const page = await openDraft(t, "?clock");
  await field(page, "Urgent").check();
  await page.check("[value=L]");
  await tick(page);
  await field(page, "Day").focus();
  for (const key of "03032027") {
    await page.keyboard.press(key);
    await tick(page);
  }
  assert.ok(await page.isChecked("[value=L]"));
  await field(page, "Pin").fill("1");
  await save(page, { day: "2027-03-03", urgent: true, pin: "1" });
  for (const label of ["Text", "Day", "Pin"]) assert.equal(await field(page, label).inputValue(), "");
  assert.equal(await field(page, "Urgent").isChecked(), false);
});

test("lv4 a click beside 1,000 unchanged rows compares none of them", async (t) => {
  const page = await open(t, "/entries?rows");
  page.on("dialog", (dialog) => dialog.accept());
  const click = () => press(page, "Delete").then(() => shows(page, "#deletions", "1"));
  const compared = await comparedElements(page, click);
  assert.ok(compared > 0 && compared <= 30, `${compared} elements`);
});

test("lv11 text and Enter before the script has loaded reach the view, and not the URL", async (t) => {
  const page = await openEarly(await visitor(t), "/profile");
  await field(page, "Age").fill("12");
  await field(page, "Name").fill("secret");
  await page.keyboard.press("Enter");
  page.release();
  await shows(page, ".field-error:not(:empty)", "Too young.");
  assert.deepEqual([await field(page, "Name").inputValue(), new URL(page.url()).search], ["secret", ""]);
});

test("lv13 two first tabs of a browser both keep their pages", async (t) => {
  const context = await visitor(t);
  const page = await openEarly(context, "/entries");
  await field(page, "Text").fill("draft");
  // The second tab has sent its request before the first cookie arrived.
  const second = await visitor(t);
  await second.request.get("/book");
  await context.addCookies(await second.cookies());
  page.release();
  await connected(page);
  await save(page);
});

test("lv11 a patch whose access check is unavailable keeps the page", async (t) => {
  const page = await openDraft(t);
  await follow(page, "Unavailable");
  await page.waitForSelector(".flash-error");
  await save(page);
});

test("lv11 a search field that mounts its view again keeps its text and its focus", async (t) => {
  const page = await openDraft(t);
  await field(page, "Search").focus();
  await page.keyboard.type("green tea and rice", { delay: 8 });
  await shows(page, "#found", "green tea and rice");
  await page.keyboard.type("!");
  await shows(page, "#found", "green tea and rice!");
  await save(page);
});

test("lv11 a search field sends again what was on its way to the previous view", async (t) => {
  const page = await openDraft(t);
  await field(page, "Search").evaluate((input) => {
    input.focus();
    for (const letter of "tea") document.execCommand("insertText", false, letter);
  });
  await shows(page, "#found", "tea");
});

test("lv16 data-confirm asks, also on a plain page", async (t) => {
  const page = await openDraft(t);
  const answers = ["dismiss", "accept", "dismiss", "accept"];
  page.on("dialog", (dialog) => dialog[answers.shift()]());
  await press(page, "Delete");
  await press(page, "Delete");
  await save(page);
  await shows(page, "#deletions", "1");
  await page.goto("/plain-delete");
  await follow(page, "Delete");
  await follow(page, "Delete");
  await shows(page, "h1", "Plain");
  assert.deepEqual(answers, []);
});

test("lv12 Back returns from a view whose mount has replaced its URL", async (t) => {
  const page = await open(t, "/entries?q=first");
  await follow(page, "Moved");
  await shows(page, "#found", "here");
  await page.goBack();
  await shows(page, "#found", "first");
});

for (const [act, name] of [[press, "Export"], [press, "Post"], [follow, "Download"]]) {
  test(`lv12 a page works after a download: ${name}`, async (t) => {
    const page = await openDraft(t);
    await Promise.all([page.waitForEvent("download"), act(page, name)]);
    const joins = async () => page.received.filter((frame) => frame.includes("liveview_version")).length;
    await becomes(joins, name === "Post" ? 1 : 2);
    await connected(page);
    await save(page);
  });
}

test("lv11 a page shows a lost connection, and a submit that it could not send", async (t) => {
  const page = await openDraft(t);
  const unsaved = "Your last action may not have been saved. Check it, and try again.";
  await reconnect(page, async () => {
    await press(page, "Save");
    await shows(page, "#connection-status", `The connection is lost. Reconnecting… ${unsaved}`);
  });
  await shows(page, "#connection-status", unsaved);
  await save(page);
  await shows(page, "#connection-status");
});

test("lv10 12.000 is no whole number", async (t) => {
  const page = await openDraft(t);
  await field(page, "Count").pressSequentially("12.000");
  await press(page, "Save");
  await shows(page, "#note-count-error", "Enter a whole number.");
});

test("lv15 a surplus file is sent when another is removed", async (t) => {
  const page = await open(t, "/files");
  await page.setInputFiles("input", [text("a.txt"), text("b.txt"), text("c.txt")]);
  await shows(page, ".progress", "100", "100", "0");
  await page.getByRole("button", { name: "Cancel" }).first().click();
  await shows(page, ".progress, .error", "100", "100");
  await press(page, "Save");
  await shows(page, ".saved", "b.txt: b.txt", "c.txt: c.txt");
});

test("lv15 an empty file has an error", async (t) => {
  const page = await open(t, "/files");
  await page.setInputFiles("input", text("a.txt", ""));
  await shows(page, ".name, .error", "a.txt", "the file is empty");
});

// Patches, navigation, the history, flash messages and redirects.

import assert from "node:assert/strict";
import { test } from "node:test";

import { becomes, connected, follow, open, press, reconnect, shows } from "./pages.mjs";

async function isAt(page, path, title) {
  await shows(page, "head title, h1", title, title);
  await becomes(() => page.evaluate(() => location.pathname + location.search), path);
}

test("lv12 patches change the URL and the title, and back and forward call the same view", async (t) => {
  const page = await open(t, "/book");
  await follow(page, "Next");
  await isAt(page, "/book?page=1", "Page 1");
  await press(page, "Skip");
  await isAt(page, "/book?page=11", "Page 11");
  await follow(page, "Replace");
  await isAt(page, "/book?page=99", "Page 99");
  await page.goBack();
  await isAt(page, "/book?page=1", "Page 1");
  await page.goForward();
  await isAt(page, "/book?page=99", "Page 99");
  await shows(page, "#patches", "5");
  await reconnect(page);
  await isAt(page, "/book?page=99", "Page 99");
  assert.equal(page.loads, 1);
});

// https://github.com/livewire/livewire/pull/6381
test("lv12 navigation needs no page load, and back always shows the view of its URL", async (t) => {
  const page = await open(t, "/book?page=2");
  for (let round = 0; round < 10; round += 1) {
    await follow(page, round % 2 ? "Lists" : "Patch to lists");
    await isAt(page, "/lists", "Lists");
    await page.goBack();
    await isAt(page, "/book?page=2", "Page 2");
  }
  assert.deepEqual([page.loads, page.sockets], [1, 1]);
});

test("lv12 a flash follows a navigation, and stays away once it is closed", async (t) => {
  const page = await open(t, "/book");
  await press(page, "Finish");
  await isAt(page, "/lists", "Lists");
  await page.locator(".flash-info", { hasText: "<Finished>" }).getByRole("button").click();
  await shows(page, ".flash");
  await reconnect(page);
  await shows(page, ".flash");
  assert.equal(page.loads, 1);
});

test("lv12 a redirect carries its flash to a plain page, once", async (t) => {
  const page = await open(t, "/book");
  await press(page, "Leave");
  await isAt(page, "/plain", "Plain");
  assert.match(await page.textContent(".flash-error"), /Left/);
  await page.reload();
  await shows(page, ".flash");
});

test("lv12 a plain route passes a flash to a view, and a reconnect does not repeat it", async (t) => {
  const page = await open(t, "/welcome");
  await page.locator(".flash-info", { hasText: "Welcome" }).getByRole("button").click();
  await shows(page, ".flash");
  await reconnect(page);
  await shows(page, ".flash");
});

test("lv12 a live link to a plain page loads it", async (t) => {
  const page = await open(t, "/book");
  await follow(page, "Plain");
  await isAt(page, "/plain", "Plain");
});

// https://github.com/livewire/livewire/issues/2114
test("lv12 a button that redirected works again after going back", async (t) => {
  const page = await open(t, "/book");
  for (let round = 0; round < 2; round += 1) {
    await press(page, "Leave");
    await isAt(page, "/plain", "Plain");
    await page.goBack();
    await connected(page);
  }
});

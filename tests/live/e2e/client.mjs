// The client itself: hooks, commands, its version, and long-polling.

import assert from "node:assert/strict";
import { test } from "node:test";

import { becomes, connected, emptyTab, follow, freshRoom, open, press, push, reconnect } from "./pages.mjs";
import { shows, tab, visitor } from "./pages.mjs";

test("lv16 a hook gets a reply, and a pushed event reaches hooks and the window", async (t) => {
  const page = await open(t, `/counter/${freshRoom()}`);
  await page.evaluate(() => {
    window.heard = [];
    window.probe.handleEvent("doubled", (payload) => window.heard.push(payload));
    window.addEventListener("phx:doubled", (event) => window.heard.push(event.detail));
  });
  assert.deepEqual(await push(page, "Double", { number: 21 }), { number: 42 });
  await becomes(() => page.evaluate(() => window.heard), [{ number: 42 }, { number: 42 }]);
});

test("lv16 commands run in the browser, and their effects outlast a diff", async (t) => {
  const page = await open(t, `/counter/${freshRoom()}`);
  await press(page, "Menu");
  await page.waitForSelector("#menu.open[data-state=shown]");
  await press(page, "Add");
  await shows(page, "#count", "2");
  assert.ok(await page.isVisible("#menu.open[data-state=shown]"));
  await press(page, "Menu");
  await page.waitForSelector("#menu", { state: "hidden" });
});

test("lv9 a refused event unlocks its button, and ends nothing", async (t) => {
  const page = await open(t, `/counter/${freshRoom()}`);
  await press(page, "Unknown");
  await press(page, "Add");
  await shows(page, "#mount, #count", "1", "1");
  await shows(page, ".phx-click-loading");
});

test("lv18 the served client has the server's version, and warns of nothing", async (t) => {
  const page = await emptyTab(await visitor(t));
  const warnings = [];
  page.on("console", (line) => ["warning", "error"].includes(line.type()) && warnings.push(line.text()));
  await page.goto("/book");
  await connected(page);
  const version = await page.evaluate(() => window.liveSocket.version());
  assert.ok(page.received.join().includes(`"liveview_version":"${version}"`));
  assert.deepEqual(warnings, []);
});

test("lv18 without WebSockets, long-polling carries events, kept state, navigation and files", async (t) => {
  const context = await visitor(t);
  await context.addInitScript(() => {
    window.WebSocket = class extends WebSocket {
      constructor() {
        super(`ws://${location.host}/no-upgrade`);
      }
    };
  });
  const page = await tab(context, `/counter/${freshRoom()}`);
  await press(page, "Add");
  await press(page, "Shout");
  await shows(page, "#mount, #count, #heard", "1", "1", "1");
  await reconnect(page);
  await shows(page, "#mount, #count", "2", "1");
  await follow(page, "Book");
  await follow(page, "Files");
  await page.setInputFiles("input", { name: "a.txt", mimeType: "text/plain", buffer: Buffer.from("polled") });
  await press(page, "Save");
  await shows(page, ".saved", "a.txt: polled");
  assert.deepEqual([page.loads, page.received], [1, []]);
});

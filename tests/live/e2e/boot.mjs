// The script that starts the client: its choice of transport, and its limits on pushes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { freshRoom, open, press, push, reconnect, shows, tab, visitor } from "./pages.mjs";

const isPolling = (page) => page.evaluate(() => liveSocket.socket.transport === Phoenix.LongPoll);

test("lv18 a page keeps using WebSockets after its server was unreachable", async (t) => {
  const page = await open(t, `/counter/${freshRoom()}`);
  await reconnect(page, () => page.waitForEvent("requestfailed", (poll) => poll.url().includes("longpoll")));
  assert.equal(await isPolling(page), false);
});

test("lv18 a page polls while WebSockets are blocked, and tries them at its next connect", async (t) => {
  const context = await visitor(t);
  await context.addInitScript(() => {
    window.WebSocket = class extends WebSocket {
      constructor(url) {
        super(window.isBlocked ? `ws://${location.host}/no-upgrade` : url);
      }
    };
  });
  const page = await tab(context, "/book");
  for (const isBlocked of [true, false]) {
    await page.evaluate((isBlocked) => (window.isBlocked = isBlocked), isBlocked);
    await reconnect(page);
    assert.equal(await isPolling(page), isBlocked);
  }
  assert.equal(page.loads, 1);
});

test("lv9 a push above the frame limit is answered, and the view continues", async (t) => {
  const page = await open(t, `/counter/${freshRoom()}`);
  assert.equal(await push(page, "Double", { number: 1, padding: "€".repeat(400_000) }), null);
  await press(page, "Add");
  await shows(page, "#mount, #count", "1", "1");
});

test("lv15 a form that is submitted in the moment of the choice waits for its file", async (t) => {
  const page = await open(t, "/files");
  await page.locator("input[type=file]").evaluate((input) => {
    input.addEventListener("change", () => input.form.requestSubmit());
  });
  const text = "x".repeat(200_000);
  await page.setInputFiles("input", { name: "a.txt", mimeType: "text/plain", buffer: Buffer.from(text) });
  await shows(page, ".saved", `a.txt: ${text}`);
});

// A view is a process: what it receives, when it mounts, what it keeps, and when it ends.

import assert from "node:assert/strict";
import { test } from "node:test";

import { becomes, connected, follow, freshRoom, open, press, read, reconnect, shows, tab } from "./pages.mjs";

const running = (room) => async () => (await read(`/views/${room}`)).running;

test("lv6 a view shows timers, tasks, broadcasts and presences", async (t) => {
  const path = `/counter/${freshRoom()}`;
  const ada = await open(t, path);
  const bob = await tab(ada.context(), path);
  await shows(ada, "#ticks, #task, #present", "3", "done", "2");
  await press(bob, "Shout");
  await shows(ada, "#heard", "1");
  await bob.close();
  await shows(ada, "#present", "1");
});

test("lv6 a panic ends one view, and its page mounts it afresh", async (t) => {
  const path = `/counter/${freshRoom()}`;
  const ada = await open(t, path);
  const bob = await tab(ada.context(), path);
  for (const page of [ada, bob]) await press(page, "Add");
  await press(ada, "Crash");
  await shows(ada, "#mount, #count", "3", "0");
  await connected(ada);
  for (const page of [ada, bob]) await press(page, "Add");
  await shows(ada, "#count", "1");
  await shows(bob, "#mount, #count", "2", "2");
  assert.deepEqual([ada.loads, ada.sockets], [1, 1]);
});

// https://github.com/dotnet/aspnetcore/issues/5633
test("lv6 reloads, navigation and a closed tab leave no view running", async (t) => {
  const room = freshRoom();
  const page = await open(t, `/counter/${room}`);
  for (let reloads = 0; reloads < 3; reloads += 1) {
    await page.reload();
    await connected(page);
  }
  await becomes(running(room), 1);
  await follow(page, "Book");
  await shows(page, "h1", "Page 0");
  await becomes(running(room), 0);
  await page.goBack();
  await becomes(running(room), 1);
  await page.close();
  await becomes(running(room), 0);
});

test("lv7 mount runs once for a page load, and again after a reconnect", async (t) => {
  const room = freshRoom();
  const page = await open(t, `/counter/${room}`);
  await press(page, "Add");
  await shows(page, "#count", "1");
  assert.deepEqual(await read(`/views/${room}`), { mounts: 1, running: 1 });
  await reconnect(page);
  await shows(page, "#mount", "2");
});

test("lv8 kept state outlasts reconnects, and belongs to one page", async (t) => {
  const path = `/counter/${freshRoom()}`;
  const page = await open(t, path);
  for (const count of [1, 2, 3]) {
    await press(page, "Add");
    await shows(page, "#count", `${count}`);
    await reconnect(page);
    await shows(page, "#mount, #count", `${count + 1}`, `${count}`);
  }
  await shows(await tab(page.context(), path), "#count", "0");
  await page.reload();
  await connected(page);
  await shows(page, "#count", "0");
});

test("lv8 a view that was reached by navigation keeps its state too", async (t) => {
  const page = await open(t, "/book");
  await follow(page, "Counter");
  await press(page, "Add");
  await shows(page, "#count", "1");
  await reconnect(page);
  await press(page, "Add");
  await shows(page, "#count", "2");
});

test("lv8 state is kept if the client returns before the server has noticed the loss", async (t) => {
  const room = freshRoom();
  const page = await open(t, `/counter/${room}`);
  await press(page, "Add");
  await shows(page, "#count", "1");
  // As after a change of networks: the client gives up a connection that stays open for the server.
  await page.evaluate(() => {
    const socket = window.liveSocket.getSocket();
    window.abandoned = Object.assign(socket.conn, { onmessage: null });
    socket.conn = null;
    socket.onConnClose({ code: 1006 });
  });
  await shows(page, "#mount, #count", "2", "1");
  await becomes(running(room), 1);
});

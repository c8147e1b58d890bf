// Opens pages of the test application, and waits for what they show.

import assert from "node:assert/strict";
import { after } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";

import { WAIT_TIMEOUT, launch } from "../../chat/e2e/chromium.mjs";
import { openRoad } from "../../chat/e2e/road.mjs";
import { url, within } from "../../chat/e2e/support.mjs";

export { randomUUID as freshRoom } from "node:crypto";

const timeout = Number(process.env.WAIT_TIMEOUT ?? WAIT_TIMEOUT);
const browser = await launch();
after(() => browser.close());

/** Runs in each page. Tests send events through the hook `Probe`. */
function addProbe() {
  const Probe = {
    mounted() {
      window.probe = this;
    },
  };
  window.liveOptions = { hooks: { Probe } };
}

/** A browser with its own cookies, behind a proxy that can cut its connections. An uncaught error fails. */
export async function visitor(t, options = {}) {
  const road = await openRoad();
  t.after(() => road.remove());
  const context = await browser.newContext({ baseURL: road.url, ...options });
  const errors = [];
  context.on("weberror", (event) => errors.push(event.error().stack));
  context.setDefaultTimeout(timeout);
  await context.addInitScript(addProbe);
  t.after(async () => {
    await within(context.close(), "the end of the tabs", timeout);
    assert.deepEqual(errors, []);
  });
  return Object.assign(context, { road });
}

/**
 * An empty tab, which counts its page loads and the sockets that join a view, and records the frames that it
 * receives. A page whose first answer is late also opens a socket that only probes the network.
 */
export async function emptyTab(context) {
  const page = Object.assign(await context.newPage(), { loads: 0, sockets: 0, received: [] });
  page.on("domcontentloaded", () => (page.loads += 1));
  page.on("websocket", (socket) => {
    let hasJoined = false;
    socket.on("framesent", ({ payload }) => {
      if (hasJoined || !String(payload).includes('"phx_join"')) return;
      hasJoined = true;
      page.sockets += 1;
    });
    socket.on("framereceived", ({ payload }) => page.received.push(String(payload)));
  });
  return page;
}

/** A tab with a connected view. */
export async function tab(context, path) {
  const page = await emptyTab(context);
  await page.goto(path);
  await connected(page);
  return page;
}

export const open = async (t, path) => tab(await visitor(t), path);
export const connected = (page) =>
  page.waitForSelector("[data-phx-main].phx-connected", { state: "attached" });
export const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
export const follow = (page, name) => page.getByRole("link", { name, exact: true }).click();
export const read = async (path) => (await fetch(url + path)).json();

/** Sends an event, and resolves with its reply when the page is patched. */
export const push = (page, event, value = {}) =>
  page.evaluate(([event, value]) => window.probe.pushEvent(event, value), [event, value]);

/** Waits until `look` gives `expected`. */
export async function becomes(look, expected) {
  const deadline = Date.now() + timeout;
  for (;;) {
    // A page cannot be read while it loads.
    const actual = await look().catch((error) => error);
    if (isDeepStrictEqual(actual, expected)) return;
    if (Date.now() > deadline) assert.deepEqual(actual, expected);
    await sleep(20);
  }
}

/** Waits until the elements of a selector have exactly these texts. */
export const shows = (page, selector, ...texts) =>
  becomes(() => page.locator(selector).allTextContents(), texts);

/** Cuts the page's connection, and waits until it has joined again. */
export async function reconnect(page, meanwhile = async () => {}) {
  const { road } = page.context();
  road.close();
  await page.waitForSelector("[data-phx-main]:not(.phx-connected)", { state: "attached" });
  await meanwhile();
  road.open();
  await connected(page);
}

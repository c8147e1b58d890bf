// Rejoins that fail at first.

import assert from "node:assert/strict";
import { test } from "node:test";

import { becomes, connected, tab, visitor } from "./pages.mjs";

/** A half-filled form with short delays. If `page.intercept` returns true, the server misses that push. */
async function openForm(t) {
  const context = await visitor(t);
  await context.addInitScript(() => {
    const delays = { rejoinAfterMs: () => 10, reloadJitterMin: 1, reloadJitterMax: 1 };
    addEventListener("DOMContentLoaded", () => Object.assign(liveOptions, delays), { capture: true });
  });
  await context.routeWebSocket(/websocket/, (socket) => {
    const [page] = context.pages();
    const server = socket.connectToServer();
    socket.onMessage((frame) => {
      const [joinRef, ref, topic, event, payload] = JSON.parse(frame);
      if (event === "phx_join") page.socket = socket;
      const refuse = (reason) => {
        const reply = { status: "error", response: { reason } };
        socket.send(JSON.stringify([joinRef, ref, topic, "phx_reply", reply]));
      };
      if (!page.intercept?.({ event, payload, refuse })) server.send(frame);
    });
  });
  const page = await tab(context, "/profile");
  await name(page).fill("Ada");
  await page.waitForSelector("input[value=Ada]");
  return page;
}

const name = (page) => page.getByLabel("Name", { exact: true });
const cut = (page) => page.socket.close({ code: 4000 });

async function hasRecovered(page) {
  await connected(page);
  assert.deepEqual([await name(page).getAttribute("value"), page.loads], ["Ada", 1]);
}

test("lv11 a form outlasts rejoins that are refused for a while", async (t) => {
  const page = await openForm(t);
  const reasons = ["unavailable", "join crashed", "overloaded"];
  page.intercept = ({ event, refuse }) => {
    if (event !== "phx_join" || reasons.length === 0) return false;
    refuse(reasons.pop());
    return true;
  };
  await cut(page);
  await becomes(async () => reasons, []);
  await hasRecovered(page);
});

test("lv11 a page is loaded again after 15 refused rejoins", async (t) => {
  const page = await openForm(t);
  let refusals = 0;
  page.intercept = ({ payload, refuse }) => {
    if (!payload.params?._mounts) return false;
    refusals += 1;
    refuse("unavailable");
    return true;
  };
  await cut(page);
  await becomes(async () => page.loads, 2);
  await connected(page);
  assert.ok(refusals >= 15, `${refusals} refusals`);
});

// After a long outage of the store, tabs had reloaded onto a 503, and stayed there.
test("lv11 a page is not loaded again while its URL gives an error", async (t) => {
  const page = await openForm(t);
  let probes = 0;
  await page.route(/\/profile/, (route) => {
    probes += 1;
    return route.fulfill({ status: 503 });
  });
  page.intercept = ({ event, refuse }) => {
    if (event !== "phx_join" || probes >= 5) return false;
    refuse("unavailable");
    return true;
  };
  await cut(page);
  await becomes(async () => probes >= 5, true);
  await hasRecovered(page);
});

test("lv11 a form outlasts a second disconnect during its recovery", async (t) => {
  const page = await openForm(t);
  let recoveries = 0;
  page.intercept = ({ payload }) => payload.type === "form" && (recoveries += 1) === 1;
  for (const expected of [1, 2]) {
    await cut(page);
    await becomes(async () => recoveries, expected);
  }
  await hasRecovered(page);
});

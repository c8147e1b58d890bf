import assert from "node:assert/strict";
import { test } from "node:test";

import { Watches } from "../src/index.js";
import { turn, world } from "./world.js";

const UNAUTHENTICATED = { status: 401, code: "unauthenticated", detail: "Log in." };

function start() {
  const w = world();
  const updates = [];
  return Object.assign(w, {
    watches: new Watches("https://api.example/", w.socketOptions),
    updates,
    listener: (update) => updates.push(update),
    /** Accepts the newest connection unless it is open, and the newest join. Returns the URL that is watched. */
    async accept() {
      await turn();
      if (w.connection.readyState === 0) w.connection.accept();
      w.connection.answer("phx_join");
      return w.connection.last("phx_join")[4].url;
    },
    push(event, payload, [joinRef, , topic] = w.connection.last("phx_join")) {
      w.connection.deliver(joinRef, null, topic, event, payload);
    },
  });
}

test("x9 a watch keeps its result while it reconnects, and the last watch closes the socket", async () => {
  const w = start();
  const params = { path: { id: "a/b" }, query: { q: "x&y", before: undefined } };
  const stop = w.watches.watch("/notes/{id}", params, w.listener);
  assert.equal(await w.accept(), "/notes/a%2Fb?q=x%26y");
  assert.equal(w.connection.url.href, "wss://api.example/api/socket/websocket?vsn=2.0.0");
  w.push("result", { value: 1 });
  w.connection.drop();
  w.clock.pass(1000);
  await w.accept();
  w.push("result", { value: 2 });
  stop();
  const expected = [["live", 1], ["stale", 1], ["live", 2]];
  assert.deepEqual(w.updates.map(({ state, value }) => [state, value]), expected);
  assert.equal(w.connection.closedWith.code, 1000);
});

test("x9 a feed has each item once, whatever an earlier join still sends", async () => {
  const w = start();
  w.watches.feed("/messages", {}, w.listener);
  assert.equal(await w.accept(), "/messages");
  const first = w.connection.last("phx_join");
  w.push("result", { value: { items: ["a", "b"], next: 2 } });
  w.push("result", { value: { items: ["a", "b", "c"], next: 3 } }, first);
  assert.equal(await w.accept(), "/messages?after=2");
  w.connection.drop();
  w.clock.pass(1000);
  assert.equal(await w.accept(), "/messages?after=2");
  w.push("result", { value: { items: ["c", "d"], next: 4 } });
  assert.deepEqual(w.updates.flatMap(({ value }) => value ?? []), ["a", "b", "c", "d"]);

  await w.accept();
  w.push("result", { value: { items: ["d"], next: 4 } });
  assert.match(w.updates.at(-1).problem.detail, /a new `next`/);
});

test("x9 after a 401 the current credentials are tried once, and then the result is gone", async () => {
  const w = start();
  w.watches.watch("/notes", {}, w.listener);
  await w.accept();
  w.push("result", { value: "secret" });
  w.push("ended", UNAUTHENTICATED);
  await w.accept();
  assert.equal(w.connections.length, 2);
  w.push("ended", UNAUTHENTICATED);
  assert.deepEqual(w.updates.at(-1), { state: "ended", problem: UNAUTHENTICATED });
  await turn();
  assert.equal(w.connections.length, 2);
});

test("x9 a refused join ends the watch, and a missing parameter of the path throws", async () => {
  const w = start();
  assert.throws(() => w.watches.watch("/notes/{id}", {}, w.listener), /path\.id/);
  w.watches.watch("/notes", {}, w.listener);
  await turn();
  w.connection.accept();
  w.connection.answer("phx_join", "error", { reason: "too many channels joined" });
  assert.equal(w.updates.at(-1).problem.detail, "too many channels joined");
});

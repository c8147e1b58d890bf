// Parameters, tokens and payloads that are late, throw, or are no JSON.

import assert from "node:assert/strict";
import { test } from "node:test";

import { turn, world } from "./world.js";

const never = () => new Promise(() => {});

/** A function whose calls return promises, which the test resolves through `calls`. */
function deferred() {
  const calls = [];
  return Object.assign(() => new Promise((resolve) => calls.push(resolve)), { calls });
}

/** Collects the errors that the client reports to the console. */
function reported(t) {
  const errors = [];
  t.mock.method(console, "error", (error) => errors.push(error));
  return errors;
}

for (const option of ["params", "authToken"]) {
  test(`a socket whose ${option} never arrives times out and tries again`, async () => {
    const give = deferred();
    const w = world({ [option]: give });
    w.socket.connect();
    await turn();
    w.clock.pass(10_000);
    const { state, error, delay } = w.statuses.at(-1);
    assert.equal(state, "waiting");
    assert.match(error.message, /timed out/);
    w.clock.pass(delay);
    await turn();
    for (const resolve of give.calls) resolve(option === "params" ? {} : "token");
    await turn();
    assert.equal(w.connections.length, 1, "the late answer to the first attempt opens no connection");
    w.connection.accept();
    w.clock.pass(10_000);
    assert.equal(w.socket.state, "open");
  });
}

test("a socket's params may be a promise", async () => {
  const connection = await world({ params: Promise.resolve({ user: "ada" }) }).open();
  assert.equal(connection.url.searchParams.get("user"), "ada");
});

test("a listener may disconnect while the socket begins to connect", async () => {
  const w = world({ params: never });
  w.socket.onStatus(({ state }) => state === "connecting" && w.socket.disconnect());
  w.socket.connect();
  w.clock.pass(60_000);
  assert.equal(w.socket.state, "closed");
});

const circular = {};
circular.self = circular;

for (const [what, params] of Object.entries({ "a BigInt": { id: 1n }, circular, "a late BigInt": async () => ({ id: 1n }) })) {
  test(`params that are ${what} close their channel, and no other`, async (t) => {
    const errors = reported(t);
    const w = world();
    const [bad, good] = [w.socket.channel("room:bad", params), w.socket.channel("room:good")];
    const statuses = [];
    bad.onStatus((status) => statuses.push(status));
    const join = bad.join();
    good.join();
    await w.open();
    await assert.rejects(join, (error) => error.kind === "invalid" && error.cause instanceof TypeError);
    w.connection.answer("phx_join");
    assert.deepEqual([bad.state, statuses.at(-1).why, good.state], ["closed", "invalid", "joined"]);
    assert.deepEqual([w.connection.count("phx_join"), errors.length], [1, 1]);
  });
}

const offline = new Error("offline");
const throwing = () => {
  throw offline;
};

for (const [what, fail] of Object.entries({ throw: throwing, reject: async () => throwing() })) {
  test(`params that ${what} fail one attempt of their channel, and no other channel`, async () => {
    const w = world();
    let params = fail;
    const [bad, good] = [w.socket.channel("room:bad", () => params()), w.socket.channel("room:good")];
    const statuses = [];
    bad.onStatus((status) => statuses.push(status));
    const join = bad.join();
    good.join();
    await w.open();
    await assert.rejects(join, { kind: "invalid", cause: offline });
    w.connection.answer("phx_join");
    assert.equal(good.state, "joined");
    assert.deepEqual(statuses.at(-1), { state: "waiting", why: "params", error: offline });
    params = () => ({ id: 1 });
    w.clock.pass(250);
    assert.deepEqual(w.connection.last("phx_join").slice(2), ["room:bad", "phx_join", { id: 1 }]);
  });
}

test("a channel's params are awaited", async () => {
  for (const params of [async () => ({ id: 1 }), Promise.resolve({ id: 1 })]) {
    const w = world();
    await w.open();
    const join = w.socket.channel("room:a", params).join();
    await turn();
    assert.deepEqual(w.connection.last("phx_join")[4], { id: 1 });
    w.connection.answer("phx_join");
    await join;
  }
});

test("a channel whose params never arrive times out and tries again", async () => {
  const w = world();
  await w.open();
  const params = deferred();
  const join = w.socket.channel("room:a", params).join();
  w.clock.pass(10_000);
  await assert.rejects(join, { kind: "timeout" });
  w.clock.pass(250);
  params.calls.forEach((resolve, attempt) => resolve({ attempt }));
  await turn();
  assert.deepEqual(w.connection.sent.map((message) => message.slice(3)), [["phx_join", { attempt: 1 }]]);
});

test("params that arrive after a leave or a lost connection are not sent", async () => {
  for (const end of [(channel) => channel.leave(), (_, w) => w.connection.drop()]) {
    const w = world();
    const connection = await w.open();
    const params = deferred();
    const channel = w.socket.channel("room:a", params);
    channel.join();
    end(channel, w);
    params.calls[0]({});
    await turn();
    assert.deepEqual(connection.sent, []);
  }
});

test("a payload that is no JSON fails its push, and no other", async () => {
  const w = world();
  await w.open();
  const channel = w.socket.channel("room:a");
  channel.join();
  const early = channel.push("bad", { id: 1n });
  channel.push("good");
  w.connection.answer("phx_join");
  await assert.rejects(early, { kind: "invalid" });
  await assert.rejects(channel.push("bad", { id: 1n }), { kind: "invalid" });
  assert.deepEqual([w.connection.count("good"), channel.state], [1, "joined"]);
});

// Join, leave and join again, as React's strict mode does: `node rejoins.mjs http://127.0.0.1:4000`.
//
// A presence diff of the first join used to reach the second one, which then showed the client twice for good.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { setImmediate, setTimeout } from "node:timers/promises";

import { LongPoll, Presence as PhoenixPresence } from "phoenix";
import WebSocket from "ws";

import { Presence, Socket } from "../../../clients/js/src/index.js";
import { connected, freshRoom, hangUp, keep, outcome, url, within } from "./support.mjs";

after(hangUp);

/** The pauses before the leave and before the second join. `null` is none, not even the end of the tick. */
const PAUSES = [null, () => setImmediate(), () => setTimeout(1), () => setTimeout(3)];

const TIMINGS = [
  ["in one tick", () => [null, null]],
  ["with small gaps", (round) => [PAUSES[round % 4], PAUSES[(round >> 2) % 4]]],
];

/** Each client connects, and gives a function that joins a topic. The number is its rounds. */
const CLIENTS = [
  ["phoenix.js", () => phoenix({}), 200],
  ["phoenix.js over long-polling", () => phoenix({ transport: LongPoll }), 48],
  ["Throng's client", throng, 200],
];

async function phoenix(options) {
  const socket = await connected("ada", options);
  return (topic) => {
    const channel = socket.channel(topic);
    const presence = new PhoenixPresence(channel);
    channel.join();
    return {
      leave: () => channel.leave(),
      ask: async (event, payload) => (await outcome(channel.push(event, payload), event))[1],
      present: () => presence.state,
      onChange: (listener) => presence.onSync(listener),
    };
  };
}

async function throng() {
  const socket = keep(new Socket(`${url}/socket`, { WebSocket, params: { user_id: "ada" }, timeout: 60_000 }));
  const opened = new Promise((resolve) => socket.onStatus(({ state }) => state === "open" && resolve()));
  socket.connect();
  await within(opened, "the connection");
  return (topic) => {
    const channel = socket.channel(topic);
    const presence = new Presence(channel);
    channel.join();
    return {
      leave: () => channel.leave(),
      ask: (event, payload) => channel.push(event, payload),
      present: () => Object.fromEntries(presence.all),
      onChange: (listener) => presence.onChange(listener),
    };
  };
}

/** The references of all presences, each with its key. */
const refs = (present) =>
  Object.entries(present)
    .flatMap(([key, { metas }]) => metas.map((meta) => `${key} ${meta.phx_ref}`))
    .sort();

/** Resolves when the client has a presence under this key. */
function sees(member, key) {
  const seen = new Promise((resolve) => {
    const look = () => key in member.present() && resolve();
    member.onChange(look);
    look();
  });
  return within(seen, `the presence ${key}`);
}

/** Resolves when the first join's presence is gone. Its channel ends after `phx_close`, and the second join does not wait for that. */
async function untilOneJoinIsListed(member) {
  while ((await member.ask("list", {})).ada.metas.length > 1) await setTimeout(1);
}

/** The client's list and the server's, after all changes have arrived. */
async function lists(member) {
  await sees(member, "ada");
  await within(untilOneJoinIsListed(member), "the end of the first channel");
  // Diffs are in order, so all earlier ones have arrived when this presence has.
  await member.ask("track", { key: "marker" });
  await sees(member, "marker");
  const listed = await member.ask("list", {});
  return [refs(member.present()), refs(listed)];
}

/** Plays all rounds, and returns those in which the lists differ. */
async function wrongRounds(join, pauses, rounds) {
  const wrong = [];
  for (let round = 0; round < rounds; round += 1) {
    const [topic, [beforeLeave, beforeJoin]] = [freshRoom("presence:again"), pauses(round)];
    const first = join(topic);
    if (beforeLeave) await beforeLeave();
    first.leave();
    if (beforeJoin) await beforeJoin();
    const second = join(topic);
    const [shown, listed] = await lists(second);
    if (shown.join() !== listed.join()) wrong.push({ round, shown, listed });
    second.leave();
  }
  return wrong;
}

// At the same time, because each round waits for the pause between two diffs.
describe("after join, leave and join, presence equals the server's list", { concurrency: true }, () => {
  for (const [client, connect, rounds] of CLIENTS) {
    for (const [timing, pauses] of TIMINGS) {
      test(`${client}, ${timing}`, async () => {
        const wrong = await wrongRounds(await connect(), pauses, rounds);
        assert.deepEqual(wrong.slice(0, 1), [], `${wrong.length} of ${rounds} rounds are wrong`);
      });
    }
  }
});

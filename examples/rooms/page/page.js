// Talks to the server. Each message is shown once and in order, also when nodes fail.

import { Presence, Socket } from "/client/index.js";
import * as view from "/view.js";

const RETRY_DELAY_MS = 500;
const CATCH_UP_INTERVAL_MS = 5000;

/** The numbers of the messages that are shown, in ascending order. */
const numbers = [];
/** The messages that have no reply yet. They are sent one at a time, which keeps their order. */
const outbox = [];

const settings = await (await fetch("/settings")).json();
const room = new URLSearchParams(location.search).get("room") ?? "lobby";
const name = (sessionStorage.name ??= `Guest ${Math.floor(100 + Math.random() * 900)}`);
view.start(settings, room, name, { say, rename, loadEarlier });

const socket = new Socket("/socket");
const channel = socket.channel(`room:${room}`, { name });
const presence = new Presence(channel);
presence.onChange(() => view.showPeople(presence.all));
channel.on("served_by", ({ node }) => view.showStatus("up", `Served by ${node}`));
channel.on("said", receive);
channel.onStatus(({ state, response }) => {
  if (state === "joined") catchUp();
  else if (state === "closed") view.showStatus("down", `Not joined: ${response?.reason ?? "reload the page"}`);
  else view.showStatus("down", "Connecting…");
});

socket.connect();
channel.join().catch(() => {}); // `onStatus` reports a failure.
// A broadcast can be lost with its node. Without a later message, no gap would reveal that.
setInterval(() => channel.state === "joined" && catchUp(), CATCH_UP_INTERVAL_MS);
addEventListener("beforeunload", (event) => outbox.length > 0 && event.preventDefault());

async function say(text) {
  const id = Math.floor(Math.random() * Number.MAX_SAFE_INTEGER);
  outbox.push({ id, text, element: view.showUnsent(name, text) });
  if (outbox.length > 1) return;
  while (outbox.length > 0) {
    await send(outbox[0]);
    outbox.shift().element.remove();
  }
}

/** Repeats a push until it has an answer. The server recognises a repeat by its id. */
async function send({ id, text }) {
  while (true) {
    try {
      return receive(await channel.push("say", { id, text }));
    } catch (error) {
      const reason = error.kind === "closed" ? "you are not in a room" : error.response?.invalid;
      if (reason) return view.showRefusal(text, reason);
      await new Promise((resolve) => setTimeout(resolve, RETRY_DELAY_MS));
    }
  }
}

function receive(message) {
  add([message]);
  if (numberAfterGap()) catchUp();
}

/** Shows the new ones among some messages, and returns whether there were any. */
function add(messages) {
  const count = numbers.length;
  for (const message of messages) {
    const index = numbers.findLastIndex((number) => number <= message.number);
    if (numbers[index] === message.number) continue;
    numbers.splice(index + 1, 0, message.number);
    view.showMessage(message, index + 1);
  }
  view.offerEarlier(numbers[0] > 1);
  return numbers.length > count;
}

function numberAfterGap() {
  return numbers.find((number, index) => index > 0 && numbers[index - 1] !== number - 1);
}

/** Loads the latest messages, and then all that are missing between them and the earlier messages. */
async function catchUp() {
  await load();
  while (numberAfterGap() && (await load(numberAfterGap())));
}

function loadEarlier() {
  load(numbers[0]);
}

/** Loads one page of the history, and returns whether it had new messages. */
async function load(before) {
  const latest = numbers.at(-1);
  try {
    const response = await fetch(`/rooms/${room}/messages${before ? `?before=${before}` : ""}`);
    if (!response.ok) return false;
    const { messages, node } = await response.json();
    // The room has fewer messages than this page, so its data was removed.
    if (!before && (messages.at(-1)?.number ?? 0) < latest) location.reload();
    view.showHost(node);
    return add(messages);
  } catch {
    return false; // The node is down. The next `catchUp` tries again.
  }
}

function rename(name) {
  sessionStorage.name = name;
  location.reload();
}

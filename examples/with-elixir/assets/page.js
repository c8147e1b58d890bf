import { Socket } from "/client/index.js";

const $ = (selector) => document.querySelector(selector);
const socket = new Socket("/socket");
const room = socket.channel("room:lobby");

room.on("said", ({ from, text }) => {
  const line = document.createElement("p");
  line.append(Object.assign(document.createElement("b"), { textContent: from }), text);
  $("[role=log]").append(line);
  $("form").scrollIntoView({ block: "nearest" });
});

room.onStatus(({ state }) => {
  $("button").disabled = state !== "joined";
  $("[role=status]").textContent = state === "joined" ? "Connected" : "Connecting…";
});

$("form").onsubmit = async (event) => {
  event.preventDefault();
  try {
    await room.push("say", { text: $("input").value });
    $("form").reset();
  } catch {
    $("[role=status]").textContent = "The message was not confirmed. Send it again.";
  }
};

socket.connect();
room.join();

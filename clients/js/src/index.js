// Sockets, channels and presence over WebSocket, speaking version 2 of Phoenix' protocol.
//
//   Socket ──── one connection: connects, reconnects, keeps alive
//     └─ Channel ──── one topic: join, push with reply, events, rejoin
//          └─ Presence ──── who else is on the topic
//   Watches ──── the results of an API's routes, as they change

/**
 * @template T
 * @typedef {import("./watches.js").Update<T>} Update
 */

/** @typedef {import("./watches.js").Problem} Problem */

export { Socket } from "./socket.js";
export { Channel } from "./channel.js";
export { Presence } from "./presence.js";
export { Watches } from "./watches.js";
export { PushError } from "./error.js";

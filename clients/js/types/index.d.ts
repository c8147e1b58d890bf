export { Socket } from "./socket.js";
export { Channel } from "./channel.js";
export { Presence } from "./presence.js";
export { Watches } from "./watches.js";
export { PushError } from "./error.js";
export type Update<T> = import("./watches.js").Update<T>;
export type Problem = import("./watches.js").Problem;

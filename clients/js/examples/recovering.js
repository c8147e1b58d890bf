// Recovery with Phoenix' own client, which does not know of it: a channel that hears what it missed as if it had been there.
//
//   import { Socket } from "phoenix";
//   const room = recovering(new Socket("/socket"), "room:lobby", { onGap: () => reload() });
//   room.on("new_msg", show);
//   room.join();

/**
 * @param {any} socket a socket of the package `phoenix`
 * @param {string} topic
 * @param {{ params?: object, since?: string | 0 | null, onGap?: (history: any) => void }} [options] `since` is where to begin:
 *   with 0 from all that is kept, with `null` from now on
 */
export function recovering(socket, topic, { params = {}, since = null, onGap = () => {} } = {}) {
  let hasMorePages = false;
  /** @type {any} The history that has arrived and is not replayed yet. */
  let pending = null;
  const channel = socket.channel(topic, () => {
    hasMorePages = false;
    return { ...params, since };
  });
  const catchUp = () => {
    const history = pending;
    if (!history) return;
    pending = null;
    // All pages of one join have `gap`, and the list is reset only once.
    if (history.gap && !hasMorePages) onGap(history);
    hasMorePages = history.more;
    for (const { event, payload } of history.messages) channel.trigger(event, payload);
    since = history.since;
  };
  channel.onMessage = (/** @type {string | null} */ event, /** @type {any} */ payload) => {
    // In Node, the next message can arrive before the microtask, so replay first. phoenix.js forwards replies internally as
    // `chan_reply_…`, and the timeout of an abandoned join without a name.
    if (!event?.startsWith("chan_reply_")) catchUp();
    // Every recorded message has its position.
    since = payload?._since ?? since;
    const history = event === "history" ? payload : event === "phx_reply" && payload?.response?.history;
    if (history?.epoch) {
      // It is replayed after the callbacks of the join.
      pending = history;
      queueMicrotask(catchUp);
    }
    return payload;
  };
  return channel;
}

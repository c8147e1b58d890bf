// `Watches`: follows the results of an API's routes over one socket.
//
// The socket is open while something is watched. After a lost connection, each watch joins again and gets the current result.

import { reportError } from "./listeners.js";
import { Socket } from "./socket.js";

/**
 * An error of the server, as in RFC 9457.
 * @typedef {{ status: number, code: string, detail: string, errors?: Record<string, string> }} Problem
 */

/**
 * What a watch knows. `stale`: the connection is lost or the server fails, and the watch will continue; `value` is the last
 * result, if there was one. `ended`: the server has refused, as after a logout or a deletion.
 * @template T
 * @typedef {{ state: "live", value: T, problem?: undefined }
 *   | { state: "stale", value: T | undefined, problem?: Problem }
 *   | { state: "ended", value?: undefined, problem: Problem }} Update
 */

/**
 * The paths with `GET` among the `paths` that openapi-typescript has generated.
 * @template Paths
 * @typedef {{ [P in keyof Paths]: Paths[P] extends { get: object } ? P : never }[keyof Paths] & string} GetPath
 */

/**
 * @template Path
 * @typedef {Path extends { get: { parameters: infer Parameters } } ? Omit<Parameters, "header" | "cookie"> : UrlParams} ParamsOf
 */

/**
 * @template Path
 * @typedef {Path extends { get: { responses: { 200: { content: { "application/json": infer T } } } } } ? T : any} ResultOf
 */

/** @typedef {{ path?: Record<string, unknown>, query?: Record<string, unknown> }} UrlParams */

const SOCKET_PATH = "/api/socket";

/**
 * The watches of one server.
 * @template [Paths=Record<string, { get: object }>]
 */
export class Watches {
  #socket;
  #watches = 0;
  #lastTopic = 0;
  /** Counts the connections, so that a watch knows whether it had the first use of its credentials. */
  #connections = 0;

  /**
   * @param {string} server its origin with the scheme, or `""` for that of the page
   * @param {import("./socket.js").SocketOptions} [options] `authToken` is a bearer token; otherwise the cookies log in
   */
  constructor(server, options = {}) {
    this.#socket = new Socket(server.replace(/\/+$/, "") + SOCKET_PATH, options);
    this.#socket.onStatus(({ state }) => {
      if (state === "open") this.#connections += 1;
    });
  }

  /**
   * Tells of the current result of a route, and of each change.
   * @template {GetPath<Paths>} P
   * @param {P} path as in the OpenAPI document: `/api/notes/{id}`
   * @param {ParamsOf<Paths[P]>} params as for openapi-fetch: `{ path: { id }, query: { limit: 20 } }`
   * @param {(update: Update<ResultOf<Paths[P]>>) => void} listener
   * @returns {() => void} ends the watch
   */
  watch(path, params, listener) {
    return this.#watch(urlOf(path, /** @type {UrlParams} */ (params)), listener);
  }

  /**
   * Tells of each item of a list that only grows, once and in order. The route takes the parameter `after`, and returns
   * `{ items, next }`: the first items after it, and the value of `after` that continues behind those.
   * @template {GetPath<Paths>} P
   * @param {P} path
   * @param {ParamsOf<Paths[P]>} params
   * @param {(update: Update<ResultOf<Paths[P]> extends { items: infer Items } ? Items : any[]>) => void} listener its `value`
   *   has only the new items
   * @returns {() => void} ends the watch
   */
  feed(path, params, listener) {
    const { query, ...rest } = /** @type {UrlParams} */ (params);
    const tell = /** @type {(update: Update<any[]>) => void} */ (listener);
    /** @param {unknown} after */
    const follow = (after) =>
      this.#watch(urlOf(path, { ...rest, query: { ...query, after } }), (update) => {
        if (update.state !== "live") return tell({ ...update, value: undefined });
        const { items, next } = update.value;
        if (!Array.isArray(items) || (items.length > 0 && (next ?? after) === after)) {
          stop();
          return tell({ state: "ended", problem: invalid("a feed needs `items`, and a new `next` behind them") });
        }
        if (items.length > 0) {
          const earlier = stop;
          stop = follow(next);
          earlier();
        }
        tell({ state: "live", value: items });
      });
    let stop = follow(query?.after);
    return () => stop();
  }

  /** Connects again, with the current cookies or token. After a login, that updates the watches which also admit guests. */
  reconnect() {
    if (this.#watches === 0) return;
    this.#socket.disconnect();
    this.#socket.connect();
  }

  /**
   * @param {string} url
   * @param {(update: Update<any>) => void} listener
   * @returns {() => void}
   */
  #watch(url, listener) {
    /** @type {unknown} */
    let value;
    let isOver = false;
    let isStale = false;
    /** The last connection whose credentials may be older than this watch or its result. */
    let knownConnection = this.#connections;
    /** @type {import("./channel.js").Channel} */
    let channel;

    /** @param {Update<any>} update */
    const tell = (update) => {
      isStale = update.state === "stale";
      try {
        listener(update);
      } catch (error) {
        reportError(error);
      }
    };
    const stop = () => {
      if (isOver) return;
      isOver = true;
      channel.leave();
      if (--this.#watches === 0) this.#socket.disconnect();
    };
    /** @param {Problem} problem */
    const end = (problem) => {
      if (problem.status === 401 && !hasFreshCredentials()) {
        // The page may have logged in again, or renewed its token, since the socket connected.
        channel.leave();
        this.reconnect();
        return join();
      }
      stop();
      tell({ state: "ended", problem });
    };
    const hasFreshCredentials = () => this.#connections > knownConnection;
    const join = () => {
      const joined = (channel = this.#socket.channel(`watch:${++this.#lastTopic}`, { url }));
      const isCurrent = () => !isOver && channel === joined;
      joined.on("result", (result) => {
        knownConnection = this.#connections;
        if (isCurrent()) tell({ state: "live", value: (value = result.value) });
      });
      joined.on("stale", (problem) => isCurrent() && tell({ state: "stale", value, problem }));
      joined.on("ended", (problem) => isCurrent() && end(problem));
      joined.onStatus(({ state, why, response }) => {
        if (!isCurrent()) return;
        if (state === "waiting" && why && !isStale) tell({ state: "stale", value });
        else if (state === "closed" && why === "refused") end(invalid(response?.reason ?? "the watch was refused"));
        else if (state === "closed" && why === "ended") join();
      });
      // Its status tells of each failure.
      joined.join().catch(() => {});
    };

    this.#socket.connect();
    this.#watches += 1;
    join();
    return stop;
  }
}

/**
 * @param {string} detail
 * @returns {Problem}
 */
function invalid(detail) {
  return { status: 400, code: "bad_request", detail };
}

/**
 * @param {string} template
 * @param {UrlParams} params
 */
function urlOf(template, { path = {}, query = {} }) {
  const filled = template.replace(/\{([^}]+)\}/g, (_, name) => {
    if (path[name] === undefined || path[name] === null) throw new Error(`cannot watch ${template} without path.${name}`);
    return encodeURIComponent(String(path[name]));
  });
  const search = new URLSearchParams();
  for (const [name, values] of Object.entries(query)) {
    for (const value of [values].flat()) if (value !== undefined && value !== null) search.append(name, String(value));
  }
  const text = search.toString();
  return text === "" ? filled : `${filled}${filled.includes("?") ? "&" : "?"}${text}`;
}

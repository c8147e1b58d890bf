/**
 * The subprotocols to offer, one of which carries the token: the only header that a page may choose for a WebSocket.
 * @param {string | null} token
 * @returns {string[]}
 */
export function subprotocols(token: string | null): string[];
/**
 * A token as the application gives it; `null` where there is none.
 * @param {unknown} token
 * @returns {string | null}
 * @throws {TypeError} for what is not text, or holds half a character
 */
export function checkToken(token: unknown): string | null;
/**
 * @param {Message} message
 * @returns {string}
 */
export function encode({ joinRef, ref, topic, event, payload }: Message): string;
/**
 * The message of a frame, or `null` for a malformed frame, which clients ignore.
 * @param {unknown} frame
 * @returns {Message | null}
 */
export function decode(frame: unknown): Message | null;
/**
 * The address to connect to: the mount's path with the transport, its parameters and the version.
 * @param {string} endpoint an absolute or relative URL of the mount, with a `http` or `ws` scheme or none
 * @param {Record<string, string>} params
 * @param {string} [base] what a relative URL is relative to
 * @returns {string}
 */
export function address(endpoint: string, params: Record<string, string>, base?: string): string;
/**
 * @typedef {object} Message
 * @property {string | null} joinRef names the join that the message belongs to
 * @property {string | null} ref names the message, for its reply
 * @property {string} topic
 * @property {string} event
 * @property {any} payload
 */
/** The version of the protocol, as the handshake names it. */
export const VERSION: "2.0.0";
/** The topic of the connection itself. */
export const CONNECTION_TOPIC: "phoenix";
/** Events with a meaning of their own. */
export const Event: Readonly<{
    join: "phx_join";
    leave: "phx_leave";
    reply: "phx_reply";
    error: "phx_error";
    close: "phx_close";
    heartbeat: "heartbeat";
    history: "history";
    historyGap: "history_gap";
    /** On the connection's own topic: the server says that the token will expire, the client sends another. */
    tokenExpiring: "token_expiring";
    accessToken: "access_token";
}>;
export type Message = {
    /**
     * names the join that the message belongs to
     */
    joinRef: string | null;
    /**
     * names the message, for its reply
     */
    ref: string | null;
    topic: string;
    event: string;
    payload: any;
};

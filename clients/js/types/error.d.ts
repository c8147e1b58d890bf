/**
 * `refused`: the server answered, with another status than `ok`; `response` says why.
 * `timeout`: no answer came in time. `interrupted`: the connection or the channel was lost while the answer was awaited, so
 * whether the push was handled is unknown. `closed`: the channel is closed, or was closed meanwhile. `overflow`: too much
 * waits to be sent. `invalid`: it was not sent, because its payload is no JSON or the `params` of a join threw; see `cause`.
 * @typedef {"refused" | "timeout" | "interrupted" | "closed" | "overflow" | "invalid"} PushFailure
 */
/** A push that was not answered with `ok`. */
export class PushError extends Error {
    /**
     * @param {PushFailure} kind
     * @param {string} event
     * @param {unknown} [response] what the server said, for a refusal
     * @param {unknown} [cause] what was thrown, for an invalid push
     */
    constructor(kind: PushFailure, event: string, response?: unknown, cause?: unknown);
    kind: PushFailure;
    event: string;
    response: unknown;
    /** The server's `reason`, if it gave one. */
    get reason(): string | undefined;
}
/**
 * `refused`: the server answered, with another status than `ok`; `response` says why.
 * `timeout`: no answer came in time. `interrupted`: the connection or the channel was lost while the answer was awaited, so
 * whether the push was handled is unknown. `closed`: the channel is closed, or was closed meanwhile. `overflow`: too much
 * waits to be sent. `invalid`: it was not sent, because its payload is no JSON or the `params` of a join threw; see `cause`.
 */
export type PushFailure = "refused" | "timeout" | "interrupted" | "closed" | "overflow" | "invalid";

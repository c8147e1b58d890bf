/** @typedef {import("./timers.js").Timers} Timers */
/** @typedef {import("./error.js").PushFailure} PushFailure */
/** A request and the promise of its reply. It settles once; later replies are ignored. */
export class Push {
    /**
     * @param {string} event
     * @param {unknown} payload
     * @param {{ timeout: number, timers: Timers }} options `timeout` in milliseconds, from now
     */
    constructor(event: string, payload: unknown, { timeout, timers }: {
        timeout: number;
        timers: Timers;
    });
    event: string;
    payload: unknown;
    /** By this the server knows it again; a push without one is sent at most once. @type {string | null} */
    id: string | null;
    /** @type {Promise<any>} */
    reply: Promise<any>;
    get isSettled(): boolean;
    /**
     * Has `then` called when it settles: at once, where a promise would let other frames come between.
     * @param {(error: PushError | null, response: any) => void} then
     */
    onSettled(then: (error: PushError | null, response: any) => void): void;
    /**
     * Takes the payload of a `phx_reply`.
     * @param {any} payload
     */
    answer(payload: any): void;
    /**
     * @param {PushFailure} kind
     * @param {unknown} [cause]
     */
    fail(kind: PushFailure, cause?: unknown): void;
    #private;
}
export type Timers = import("./timers.js").Timers;
export type PushFailure = import("./error.js").PushFailure;
import { PushError } from "./error.js";

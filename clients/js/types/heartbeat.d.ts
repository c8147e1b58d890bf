/** @typedef {import("./timers.js").Timers} Timers */
export class Heartbeat {
    /**
     * @param {{ interval: number, timers: Timers, ask: () => string, dead: () => void }} options `ask` sends the question and
     *   returns its reference, `dead` is called when the one before was not answered
     */
    constructor(options: {
        interval: number;
        timers: Timers;
        ask: () => string;
        dead: () => void;
    });
    start(): void;
    stop(): void;
    /**
     * @param {string | null} ref
     * @returns {boolean} whether it was the answer to the last question
     */
    answered(ref: string | null): boolean;
    #private;
}
export type Timers = import("./timers.js").Timers;

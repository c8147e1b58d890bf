/**
 * @typedef {object} Timers
 * @property {(callback: () => void, delay: number) => any} set
 * @property {(timer: any) => void} clear
 */
/** @type {Timers} */
export const systemTimers: Timers;
export type Timers = {
    set: (callback: () => void, delay: number) => any;
    clear: (timer: any) => void;
};

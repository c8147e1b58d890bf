/**
 * The place of an event, if its topic has a history.
 * @param {any} payload
 * @returns {string | null}
 */
export function placeOf(payload: any): string | null;
/**
 * A page, if the value is one.
 * @param {any} value
 * @returns {Page | null}
 */
export function pageOf(value: any): Page | null;
/**
 * A payload under an id; only an object has a place for one.
 * @param {any} payload
 * @param {string} id
 */
export function withId(payload: any, id: string): any;
/** @param {unknown} payload */
export function takesId(payload: unknown): boolean;
/** A random id that is unique and cannot be guessed. */
export function freshId(): string;
/**
 * A page of what was missed. `since` is the place after it, as it goes into the next join.
 * @typedef {object} Page
 * @property {string} epoch names the log: another log has another
 * @property {number} offset the place in it
 * @property {string} since
 * @property {boolean} gap whether something before it is lost
 * @property {Array<{ offset: number, event: string, payload: any }>} messages
 */
/** A place in a history, and what has been heard up to there. */
export class Position {
    /** What to join with. @type {string | null} */
    since: string | null;
    epoch: string;
    /**
     * Takes a place that the server named.
     * @param {string} since `epoch:offset`
     * @returns {boolean} whether it is news: what stands before the place has been heard
     */
    advance(since: string): boolean;
    #private;
}
/**
 * A page of what was missed. `since` is the place after it, as it goes into the next join.
 */
export type Page = {
    /**
     * names the log: another log has another
     */
    epoch: string;
    /**
     * the place in it
     */
    offset: number;
    since: string;
    /**
     * whether something before it is lost
     */
    gap: boolean;
    messages: Array<{
        offset: number;
        event: string;
        payload: any;
    }>;
};

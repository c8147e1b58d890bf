/**
 * The presences after a difference, joins before leaves, and what of it was news. Pure.
 * @param {Presences} before
 * @param {Change} diff
 * @returns {{ presences: Presences, change: Change }}
 */
export function merge(before: Presences, diff: Change): {
    presences: Presences;
    change: Change;
};
/**
 * The difference that leads from one set of presences to another. Pure.
 * @param {Presences} before
 * @param {Presences} after
 * @returns {Change}
 */
export function difference(before: Presences, after: Presences): Change;
/**
 * What wire objects hold, without what is no presence.
 * @param {unknown} wire
 * @returns {Presences}
 */
export function entries(wire: unknown): Presences;
/** The presences of a channel's topic. */
export class Presence {
    /** @param {Channel} channel to be made before the channel is joined, or else the first state is missed */
    constructor(channel: Channel);
    /** Everyone present, by key. @returns {Presences} */
    get all(): Presences;
    /**
     * Tells of every change, with what came and what went.
     * @param {(change: Change) => void} listener
     * @returns {() => void} takes the listener away
     */
    onChange(listener: (change: Change) => void): () => void;
    #private;
}
export type Channel = import("./channel.js").Channel;
export type Meta = {
    phx_ref: string;
    phx_ref_prev?: string;
    [name: string]: any;
};
export type Entry = {
    metas: Meta[];
    [name: string]: any;
};
/**
 * Keys are the server's to choose, `__proto__` among them, so they are kept in maps.
 */
export type Presences = Map<string, Entry>;
export type WireEntries = Record<string, Entry>;
/**
 * What came and what went: new metas, and removed ones. An update is both.
 */
export type Change = {
    joins: Presences;
    leaves: Presences;
};

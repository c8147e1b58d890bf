/** A topic that the client takes part in; made by `socket.channel(topic)`. */
export class Channel {
    /**
     * @param {Socket} socket
     * @param {string} topic
     * @param {JoinParams} params sent with every join
     */
    constructor(socket: Socket, topic: string, params: JoinParams);
    topic: string;
    get state(): ChannelState;
    /** The reference of the join that holds now. */
    get joinRef(): string | null;
    /**
     * Joins, and from then on joins again whenever the connection or the channel was lost.
     *
     * The promise tells how the first attempt ended. After a timeout, a crash or params that threw, others follow all the same.
     * After a refusal or params that are no JSON none does, and the channel is closed.
     * @param {{ timeout?: number }} [options] `timeout` in milliseconds, for every attempt
     * @returns {Promise<any>} the server's response
     */
    join({ timeout }?: {
        timeout?: number;
    }): Promise<any>;
    /**
     * Sends an event and resolves with the server's response. While the channel is not joined the push waits, and its time runs.
     * @param {string} event
     * @param {unknown} [payload]
     * @param {{ timeout?: number }} [options] in milliseconds
     * @returns {Promise<any>} rejected with a `PushError`
     */
    push(event: string, payload?: unknown, { timeout }?: {
        timeout?: number;
    }): Promise<any>;
    /**
     * Leaves for good. The channel is closed at once; the promise resolves when the server knows it, or cannot be told.
     * @returns {Promise<void>}
     */
    leave(): Promise<void>;
    /**
     * Tells of every event of this name that the server pushes or broadcasts.
     * @param {string} event
     * @param {(payload: any) => void} listener
     * @returns {() => void} takes the listener away
     */
    on(event: string, listener: (payload: any) => void): () => void;
    /**
     * Tells of every change of state.
     * @param {(status: ChannelStatus) => void} listener
     * @returns {() => void} takes the listener away
     */
    onStatus(listener: (status: ChannelStatus) => void): () => void;
    /**
     * Called when messages are lost: more was missed than the server keeps, or its history has begun anew. The messages that it
     * keeps follow as events, so a page with a list empties it here, or loads it again.
     * @param {(page: Page) => void} listener
     * @returns {() => void} takes the listener away
     */
    onGap(listener: (page: Page) => void): () => void;
    /** Where the channel is in the history of its topic, as it goes into the next join; `null` where there is none. */
    get since(): string | null;
    connectionOpened(): void;
    connectionLost(): void;
    /**
     * Takes a message of the topic, unless it belongs to an earlier join.
     * @param {Message} message
     */
    receive({ joinRef, event, payload }: Message): void;
    #private;
}
export type Socket = import("./socket.js").Socket;
export type Message = import("./protocol.js").Message;
export type Page = import("./position.js").Page;
export type ChannelState = "idle" | "waiting" | "joining" | "joined" | "closed";
export type Params = Record<string, unknown>;
export type JoinParams = Params | Promise<Params> | (() => Params | Promise<Params>);
/**
 * What changed. For `joined`, `response` is the join's reply. For `waiting`, `why` is `lost` (the connection), `crashed` (the
 * channel, on the server), `timeout` (of a join) or `params` (they threw `error`). For `closed` it is `left`, `refused` (`response`
 * says why), `ended` (by the server) or `invalid` (the params are no JSON, as `error` and the page's console say).
 */
export type ChannelStatus = {
    state: ChannelState;
    why?: "refused" | "timeout" | "invalid" | "params" | "lost" | "crashed" | "left" | "ended" | undefined;
    response?: any;
    error?: unknown;
};

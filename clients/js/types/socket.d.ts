/** A connection to a server, with the channels that use it. */
export class Socket {
    /**
     * @param {string} endpoint where the server mounts the socket, as in `/socket` or `wss://example.org/socket`
     * @param {SocketOptions} [options]
     */
    constructor(endpoint: string, options?: SocketOptions);
    timeout: number;
    timers: import("./timers.js").Timers;
    random: () => number;
    get state(): SocketState;
    get isOpen(): boolean;
    /**
     * Connects, and keeps connecting until `disconnect`.
     * @throws {Error} where there is no `WebSocket`: no attempt would ever succeed
     */
    connect(): void;
    /** Connects now instead of after the delay: for when the page is looked at again, or the network is back. */
    retryNow(): void;
    /** Closes the connection and stays closed. Channels wait for the next `connect`. */
    disconnect(): void;
    /**
     * A channel of this connection, to be joined. A topic has one at a time.
     * @param {string} topic
     * @param {JoinParams} [params] sent with every join
     * @returns {Channel}
     */
    channel(topic: string, params?: JoinParams): Channel;
    /**
     * Tells of every change of state.
     * @param {(status: SocketStatus) => void} listener
     * @returns {() => void} takes the listener away
     */
    onStatus(listener: (status: SocketStatus) => void): () => void;
    /** @param {Channel} channel */
    adopt(channel: Channel): void;
    /** @param {Channel} channel */
    release(channel: Channel): void;
    /**
     * Sends a push under a reference of its own, which is the join's reference where that is null.
     * @param {Push} push
     * @param {string} topic
     * @param {string | null} joinRef
     * @returns {string} the reference
     */
    request(push: Push, topic: string, joinRef: string | null): string;
    #private;
}
export type JoinParams = import("./channel.js").JoinParams;
export type Push = import("./push.js").Push;
export type Timers = import("./timers.js").Timers;
export type SocketState = "closed" | "connecting" | "open" | "waiting";
/**
 * What changed. For `waiting`, `delay` is the time until the next attempt, and `wasOpen` tells a lost connection from one that
 * was never made: a browser does not say why, so a client that was refused sees just that. `error` is there where no attempt was
 * made: for `waiting` it is what `params` or `authToken` threw, or that they timed out; for `closed` it says why no attempt can be
 * made with what they gave, and the page's console has it as well.
 */
export type SocketStatus = {
    state: SocketState;
    /**
     * in milliseconds
     */
    delay?: number | undefined;
    wasOpen?: boolean | undefined;
    /**
     * of the close
     */
    code?: number | undefined;
    error?: unknown;
};
export type Params = Record<string, string>;
export type Token = string | null | undefined;
export type SocketOptions = {
    /**
     * sent with every attempt to connect
     */
    params?: Params | Promise<Params> | (() => Params | Promise<Params>) | undefined;
    /**
     * a token of any characters, sent with every attempt in a header
     * that no log of URLs shows; asked for again when the server says that the last one will expire
     */
    authToken?: Token | (() => Token | Promise<Token>);
    /**
     * of joins and pushes, in milliseconds
     */
    timeout?: number | undefined;
    /**
     * in milliseconds
     */
    heartbeatInterval?: number | undefined;
    /**
     * where there is no global one, as in Node.js before version 22
     */
    WebSocket?: {
        new (url: string | URL, protocols?: string | string[]): WebSocket;
        prototype: WebSocket;
        readonly CONNECTING: 0;
        readonly OPEN: 1;
        readonly CLOSING: 2;
        readonly CLOSED: 3;
    } | undefined;
    timers?: import("./timers.js").Timers | undefined;
    random?: (() => number) | undefined;
};
import { Channel } from "./channel.js";

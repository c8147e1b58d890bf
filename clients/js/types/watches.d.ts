/**
 * The watches of one server.
 * @template [Paths=Record<string, { get: object }>]
 */
export class Watches<Paths = Record<string, {
    get: object;
}>> {
    /**
     * @param {string} server its origin with the scheme, or `""` for that of the page
     * @param {import("./socket.js").SocketOptions} [options] `authToken` is a bearer token; otherwise the cookies log in
     */
    constructor(server: string, options?: import("./socket.js").SocketOptions);
    /**
     * Tells of the current result of a route, and of each change.
     * @template {GetPath<Paths>} P
     * @param {P} path as in the OpenAPI document: `/api/notes/{id}`
     * @param {ParamsOf<Paths[P]>} params as for openapi-fetch: `{ path: { id }, query: { limit: 20 } }`
     * @param {(update: Update<ResultOf<Paths[P]>>) => void} listener
     * @returns {() => void} ends the watch
     */
    watch<P extends GetPath<Paths>>(path: P, params: ParamsOf<Paths[P]>, listener: (update: Update<ResultOf<Paths[P]>>) => void): () => void;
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
    feed<P extends GetPath<Paths>>(path: P, params: ParamsOf<Paths[P]>, listener: (update: Update<ResultOf<Paths[P]> extends {
        items: infer Items;
    } ? Items : any[]>) => void): () => void;
    /** Connects again, with the current cookies or token. After a login, that updates the watches which also admit guests. */
    reconnect(): void;
    #private;
}
/**
 * An error of the server, as in RFC 9457.
 */
export type Problem = {
    status: number;
    code: string;
    detail: string;
    errors?: Record<string, string>;
};
/**
 * What a watch knows. `stale`: the connection is lost or the server fails, and the watch will continue; `value` is the last
 * result, if there was one. `ended`: the server has refused, as after a logout or a deletion.
 */
export type Update<T> = {
    state: "live";
    value: T;
    problem?: undefined;
} | {
    state: "stale";
    value: T | undefined;
    problem?: Problem;
} | {
    state: "ended";
    value?: undefined;
    problem: Problem;
};
/**
 * The paths with `GET` among the `paths` that openapi-typescript has generated.
 */
export type GetPath<Paths> = { [P in keyof Paths]: Paths[P] extends {
    get: object;
} ? P : never; }[keyof Paths] & string;
export type ParamsOf<Path> = Path extends {
    get: {
        parameters: infer Parameters;
    };
} ? Omit<Parameters, "header" | "cookie"> : UrlParams;
export type ResultOf<Path> = Path extends {
    get: {
        responses: {
            200: {
                content: {
                    "application/json": infer T;
                };
            };
        };
    };
} ? T : any;
export type UrlParams = {
    path?: Record<string, unknown>;
    query?: Record<string, unknown>;
};

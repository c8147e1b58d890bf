/**
 * Reports an error that no caller can catch: to the page's error events and its console.
 * @param {unknown} error
 */
export function reportError(error: unknown): void;
/**
 * @template T
 */
export class Listeners<T> {
    /**
     * @param {(value: T) => void} listener
     * @returns {() => void} takes the listener away
     */
    add(listener: (value: T) => void): () => void;
    /**
     * Tells all of them; one that throws does not keep the others from hearing it.
     * @param {T} value
     */
    tell(value: T): void;
    #private;
}

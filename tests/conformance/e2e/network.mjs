// A network between clients and servers that can fail.

import net from "node:net";

/** Passes connections on to a port of this machine. */
export class Network {
  #connections = new Set();
  #isDown = false;
  #server = net.createServer((here) => {
    here.on("error", () => {});
    if (this.#isDown) return here.destroy();
    const there = net.connect(this.port, "127.0.0.1");
    const connection = [here, there];
    this.#connections.add(connection);
    here.pipe(there).pipe(here);
    there.on("error", () => {});
    for (const end of connection) end.on("close", () => this.#cut(connection));
  });

  constructor(port) {
    this.port = port;
  }

  /** Its own address. */
  async listen() {
    await new Promise((resolve) => this.#server.listen(0, "127.0.0.1", resolve));
    return `127.0.0.1:${this.#server.address().port}`;
  }

  /**
   * Loses all connections, and each new one until a promise resolves.
   *
   * A client that polls may be between two connections, and would not notice the loss of the others.
   */
  async fail(until) {
    this.#isDown = true;
    this.#cutAll();
    await until;
    this.#isDown = false;
  }

  close() {
    this.#server.close();
    this.#cutAll();
  }

  #cutAll() {
    this.#connections.forEach((connection) => this.#cut(connection));
  }

  #cut(connection) {
    this.#connections.delete(connection);
    connection.forEach((end) => end.destroy());
  }
}

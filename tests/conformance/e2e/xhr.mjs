// XMLHttpRequest for Node, as far as phoenix.js uses it: its releases before 1.8 poll with nothing else.

import http from "node:http";

/** As in browsers, a request that is aborted or loses its connection ends with an empty answer. */
export class XMLHttpRequest {
  readyState = 0;
  responseText = "";
  timeout = 0;
  #headers = {};
  #timer;
  #request;

  open(method, url) {
    // A connection of its own for each request, so that none outlives a server.
    this.#request = () => http.request(url, { method, headers: this.#headers, agent: false });
    this.readyState = 1;
  }

  setRequestHeader(name, value) {
    this.#headers[name] = value;
  }

  send(body) {
    this.#request = this.#request();
    this.#request.on("error", () => this.#done("onerror"));
    this.#request.on("response", (response) => {
      const parts = [];
      response.on("data", (part) => parts.push(part));
      response.on("error", () => this.#done("onerror"));
      response.on("end", () => this.#done("onload", Buffer.concat(parts).toString()));
    });
    if (this.timeout > 0) this.#timer = setTimeout(() => this.#done("ontimeout"), this.timeout);
    this.#request.end(body);
  }

  abort() {
    this.#done("onabort");
  }

  #done(event, text = "") {
    if (this.readyState === 4) return;
    clearTimeout(this.#timer);
    this.readyState = 4;
    this.responseText = text;
    this.#request.destroy();
    this.onreadystatechange?.();
    this[event]?.();
  }
}

// Connects the page to its view. It is served after the unmodified npm packages `phoenix` and
// `phoenix_live_view` (MIT licence), which define `Phoenix` and `LiveView`.
(() => {
  "use strict";

  // The server's limits.
  const FORM_BYTES_MAX = 1 << 20;
  const FRAME_BYTES_MAX = FORM_BYTES_MAX + (64 << 10);
  // More files than the server lists for one upload.
  const CHOSEN_FILES_MAX = 100;

  const SUBMIT_RETRY_MS = 25;
  const FIRST_FALLBACK_CHECK_MS = 1000;
  const NEXT_FALLBACK_CHECK_MS = 5000;
  const PROBE_TIMEOUT_MS = 4000;

  function start() {
    if (window.liveSocket?.connect) return;
    const options = window.liveOptions ?? {};
    const liveSocket = new LiveView.LiveSocket("/live", Phoenix.Socket, {
      ...options,
      params: (view) => ({
        ...(typeof options.params === "function" ? options.params(view) : options.params),
        _csrf_token: document.querySelector("[data-phx-main]")?.getAttribute("data-phx-session"),
        ...(view?.dataset?.phxPid && { _view: view.dataset.phxPid }),
      }),
      dom: {
        ...options.dom,
        onBeforeElUpdated(from, to) {
          updateInput(from, to);
          return options.dom?.onBeforeElUpdated?.(from, to);
        },
      },
    });
    window.liveSocket = liveSocket;
    limitPushes(liveSocket.socket);
    delayEarlySubmits(liveSocket);
    if (window.WebSocket && !options.transport) fallBackIfBlocked(liveSocket.socket);
    liveSocket.connect();
  }

  // Carries out the marks that `Form` puts on its inputs.
  function updateInput(from, to) {
    // The server has not received this text, so its render would erase it. The render of a new join has no
    // mark yet: it is applied before the diff of the form's recovery.
    const keepsMark = from.hasAttribute("data-too-large") && !from.closest(".phx-connected");
    if (to.hasAttribute("data-too-large") || keepsMark) {
      to.value = from.value;
      to.checked = from.checked;
    }
    // The view has reset its form, so the input counts as unused again.
    if (to.hasAttribute("data-initial") && !from.hasAttribute("data-initial")) {
      for (const element of [from, to]) {
        delete element.phxPrivate?.["phx-has-focused"];
        delete element.phxPrivate?.["phx-has-submitted"];
      }
    }
  }

  // The client lets a submit wait only for files that the server has allowed, which takes two round trips
  // after their choice. An earlier submit would leave without them.
  function delayEarlySubmits(liveSocket) {
    const delayed = new WeakSet();
    async function delay(event) {
      const form = event.target;
      const isEarly = () => [...form.querySelectorAll("input[data-phx-active-refs]")].some(awaitsPermission);
      if (!isEarly() && !delayed.has(form)) return;
      event.preventDefault();
      event.stopImmediatePropagation();
      if (delayed.has(form)) return;
      delayed.add(form);
      const isAlive = () => liveSocket.main?.isConnected() && form.isConnected;
      while (isAlive() && isEarly()) await sleep(SUBMIT_RETRY_MS);
      delayed.delete(form);
      if (isAlive()) form.requestSubmit(event.submitter?.form === form ? event.submitter : undefined);
    }
    addEventListener("submit", delay, { capture: true });
  }

  function awaitsPermission(input) {
    // Changes to the attributes of a locked input are held back.
    const isLocked = input.closest("[data-phx-ref-lock]") && input.phxPrivate?.files?.length > 0;
    const { phxActiveRefs, phxPreflightedRefs } = input.dataset;
    return !input.disabled && (isLocked || phxActiveRefs !== phxPreflightedRefs);
  }

  // A frame above the limit closes the socket. The client would reconnect, and send the same form again.
  function limitPushes(socket) {
    const encode = socket.encode;
    socket.encode = (message, send) => {
      const isForm = message.event === "event" && message.payload.type === "form";
      const payload = isForm ? limitForm(message.payload) : message.payload;
      encode({ ...message, payload }, (frame) => {
        if (fits(frame)) return send(frame);
        console.error(`the push "${message.event}" was refused: it exceeds ${FRAME_BYTES_MAX} bytes`);
        // The server refuses an event without a name, and its reply unlocks the element.
        encode({ ...message, payload: { type: "hook", event: "", value: {} } }, send);
      });
    };
  }

  function fits(frame) {
    // One unit of a string has at most three bytes in UTF-8.
    return frame.length * 3 <= FRAME_BYTES_MAX || new Blob([frame]).size <= FRAME_BYTES_MAX;
  }

  function limitForm(payload) {
    const uploads = {};
    for (const [name, files] of Object.entries(payload.uploads ?? {})) {
      uploads[name] = files.slice(0, CHOSEN_FILES_MAX);
    }
    return { ...payload, value: withoutLargestFields(payload.value), uploads };
  }

  // Replaces the largest fields by `_too_large=NAME` until the form fits. The form is URL-encoded ASCII.
  function withoutLargestFields(form) {
    if (form.length <= FORM_BYTES_MAX) return form;
    const pairs = form.split("&");
    const nameOf = (pair) => pair.split("=", 1)[0];
    const sizes = new Map();
    for (const pair of pairs) {
      sizes.set(nameOf(pair), (sizes.get(nameOf(pair)) ?? 0) + pair.length + 1);
    }
    const marks = new Map();
    let bytes = form.length;
    for (const [name, size] of [...sizes].sort((a, b) => b[1] - a[1])) {
      if (bytes <= FORM_BYTES_MAX) break;
      marks.set(name, `_too_large=${name}`);
      bytes += marks.get(name).length + 1 - size;
    }
    return [...pairs.filter((pair) => !marks.has(nameOf(pair))), ...marks.values()].join("&");
  }

  // Changes to long-polling only if the server accepts a poll, and a WebSocket fails right after that. The
  // client's own `longPollFallbackMs` changes after any failed connect, as in each restart, and stays there.
  function fallBackIfBlocked(socket) {
    let isAnswering = false;
    let isChecking = false;
    // `closeWasClean` means that the page has disconnected on purpose, or has no view.
    const isFailing = () => !isAnswering && !socket.closeWasClean && socket.transport === WebSocket;

    async function check() {
      if (isChecking) return;
      isChecking = true;
      await sleep(FIRST_FALLBACK_CHECK_MS);
      while (isFailing()) {
        const url = socket.endPointURL();
        const isBlocked = !document.hidden && (await acceptsPoll(url)) && !(await answersWebSocket(url));
        if (isBlocked && isFailing()) {
          socket.replaceTransport(Phoenix.LongPoll);
          socket.connect();
        } else {
          await sleep(NEXT_FALLBACK_CHECK_MS);
        }
      }
      isChecking = false;
    }

    socket.onMessage(() => (isAnswering = true));
    socket.onClose(() => {
      isAnswering = false;
      socket.transport = WebSocket;
      check();
    });
    addEventListener("pageshow", check);
    check();
  }

  async function acceptsPoll(webSocketUrl) {
    const url = webSocketUrl.replace(/^ws/, "http").replace("/live/websocket", "/live/longpoll");
    try {
      const response = await fetch(url, { cache: "no-store", signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
      // The protocol announces a new session by this status.
      return (await response.json()).status === 410;
    } catch {
      return false;
    }
  }

  // Some proxies let a WebSocket open, and then drop its messages.
  async function answersWebSocket(url) {
    const probe = new WebSocket(url);
    const hasAnswered = await new Promise((resolve) => {
      probe.onopen = () => probe.send('[null,"1","phoenix","heartbeat",{}]');
      probe.onmessage = () => resolve(true);
      probe.onclose = () => resolve(false);
      setTimeout(resolve, PROBE_TIMEOUT_MS, false);
    });
    probe.close();
    return hasAnswered;
  }

  function sleep(milliseconds) {
    return new Promise((resolve) => setTimeout(resolve, milliseconds));
  }

  // The page's deferred scripts may still set `liveOptions`. `load` covers a script that was added late.
  document.addEventListener("DOMContentLoaded", start);
  addEventListener("load", start);
  if (document.readyState === "complete") start();
})();

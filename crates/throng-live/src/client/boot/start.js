// Connects the page to its view. The files of this folder share one scope. They are served after the
// unmodified npm packages `phoenix` and `phoenix_live_view` (MIT licence), which define `Phoenix` and
// `LiveView`. The crate's README lists the private parts that they use: check those for each new version.

function start() {
  if (window.liveSocket?.connect) return;
  const options = window.liveOptions ?? {};
  let isJoin = false;
  const liveSocket = new LiveView.LiveSocket("/live", Phoenix.Socket, {
    rejoinAfterMs: withJitter(REJOIN_DELAYS_MS),
    reconnectAfterMs: withJitter(RECONNECT_DELAYS_MS),
    ...options,
    params: (view) => ({
      ...(typeof options.params === "function" ? options.params(view) : options.params),
      _csrf_token: document.querySelector("[data-phx-main]")?.getAttribute("data-phx-session"),
      _typed: hasTyped,
      ...(view?.dataset?.phxPid && { _view: view.dataset.phxPid }),
    }),
    dom: {
      ...options.dom,
      onPatchStart(container) {
        isJoin = container === liveSocket.main?.el && liveSocket.main.isJoinPending();
        if (isJoin) beforeJoinPatch(liveSocket);
        options.dom?.onPatchStart?.(container);
      },
      onPatchEnd(container) {
        for (const step of afterPatch.splice(0)) step();
        queueMicrotask(() => liveSocket.main && repeatWantedFiles(liveSocket.main));
        options.dom?.onPatchEnd?.(container);
      },
      onBeforeElUpdated(from, to) {
        keepEntry(from, to, isJoin);
        updateInput(from, to);
        return options.dom?.onBeforeElUpdated?.(from, to);
      },
    },
  });
  window.liveSocket = liveSocket;
  followMessages(liveSocket);
  followTyping(liveSocket);
  delayEarlySubmits(liveSocket);
  askForConfirmations();
  resolveDestinations(liveSocket);
  outlastDownloads(liveSocket);
  retryRejoins(liveSocket);
  repeatFormRecovery(liveSocket);
  rememberFiles();
  if (document.querySelector("[data-phx-main]")) showConnectionStatus(liveSocket);
  if (window.WebSocket && !options.transport) fallBackIfBlocked(liveSocket.getSocket());
  liveSocket.connect();
}

function sleep(milliseconds) {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}

// The page's deferred scripts may still set `liveOptions`. `load` covers a script that was added late.
document.addEventListener("DOMContentLoaded", start);
addEventListener("load", start);
if (document.readyState === "complete") start();

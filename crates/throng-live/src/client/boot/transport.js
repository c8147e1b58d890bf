// Chooses between WebSockets and long-polling.

const FIRST_FALLBACK_CHECK_MS = 1000;
const NEXT_FALLBACK_CHECK_MS = 5000;
const PROBE_TIMEOUT_MS = 4000;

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

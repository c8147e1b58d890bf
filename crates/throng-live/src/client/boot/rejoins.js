// Keeps a page, and so its typed text and its kept state, while it joins again.

// The last delay repeats.
const REJOIN_DELAYS_MS = [1000, 2000, 5000, 10_000];
const RECONNECT_DELAYS_MS = [10, 50, 100, 150, 200, 250, 500, 1000, 2000, 5000];
// About two minutes.
const REJOINS_MAX = 15;
const PAGE_PROBE_TIMEOUT_MS = 10_000;

// Whether a page load would be no remedy for the last refusal of a join.
let shouldWait = false;
let restoreEntries;

// With the fixed delays of phoenix.js, pages that were refused together would return together.
function withJitter(delays) {
  return (attempt) => (delays[attempt - 1] ?? delays.at(-1)) * (0.5 + Math.random());
}

function noteJoin(liveSocket, reply) {
  isRedirected = false;
  if (reply.status === "ok") {
    const link = liveSocket.pendingLink && new URL(liveSocket.pendingLink);
    // A search field patches the URL of a view without `handle_patch`, or a link was a download.
    const isSamePage = link?.pathname === location.pathname && (isTyping || isLeaving());
    restoreEntries = isSamePage ? rememberEntries() : undefined;
  } else if (isLeaving()) {
    reply.response = { reason: "leaving" };
  }
  if (reply.response.reason === "overloaded") showNotice(JOIN_REFUSED);
  shouldWait = ["overloaded", "leaving"].includes(reply.response.reason);
  // These attempts do not count towards `REJOINS_MAX`.
  if (shouldWait && liveSocket.main) liveSocket.main.joinAttempts = 0;
}

// Runs before the first render of a join is shown.
function beforeJoinPatch(liveSocket) {
  const view = liveSocket.main;
  const resendFiles = takeListedFiles(view, liveSocket.getSocket());
  queueMicrotask(() => {
    restoreEntries?.();
    restoreEntries = undefined;
    sendEarlyEntries(view.joinCount === 1);
    resendFiles();
  });
}

// After one failed join, a close with the code 1000, or the timeout of a lost push, the client would
// disconnect and load the page. Final refusals, `unauthorized` and `stale`, do not come here.
function retryRejoins(liveSocket) {
  const reload = liveSocket.reloadWithJitter.bind(liveSocket);
  liveSocket.reloadWithJitter = async (view, log) => {
    const isRejoining = () => ["errored", "joining"].includes(view.channel.state);
    if (isRejoining() && (shouldWait || isLeaving())) return;
    if (view.isConnected() && !liveSocket.hasPendingLink()) return view.channel.trigger("phx_error");
    if (!isRejoining() || liveSocket.hasPendingLink()) {
      // Without a pending link it calls `location.reload`.
      if (liveSocket.pendingLink && isFragmentOfPage(liveSocket.pendingLink)) liveSocket.pendingLink = null;
      return reload(view, log);
    }
    if (view.joinCount > 0 && view.joinAttempts < REJOINS_MAX) return;
    // Nothing would bring the browser back from an error page.
    if ((await isServed(view.href)) && isRejoining()) reload(view, log);
  };
}

async function isServed(url) {
  try {
    const signal = AbortSignal.timeout(PAGE_PROBE_TIMEOUT_MS);
    const { status } = await fetch(url, { method: "HEAD", redirect: "manual", cache: "no-store", signal });
    return status < 500 && status !== 408 && status !== 429;
  } catch {
    return false;
  }
}

// The client skips a form whose last recovery got no reply, because that form may crash its view. A lost
// connection is no such sign.
function repeatFormRecovery(liveSocket) {
  liveSocket.getSocket().onOpen(() => liveSocket.main?.pendingForms.clear());
}

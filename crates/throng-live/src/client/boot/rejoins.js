// Keeps a page, and so its typed text and its kept state, while it joins again.

// About two minutes: phoenix.js waits for 1, 2 and 5 s, and then for 10 s each time.
const REJOINS_MAX = 15;

// After one failed join, a close with the code 1000, or the timeout of a lost push, the client would
// disconnect and load the page. Final refusals, `unauthorized` and `stale`, do not come here.
function retryRejoins(liveSocket) {
  const reload = liveSocket.reloadWithJitter.bind(liveSocket);
  liveSocket.reloadWithJitter = (view, log) => {
    const isWorthKeeping = view.joinCount > 0 && !liveSocket.hasPendingLink();
    const isRejoining = ["errored", "joining"].includes(view.channel.state);
    if (isWorthKeeping && isRejoining && view.joinAttempts < REJOINS_MAX) return;
    reload(view, log);
  };
}

// The client skips a form whose last recovery got no reply, because that form may crash its view. A lost
// connection is no such sign.
function repeatFormRecovery(liveSocket) {
  liveSocket.socket.onOpen(() => liveSocket.main?.pendingForms.clear());
}

// Follows the messages of the view, through the socket's `encode` and `decode` and the event `phx:push`.

// The element and the lock of each push, by its payload.
const origins = new WeakMap();
// The event of a hook does not have the push's payload.
let lastOrigin;
// The pushes that wait for their replies, by their references.
const unanswered = new Map();

function followMessages(liveSocket) {
  addEventListener("phx:push", ({ target, detail }) => {
    lastOrigin = { element: target, ...detail };
    if (detail.eventType !== "hook" && detail.payload) origins.set(detail.payload, lastOrigin);
    if (detail.payload?.type === "form" && target instanceof HTMLFormElement) {
      describeForm(detail.payload, target);
    }
  });
  // phoenix.js ignores these two options if it begins with long-polling.
  const socket = liveSocket.getSocket();
  const { encode, decode } = socket;
  socket.encode = (message, send) => {
    if (message.topic.startsWith("lv:")) notePush(message);
    encodeWithinLimits(encode, message, send);
  };
  socket.decode = (frame, deliver) =>
    decode(frame, (message) => {
      if (message.topic.startsWith("lv:")) adapt(liveSocket, message, deliver);
      deliver(message);
    });
}

function notePush({ ref, event, payload }) {
  if (event === "phx_leave") return leavePushes();
  if (event === "phx_join") abandonPushes();
  if (payload.type === "form" && !payload.controls) describeRecoveredForm(payload);
  unanswered.set(ref, { event, payload, origin: payload.type === "hook" ? lastOrigin : origins.get(payload) });
}

// A view that has navigated ignores the changes that were on their way to it. The next view gets them.
function leavePushes() {
  for (const { payload, origin } of unanswered.values()) {
    const form = origin?.eventType === "change" && origin.element.closest("form");
    for (const input of form ? controlsOf(form) : []) {
      if (input.name === payload.meta?._target) unsent.add(input);
    }
  }
  unanswered.clear();
}

function abandonPushes() {
  const isAction = ({ origin }) => ["click", "submit"].includes(origin?.eventType);
  if ([...unanswered.values()].some(isAction)) hasLostAction = true;
  unanswered.clear();
}

// Changes a message before the client reads it.
function adapt(liveSocket, message, deliver) {
  const push = message.event === "phx_reply" && unanswered.get(message.ref);
  // A view ends with its redirect. After an error, the client joins again if the page is still there.
  if (message.event === "phx_close" && isRedirected) message.event = "phx_error";
  if (message.event === "redirect") isRedirected = true;
  if (!push) return;
  unanswered.delete(message.ref);
  const reply = message.payload;
  if (reply.status === "ok") document.getElementById(NOTICE_ID)?.remove();
  if (push.event === "phx_join") return noteJoin(liveSocket, reply);
  if (reply.response.redirect) isRedirected = true;
  if (reply.response.reason === "overloaded") acceptRefusal(liveSocket, push, reply);
  else if (reply.status === "ok") noteAnsweredFiles(push.payload);

  const { diff, failed, overloaded, refused } = reply.response;
  if (refused && push.payload.type === "form") hasLostAction = true;
  if (push.origin?.eventType === "submit" && reply.status === "ok") {
    if (!failed && !overloaded) push.origin.loadingComplete.then(() => showRendered(push.origin.element));
  }
  if (push.payload.type === "hook" && overloaded) {
    // Only an error rejects the hook's promise.
    push.origin?.unlock(push.origin.element);
    if (diff) deliver({ ...message, ref: null, event: "diff", payload: diff });
    Object.assign(reply, { status: "error", response: { reason: "overloaded" } });
  }
}

// A load shedder has answered instead of the view. After an error, the client would keep the element locked,
// or for a patch load the page.
function acceptRefusal(liveSocket, push, reply) {
  showNotice(PUSH_REFUSED);
  if (push.event === "event") Object.assign(reply, { status: "ok", response: { overloaded: true } });
  if (push.event !== "live_patch") return;
  const live_patch = { to: liveSocket.main.href, kind: "replace" };
  Object.assign(reply, { status: "ok", response: { live_patch } });
}

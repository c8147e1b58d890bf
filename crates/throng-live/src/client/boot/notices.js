// Tells the user of a busy server and a lost connection. `client/mod.rs` has the same texts.

const PUSH_REFUSED = "The server is busy. Please try again in a moment.";
const JOIN_REFUSED = "The server is busy. This page will continue in a moment.";
const CONNECTION_LOST = "The connection is lost. Reconnecting…";
const ACTION_LOST = "Your last action may not have been saved. Check it, and try again.";

const NOTICE_ID = "flash-overloaded";
const STATUS_INTERVAL_MS = 500;
// A reconnect in a deploy takes less, and shows nothing.
const QUIET_TIME_MS = 1500;
// Each rule of the application overrides this one.
const STATUS_STYLE = `:where(#connection-status) {
  position: fixed; inset: auto 1rem 1rem; z-index: 1000; width: fit-content; margin: 0 auto;
  padding: 0.6rem 1rem; border: 0; border-radius: 0.5rem; background: #8c1d18; color: #fff;
  font: 1rem/1.4 system-ui, sans-serif; pointer-events: none;
}`;

// Whether a click or a submit has got no reply.
let hasLostAction = false;

function translate(text) {
  return JSON.parse(document.querySelector("[data-phx-main]")?.dataset.texts ?? "{}")[text] ?? text;
}

function alertElement(id, text) {
  const element = document.getElementById(id) ?? Object.assign(document.createElement("p"), { id });
  element.setAttribute("role", "alert");
  if (element.textContent !== text) element.textContent = text;
  return element;
}

// Looks like a flash message. The next render or reply removes it.
function showNotice(text) {
  const notice = Object.assign(alertElement(NOTICE_ID, translate(text)), { className: "flash flash-error" });
  if (!notice.isConnected) document.getElementById("flash")?.append(notice);
}

function showConnectionStatus(liveSocket) {
  if (document.adoptedStyleSheets) {
    // Unlike a `<style>`, it passes a strict content security policy.
    const sheet = new CSSStyleSheet();
    sheet.replaceSync(STATUS_STYLE);
    document.adoptedStyleSheets = [sheet, ...document.adoptedStyleSheets];
  }
  const isJoined = () => liveSocket.main?.isConnected();
  function noteAction(binding = "") {
    const needsServer = binding !== "" && (!binding.startsWith("[") || binding.includes('["push",'));
    if (needsServer && !liveSocket.hasPendingLink()) hasLostAction = !isJoined();
  }
  for (const type of ["click", "submit"]) {
    const name = `phx-${type}`;
    addEventListener(type, ({ target }) => noteAction(target.closest?.(`[${name}]`)?.getAttribute(name)));
  }
  let lostMs = 0;
  setInterval(() => {
    // A socket stays open for a while after its network has gone.
    const isStuck = !navigator.onLine && unanswered.size > 0;
    const hasFailed = !isJoined() && (!liveSocket.isConnected() || document.querySelector(".phx-error"));
    const isLost = (isStuck || hasFailed) && !liveSocket.isUnloaded() && !isLeaving();
    lostMs = isLost && !document.getElementById(NOTICE_ID) ? lostMs + STATUS_INTERVAL_MS : 0;
    showStatus([lostMs > QUIET_TIME_MS && CONNECTION_LOST, hasLostAction && ACTION_LOST].filter(Boolean));
  }, STATUS_INTERVAL_MS);
}

function showStatus(texts) {
  if (texts.length === 0) return document.getElementById("connection-status")?.remove();
  const status = alertElement("connection-status", texts.map(translate).join(" "));
  if (status.isConnected) return;
  document.body.append(status);
  // A popover also lies above a modal dialog.
  status.popover = "manual";
  status.showPopover?.();
}

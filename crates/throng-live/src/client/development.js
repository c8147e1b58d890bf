// Follows the restarts of `throng dev`: reconnects promptly, and updates the stylesheets and the layout.
// The page is not reloaded, because that would lose its typed text and its kept state.
(() => {
  "use strict";
  const RECONNECT_DELAY_MS = 100;
  // About a minute. After that the usual delays apply.
  const PROMPT_RECONNECTS_MAX = 600;
  const VIEW = "[data-phx-main]";
  const STYLESHEETS = "link[rel=stylesheet]";

  let shownLayout;

  function start() {
    if (!document.querySelector(VIEW)) return;
    shownLayout = layoutOf(document);
    const socket = window.liveSocket.getSocket();
    socket.reconnectTimer.timerCalc = (attempt) =>
      attempt <= PROMPT_RECONNECTS_MAX ? RECONNECT_DELAY_MS : socket.reconnectAfterMs(attempt);
    let hasClosed = false;
    socket.onClose(() => (hasClosed = true));
    socket.onOpen(() => hasClosed && update().catch(console.warn));
  }

  async function update() {
    const headers = { accept: "text/html" };
    const response = await fetch(location.href, { headers, cache: "no-store", redirect: "manual" });
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    if (!response.ok || !page.querySelector(VIEW)) return;
    updateLayout(page);
    await updateStylesheets(page);
  }

  function layoutOf(page) {
    return page.body.outerHTML.replace(page.querySelector(VIEW).outerHTML, VIEW);
  }

  // Moves the running view into the new layout.
  function updateLayout(page) {
    const layout = layoutOf(page);
    if (layout === shownLayout) return;
    shownLayout = layout;
    const focused = document.activeElement;
    const { scrollX, scrollY } = window;
    const body = document.adoptNode(page.body);
    body.querySelector(VIEW).replaceWith(document.querySelector(VIEW));
    for (const name of document.body.getAttributeNames()) document.body.removeAttribute(name);
    for (const { name, value } of body.attributes) document.body.setAttribute(name, value);
    document.body.replaceChildren(...body.childNodes);
    focused?.focus({ preventScroll: true });
    scrollTo(scrollX, scrollY);
  }

  // The old stylesheets stay until the new ones have loaded, so that the page does not flash.
  async function updateStylesheets(page) {
    const oldLinks = document.head.querySelectorAll(STYLESHEETS);
    const links = [...page.head.querySelectorAll(STYLESHEETS)].map((link) => document.importNode(link));
    for (const link of links) {
      const url = new URL(link.href);
      // A browser reuses what the page has loaded from the same URL.
      if (url.origin === location.origin) url.searchParams.set("reload", Date.now());
      link.href = url;
    }
    if (oldLinks.length > 0) oldLinks[0].before(...links);
    else document.head.append(...links);
    await Promise.all(links.map((link) => new Promise((resolve) => (link.onload = link.onerror = resolve))));
    for (const link of oldLinks) link.remove();
  }

  if (document.readyState === "complete") start();
  else addEventListener("load", start);
})();

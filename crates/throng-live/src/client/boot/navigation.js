// Destinations that the client does not handle itself.

const RETURN_DELAY_MS = 2000;
// How long the browser may need for another page. Meanwhile no refused join may load this page instead.
const LEAVING_TIME_MS = 15_000;

// Whether the current view has ended with a redirect.
let isRedirected = false;
let leftAt = -Infinity;
const isLeaving = () => performance.now() - leftAt < LEAVING_TIME_MS;

// The client sends a relative URL of a command as it is, and takes the URL of another site for a view.
function resolveDestinations(liveSocket) {
  for (const method of ["pushHistoryPatch", "historyRedirect"]) {
    const follow = liveSocket[method].bind(liveSocket);
    liveSocket[method] = (event, href, ...rest) => {
      const url = new URL(href, document.baseURI);
      if (url.origin === location.origin) follow(event, url.href, ...rest);
      else if (["http:", "https:"].includes(url.protocol)) location.assign(url);
    };
  }
}

// The client ends its view for good before it loads a page. But the page stays if the answer is a download,
// or if the URL is a fragment of this page.
function outlastDownloads(liveSocket) {
  const redirect = liveSocket.redirect.bind(liveSocket);
  liveSocket.redirect = (to, flash, ...rest) => {
    const onlyScrolls = isFragmentOfPage(to);
    if (onlyScrolls || !(isRedirected || liveSocket.hasPendingLink())) {
      redirect(to, flash, ...rest);
      return onlyScrolls && location.reload();
    }
    leftAt = performance.now();
    if (flash) document.cookie = `__phoenix_flash__=${flash}; max-age=60; path=/`;
    location.assign(to);
    // A link has ended the view of this page already.
    const comeBack = () => liveSocket.js().navigate(location.href, { replace: true });
    if (liveSocket.hasPendingLink()) setTimeout(comeBack, RETURN_DELAY_MS);
  };
  // The same holds for a plain form, so its event must not reach the client's listener on the window.
  document.addEventListener("submit", (event) => {
    if (event.defaultPrevented || event.target.matches("[phx-submit], [phx-change]")) return;
    event.stopPropagation();
    leftAt = performance.now();
  });
  addEventListener("phx:before-navigate", () => (leftAt = -Infinity));
}

function isFragmentOfPage(href) {
  const [page] = location.href.split("#");
  return new URL(href, document.baseURI).href.startsWith(`${page}#`);
}

// Destinations that the client does not handle itself.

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

// The client ends its view, and loads a page by setting `location.href`. For a fragment of the current page
// that only scrolls.
function loadDespiteFragments(liveSocket) {
  const redirect = liveSocket.redirect.bind(liveSocket);
  liveSocket.redirect = (to, ...rest) => {
    const onlyScrolls = isFragmentOfPage(to);
    redirect(to, ...rest);
    if (onlyScrolls) location.reload();
  };

  const reload = liveSocket.reloadWithJitter.bind(liveSocket);
  liveSocket.reloadWithJitter = (view, log) => {
    // Without a pending link it calls `location.reload`.
    if (liveSocket.pendingLink && isFragmentOfPage(liveSocket.pendingLink)) liveSocket.pendingLink = null;
    reload(view, log);
  };
}

function isFragmentOfPage(href) {
  const [page] = location.href.split("#");
  return new URL(href, document.baseURI).href.startsWith(`${page}#`);
}

// Served in place of the client by a debug build that has not found the npm packages.
(() => {
  const notice = document.createElement("p");
  notice.textContent = MESSAGE;
  notice.setAttribute("role", "alert");
  notice.style.cssText = "margin: 0; padding: 1em; background: #a00; color: #fff; font: 1rem monospace";
  console.error(notice.textContent);
  addEventListener("load", () => document.body.prepend(notice));
})();

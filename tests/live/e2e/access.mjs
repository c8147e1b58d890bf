// Who may see a view: at the GET, at joins, at navigation, and after a logout.

import assert from "node:assert/strict";
import { test } from "node:test";

import { connected, emptyTab, follow, freshRoom, open, press, read, reconnect } from "./pages.mjs";
import { shows, tab, visitor } from "./pages.mjs";

/** Logs a new user in, who then adds one to the count of the private page. */
async function logIn(context) {
  const user = freshRoom();
  const page = await tab(context, `/login/${user}`);
  await press(page, "Add");
  await shows(page, "h1, #count", user, "1");
  return Object.assign(page, { user });
}

test("lv13 a guest reaches a private view neither by a GET nor by navigation", async (t) => {
  const page = await open(t, "/book");
  await follow(page, "Account");
  await shows(page, "h1", "Plain");
  assert.doesNotMatch(page.received.join(), /Private/);
  await page.goto("/account");
  await shows(page, "h1", "Plain");
});

test("lv13 access is checked again at a patch and at a join", async (t) => {
  const context = await visitor(t);
  const patching = await logIn(context);
  const joining = await tab(context, "/account");
  await read(`/revoke/${patching.user}`);
  await follow(patching, "Details");
  await shows(patching, "h1", "Plain");
  context.road.close();
  context.road.open();
  await shows(joining, "h1", "Plain");
});

test("lv13 a logout ends the views in all tabs of that user, and no others", async (t) => {
  const ada = await logIn(await visitor(t));
  const bob = await logIn(await visitor(t));
  const second = await tab(ada.context(), "/account");
  await ada.goto("/logout");
  await shows(second, "h1", "Plain");
  await press(bob, "Add");
  await shows(bob, "#count", "2");
  assert.equal(bob.sockets, 1);
});

// https://github.com/dotnet/aspnetcore/issues/65272
test("lv13 a tab that reconnects as another user loads anew, without the first user's state", async (t) => {
  const context = await visitor(t);
  const first = await logIn(context);
  const second = await logIn(context);
  await reconnect(first);
  await shows(first, "h1, #count", second.user, "0");
  assert.equal(first.loads, 2);
});

test("lv13 the page of one browser does not join in another", async (t) => {
  const path = `/counter/${freshRoom()}`;
  const copy = await (await (await visitor(t)).request.get(path)).text();
  const other = await visitor(t);
  await other.request.get("/book");
  const page = await emptyTab(other);
  await page.goto("/plain");
  await page.evaluate((path) => history.replaceState(null, "", path), path);
  await page.setContent(copy);
  // The refusal makes it load a page of its own.
  await shows(page, "#mount", "2");
  await connected(page);
  assert.match(page.received[0], /"status":"error"/);
});

test("lv13 a page whose cookie was cleared loads anew at its next reconnect", async (t) => {
  const page = await open(t, `/counter/${freshRoom()}`);
  await reconnect(page, () => page.context().clearCookies());
  await press(page, "Add");
  await shows(page, "#count", "1");
  assert.equal(page.loads, 2);
});

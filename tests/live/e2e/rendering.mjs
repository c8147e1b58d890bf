// Escaping, the first page, keyed rows and streams.

import assert from "node:assert/strict";
import { test } from "node:test";

import { emptyTab, follow, open, push, reconnect, shows, visitor } from "./pages.mjs";

const MARKUP = [
  `"'><img src=x onerror="window.ran=1">`,
  "</textarea></title></option></svg><script>window.ran=1</script>",
  "' autofocus onfocus='window.ran=1",
  "&lt;b&gt; &amp; <!-- \\u003c \\\" ${1} $& \u2028 😀",
  `[["dispatch",{"event":"ran"}]]`,
];
const SCRIPT_URLS = ["javascript:window.ran=1", " JaVa\tScRiPt:window.ran=1", "data:text/html,<b>"];

async function assertIsText(page, text) {
  const seen = await page.evaluate(() => {
    const all = (selector) => [...document.querySelectorAll(selector)];
    return {
      texts: all(".text, head title").map((element) => element.textContent),
      titles: all(".title").map((element) => element.title),
      urls: all("#places a").map((element) => element.getAttribute("href")),
      injected: all("#places :is(img, script, b, [onfocus])").length + (window.ran ?? 0),
    };
  });
  const url = SCRIPT_URLS.includes(text) ? "about:invalid" : text;
  const expected = { texts: Array(6).fill(text), titles: [text, text], urls: [url, url, url], injected: 0 };
  assert.deepEqual(seen, expected);
}

test("lv2 quotes, tags and script URLs stay text in the first page", async (t) => {
  const page = await emptyTab(await visitor(t, { javaScriptEnabled: false }));
  for (const text of [...MARKUP, ...SCRIPT_URLS]) {
    await page.goto(`/text?${new URLSearchParams({ text })}`);
    await assertIsText(page, text);
  }
});

test("lv2 they stay text in diffs, and return unchanged in events", async (t) => {
  const page = await open(t, "/text?text=plain");
  for (const text of [...MARKUP, ...SCRIPT_URLS]) {
    await push(page, "Set", { text });
    await shows(page, "head title", text);
    await assertIsText(page, text);
    await page.click("#echo");
    await shows(page, "#echoed", text);
  }
  await shows(page, "#raw em", "markup");
});

test("lv3 a page is readable without JavaScript, in its layout, and its links work", async (t) => {
  const page = await emptyTab(await visitor(t, { javaScriptEnabled: false }));
  const response = await page.goto("/book?page=3");
  assert.equal(response.headers()["x-layer"], "seen");
  assert.equal(await page.title(), "Page 3");
  await shows(page, "h1, footer", "Page 3", "The layout");
  await follow(page, "Next");
  await shows(page, "h1", "Page 4");
  await follow(page, "Lists");
  await shows(page, "#stream li", "a", "b");
});

test("lv4 a diff has only the values that differ", async (t) => {
  const page = await open(t, "/lists");
  await push(page, "Rows", { keys: ["first", "second"] });
  page.received.length = 0;
  await push(page, "Rows", { keys: ["second", "first", "third"] });
  await shows(page, "#rows label", "second", "first", "third");
  assert.match(page.received.join(), /third/);
  assert.doesNotMatch(page.received.join(), /first|second|label/);
});

test("lv5 a row that moves keeps its element, focus, caret and typed text", async (t) => {
  const page = await open(t, "/lists");
  await push(page, "Rows", { keys: [..."abc"] });
  const input = await page.getByLabel("b", { exact: true }).elementHandle();
  await input.type("typed");
  await input.press("ArrowLeft");
  for (const keys of ["bac", "cab", "xycba", "b", "abc"]) {
    await push(page, "Rows", { keys: [...keys] });
    await shows(page, "#rows label", ...keys);
    const look = (it) => [it.parentNode.textContent, it.matches(":focus"), it.value, it.selectionEnd];
    assert.deepEqual(await input.evaluate(look), ["b", true, "typed", 4], keys);
  }
});

test("lv5 rows with a repeated key are all shown", async (t) => {
  const page = await open(t, "/lists");
  for (const keys of ["aab", "abaa", "bba", "ab"]) {
    await push(page, "Rows", { keys: [...keys] });
    await shows(page, "#rows label", ...keys);
  }
});

/** Applies changes to the stream in one event, and checks its rows. */
async function stream(page, changes, rows) {
  await push(page, "Stream", { changes });
  await shows(page, "#stream li", ...rows);
}

const inserts = (keys) => [...keys].map((key) => ({ Insert: key }));

test("lv14 a stream inserts, updates, deletes and keeps its limit", async (t) => {
  const page = await open(t, "/lists");
  await stream(page, [], "ab");
  await stream(page, [{ Insert: "c" }, { InsertFirst: "y" }, { InsertFirst: "x" }], "xyabc");
  await stream(page, [{ Capitalize: "a" }, { Capitalize: "missing" }, { Delete: "y" }], "xAbc");
  await stream(page, [{ Delete: "x" }, { Insert: "x" }], "Abcx");
  await stream(page, [{ Insert: "q" }, { Delete: "q" }], "Abcx");
  await stream(page, inserts("de"), "bcxde");
  await stream(page, [{ InsertFirst: "z" }], "zbcxd");
  await push(page, "Rows", { keys: ["unrelated"] });
  await stream(page, [], "zbcxd");
  await stream(page, inserts("12345678"), "45678");
  await stream(page, ["Reset"], "");
});

// https://github.com/phoenixframework/phoenix_live_view/issues/2767
test("lv14 a reset and a new mount give their own order, also to rows that were there", async (t) => {
  const page = await open(t, "/lists");
  for (const keys of ["cab", "bac", "ac", "ebfa"]) await stream(page, ["Reset", ...inserts(keys)], keys);
  await reconnect(page);
  await shows(page, "#stream li", "a", "b");
});

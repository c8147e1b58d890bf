// A view's state changes at random. After each diff, the client's DOM is compared with a fresh GET.
// Meanwhile a person types into two inputs, whose rows change and move.

import assert from "node:assert/strict";
import { test } from "node:test";

import { open } from "./pages.mjs";

const SEED = Number(process.env.THRONG_SEED ?? 1);
const CHANGES = 1_000;
const BATCH_SIZE = 50;
const TEXTS = ["", "a", "b", "0", "7", "two words", `<i>"&'`, "é😀\\"];
const SHAPES = ["Keyed", "Keyed", "Keyed", "Unkeyed", "Unkeyed", "Table", "Text", "Nothing", "Component"];
/** So few that keys often repeat. */
const KEYS = 8;
const TYPISTS = [100, 101];
const DEPTH_MAX = 3;
const NODES_MAX = 30;

let position = SEED;
function below(end) {
  position = (Math.imul(position, 1664525) + 1013904223) >>> 0;
  return Math.floor((position / 2 ** 32) * end);
}
const pick = (items) => items[below(items.length)];
const insert = (list, ...items) => list.splice(below(list.length + 1), 0, ...items);
const remove = (list) => list.splice(below(list.length), 1);

function newNode(depth) {
  const children = Array.from({ length: below(DEPTH_MAX - depth + 1) }, () => newNode(depth + 1));
  return { key: below(KEYS), text: pick(TEXTS), flag: below(2) === 0, shape: pick(SHAPES), children };
}

const nodes = (node, depth) => [[node, depth], ...node.children.flatMap((child) => nodes(child, depth + 1))];
const grow = (node, depth) => depth < DEPTH_MAX && insert(node.children, newNode(depth + 1));
const move = (node) => insert(node.children, ...remove(node.children));

const EDITS = [
  grow,
  grow,
  grow,
  move,
  move,
  (node) => remove(node.children),
  (node) => node.children.reverse(),
  (node) => insert(node.children, ...structuredClone(node.children.slice(0, 1))),
  (node) => (node.key = below(KEYS)),
  (node) => (node.text = pick(TEXTS)),
  (node) => (node.flag = !node.flag),
  (node) => (node.shape = pick(SHAPES)),
];

/** Puts the inputs among the first rows. */
function withTypists(state) {
  const root = JSON.parse(state);
  for (const key of TYPISTS) insert(root.children, { ...newNode(DEPTH_MAX - 1), key, shape: "Typist" });
  return JSON.stringify(root);
}

/** Makes several edits, so that rows move and change in one diff. Returns the new state as JSON. */
function change(root) {
  const before = JSON.stringify(root);
  for (let edits = 1 + below(8); edits > 0 || JSON.stringify(root) === before; edits -= 1) {
    pick(EDITS)(...(below(5) === 0 ? [root, 0] : pick(nodes(root, 0))));
    while (nodes(root, 0).length > NODES_MAX) remove(pick(nodes(root, 0))[0].children);
  }
  return JSON.stringify(root);
}

/** Runs in the page. Returns the patched and the fresh DOM of each state, as lines. */
async function play(states) {
  function lines(node) {
    if (node.nodeType !== Node.ELEMENT_NODE) return JSON.stringify(node.data);
    const own = [...node.attributes].filter(({ name }) => !name.startsWith("data-phx-"));
    const attributes = own.map(({ name, value }) => `${name}=${JSON.stringify(value)}`).sort();
    const tag = [node.tagName, ...attributes, node.checked].join(" ");
    return [`<${tag}>`, ...[...node.childNodes].map(lines), "</>"].join("\n");
  }
  const results = [];
  for (const state of states) {
    const response = fetch(`/tree?${new URLSearchParams({ state })}`);
    await window.probe.pushEvent("Set", JSON.parse(state));
    const fresh = new DOMParser().parseFromString(await (await response).text(), "text/html");
    results.push([document, fresh].map((page) => lines(page.querySelector("#tree"))));
  }
  return results;
}

test("lv4 after each of 1,000 random changes the DOM equals a fresh render, and typing goes on", async (t) => {
  const root = newNode(0);
  const page = await open(t, `/tree?${new URLSearchParams({ state: withTypists(change(root)) })}`);
  const different = new Set();
  const typed = TYPISTS.map(() => "");
  const inputs = TYPISTS.map((key) => page.locator(`#typist-${key}`));
  for (let done = 0; done < CHANGES; done += BATCH_SIZE) {
    const states = Array.from({ length: BATCH_SIZE }, () => withTypists(change(root)));
    const turn = below(TYPISTS.length);
    const word = `word ${done} `;
    await inputs[turn].press("Home");
    const typing = page.keyboard.type(word, { delay: 10 }).then(() => page.keyboard.press("Shift+ArrowLeft"));
    const [results] = await Promise.all([page.evaluate(play, states.slice(0, -1)), typing]);
    results.push(...(await page.evaluate(play, states.slice(-1))));
    typed[turn] = word + typed[turn];
    assert.deepEqual(await Promise.all(inputs.map((input) => input.inputValue())), typed);
    const selection = (input) => [input === document.activeElement, input.selectionStart, input.selectionEnd];
    assert.deepEqual(await inputs[turn].evaluate(selection), [true, word.length - 1, word.length]);
    for (const [index, [patched, fresh]] of results.entries()) {
      if (patched !== fresh) {
        t.diagnostic(`change ${done + index} differs: THRONG_SEED=${SEED} cargo xtask test --only live`);
      }
      assert.equal(patched, fresh);
      different.add(fresh);
    }
  }
  const moves = page.received.filter((frame) => frame.includes(`"km"`)).length;
  t.diagnostic(`${different.size} different pages, ${moves} diffs with moves`);
  assert.ok(different.size > CHANGES / 2, "most changes are visible");
  assert.equal(page.loads, 1);
});

// The page of the tutorial's chat in Chromium: `node chat_tutorial.mjs SAVED_POSTS PORT…` opens a window on
// each port. With KILL=PID,… in the environment, it then kills the node of each window in turn.

import assert from "node:assert/strict";

import { WAIT_TIMEOUT, launch } from "../../../../../tests/chat/e2e/chromium.mjs";

const [saved, ...ports] = process.argv.slice(2).map(Number);
const browser = await launch();
const errors = [];
let posts = saved;

async function open(port, index) {
  const page = await browser.newPage();
  page.setDefaultTimeout(WAIT_TIMEOUT);
  page.on("pageerror", (error) => errors.push(error.message));
  // Each window draws its guest's number from a range of its own.
  await page.addInitScript((index) => {
    const random = Math.random;
    Math.random = () => (index + random()) / 3;
  }, index);
  await page.goto(`http://127.0.0.1:${port}`);
  return page;
}

const listsAll = (page) =>
  page.waitForFunction((count) => window.people.textContent.match(/Guest/g)?.length === count, ports.length);
const showsAll = (page) => page.waitForFunction((count) => window.log.children.length === count, posts);

async function say(page) {
  posts += 1;
  await page.getByLabel("Your post").fill(`<b>post ${posts}</b>`);
  await page.keyboard.press("Enter");
}

try {
  const pages = await Promise.all(ports.map(open));
  await Promise.all([...pages.map(listsAll), ...pages.map(showsAll)]);
  for (const page of pages) {
    await say(page);
    await Promise.all(pages.map(showsAll));
  }

  for (const [index, pid] of (process.env.KILL?.split(",") ?? []).entries()) {
    process.kill(Number(pid), "SIGKILL");
    await say(pages[(index + 1) % pages.length]);
    await Promise.all(pages.map(showsAll));
    await Promise.all(pages.map(listsAll));
  }

  const expected = Array.from({ length: posts }, (_, index) => `<b>post ${index + 1}</b>`);
  for (const page of pages) {
    const lines = await page.locator("#log li").allTextContents();
    assert.deepEqual(lines.map((line) => line.split(": ")[1]), expected);
    assert.equal(await page.getByRole("alert").textContent(), "");
  }
  assert.deepEqual(errors, []);
} finally {
  await browser.close();
}

// The page in Chromium, while its program is killed: `SERVER=target/debug/carts node page.mjs`. With SCREENSHOTS=folder
// in the environment it leaves pictures there.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { after, test } from "node:test";

import { WAIT_TIMEOUT, launch } from "../../chat/e2e/chromium.mjs";

const browser = await launch();
after(() => browser.close());

/** Starts a shop in a folder of its own, and opens its page. A restart keeps the port. */
async function openShop(t, ...flags) {
  const folder = mkdtempSync(join(tmpdir(), "carts-page-"));
  const options = { cwd: folder, env: { XDG_RUNTIME_DIR: folder }, stdio: ["ignore", "pipe", "inherit"] };
  let [program, ended, port] = [undefined, undefined, "0"];
  async function start() {
    program = spawn(resolve(process.env.SERVER), ["--port", port, ...flags], options);
    ended = once(program, "exit");
    for await (const line of createInterface(program.stdout)) return (port = line.match(/:(\d+) /)[1]);
    assert.fail("the shop did not start");
  }
  async function kill() {
    program.kill("SIGKILL");
    await ended;
  }
  const page = await browser.newPage();
  t.after(async () => {
    await page.close();
    await kill();
    rmSync(folder, { recursive: true });
  });
  await start();
  page.setDefaultTimeout(WAIT_TIMEOUT);
  await page.goto(`http://127.0.0.1:${port}`);
  return { page, alice: page.getByRole("region", { name: "Alice" }), start, kill };
}

const press = (cart, name) => cart.getByRole("button", { name }).click();
const sees = (place, text) => place.getByText(text).waitFor();
const total = (cart) => cart.locator("h2 span").textContent();

/** Checks that the page fits each screen. */
async function lookAt(page, name) {
  for (const [width, height] of [[360, 740], [1280, 860]]) {
    await page.setViewportSize({ width, height });
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} at ${width}`);
    for (const colorScheme of process.env.SCREENSHOTS ? ["light", "dark"] : []) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}-${width}-${colorScheme}.png`), fullPage: true });
    }
  }
}

test("clicks wait while the program is down, and count once and in order", async (t) => {
  const { page, alice, start, kill } = await openShop(t);
  await press(alice, "Add Tea");
  await sees(alice, "Expires in");
  await lookAt(page, "running");
  await kill();
  await sees(page, "The program does not answer");
  for (const name of ["Add Honey", "Add Bread", "Remove Bread"]) await press(alice, name);
  await sees(page, "3 clicks are waiting");
  await lookAt(page, "down");
  await start();
  await press(page.getByRole("region", { name: "Bob" }), "Add Tea");
  await sees(page.getByRole("region", { name: "Bob" }), "Expires in");
  assert.equal(await total(alice), "€10.40");
  assert.equal(await page.getByRole("alert").textContent(), "");
});

test("a click whose answer is lost counts once", async (t) => {
  const { page, alice } = await openShop(t);
  const loseAnswer = async (route) => {
    await route.fetch();
    await route.abort();
  };
  await page.route("**/Tea/add", loseAnswer, { times: 2 });
  await press(alice, "Add Tea");
  await press(alice, "Add Bread");
  await alice.getByRole("status", { name: "Bread" }).filter({ hasText: "1" }).waitFor();
  assert.equal(await total(alice), "€6.30");
});

test("the keyboard fills a cart, and keeps its focus", async (t) => {
  const { page, alice } = await openShop(t);
  for (const key of ["Tab", "Tab", "Enter", "Space"]) await page.keyboard.press(key);
  await sees(alice, "€7.00");
  await page.keyboard.press("Enter");
  await sees(alice, "€10.50");
});

test("a checkout takes from the stock, and says when that is too little", async (t) => {
  const { page, alice } = await openShop(t);
  const [stock, billing] = ["Stock", "Billing"].map((name) => page.getByRole("region", { name }));
  const checkOut = () => alice.getByRole("button", { name: "Check out" }).press("Enter");
  for (let count = 0; count < 10; count++) await press(alice, "Add Honey");
  await checkOut();
  await sees(stock, "Sold out");
  await sees(billing, "No. 1, Alice");
  await press(alice, "Add Honey");
  await checkOut();
  await sees(page.getByRole("alert"), "The stock has too little Honey for Alice");
  await lookAt(page, "sold-out");
  await stock.getByRole("button", { name: "Restock" }).press("Space");
  await checkOut();
  await sees(stock, "9 left");
  await sees(billing, "€75.90");
  assert.equal(await page.getByRole("alert").textContent(), "");
});

test("a cart expires without a reload", async (t) => {
  const { page, alice } = await openShop(t, "--expire-after", "2s");
  const added = page.waitForResponse("**/Tea/add");
  await press(alice, "Add Tea");
  await added;
  // A busy machine can miss the countdown. The page polls again when it has shown the answer to the click.
  await page.waitForRequest((request) => request.redirectedFrom() === null);
  await sees(alice, "The cart is empty");
  assert.equal(await total(alice), "€0.00");
});

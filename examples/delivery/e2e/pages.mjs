// The pages in Chromium: `SERVER=target/debug/delivery node pages.mjs`. With SCREENSHOTS=folder in the environment
// it leaves pictures there.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { WAIT_TIMEOUT, launch } from "../../chat/e2e/chromium.mjs";
import { freePort } from "../../chat/e2e/ports.mjs";

const PASSWORD = "correct-horse-battery";
const MARKUP = `<b>7</b> "Quay" & Co`;
const address = `127.0.0.1:${await freePort()}`;
const url = `http://${address}`;
const folder = mkdtempSync(join(tmpdir(), "delivery-pages-"));
const browser = await launch("--hide-scrollbars");
const errors = [];
let program;
let printed = "";

async function until(what, condition) {
  const deadline = Date.now() + WAIT_TIMEOUT;
  for (;;) {
    const result = await condition();
    if (result) return result;
    assert.ok(Date.now() < deadline && program.exitCode === null, `waited in vain for ${what}:\n${printed}`);
    await sleep(50);
  }
}

async function start() {
  const env = { XDG_RUNTIME_DIR: folder, PORT: new URL(url).port, DELIVERY__WEB__URL: url };
  program = spawn(resolve(process.env.SERVER), { cwd: folder, env, stdio: ["ignore", "pipe", "inherit"] });
  program.stdout.on("data", (text) => (printed += text));
  await until("the start", () => fetch(`${url}/health/ready`).then(({ ok }) => ok, () => false));
}

async function kill() {
  if (program.kill("SIGKILL")) await once(program, "exit");
}

const press = (place, name) => place.getByRole("button", { name }).press("Enter");
const follow = (page, name) => page.getByRole("link", { name }).press("Enter");
const sees = (place, text) => place.getByText(text).first().waitFor();
const connected = (page) => page.locator(".phx-connected").waitFor();
const row = (page, text) => page.getByRole("listitem").filter({ hasText: text });

/** Checks that the page fits each screen. */
async function lookAt(page, name) {
  for (const width of [360, 1100]) {
    await page.setViewportSize({ width, height: 720 });
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} at ${width}`);
    for (const colorScheme of process.env.SCREENSHOTS ? ["dark", "light"] : []) {
      await page.emulateMedia({ colorScheme });
      const path = join(process.env.SCREENSHOTS, `${name}-${width}-${colorScheme}.png`);
      await page.screenshot({ path, fullPage: true });
    }
  }
}

async function signUp(email) {
  const page = await browser.newPage();
  page.setDefaultTimeout(WAIT_TIMEOUT);
  page.on("pageerror", (error) => errors.push(error));
  await page.goto(url);
  await follow(page, "Sign up");
  await page.waitForURL(({ pathname }) => pathname === "/sign-up");
  await page.getByLabel("Email address").fill(email);
  await press(page, "Send the link");
  await sees(page, "Check your mail");
  const [, link] = await until("the link", () => printed.match(`Mail to ${email}[^]*?(http\\S+)\n`));
  await page.goto(link);
  await page.getByLabel("Password").fill(PASSWORD);
  await press(page, "Save and log in");
  await sees(page, "What would you like?");
  return page;
}

async function order(page, dish, street) {
  await page.goto(url);
  await page.getByLabel(dish).press("Space");
  await page.getByLabel("Address").fill(street);
  await press(page, "Order and pay");
  await sees(page, "Waiting for the restaurant");
}

async function seesCourierMove(page) {
  const position = () => page.locator("circle").evaluate((circle) => circle.outerHTML);
  const first = await position();
  await until("the next position", async () => (await position()) !== first);
}

test("the pages of the delivery service, by keyboard", async (t) => {
  t.after(async () => {
    await browser.close();
    await kill();
    rmSync(folder, { recursive: true });
  });
  await start();
  const staff = await signUp("ada@example.com");
  const customer = await signUp("bob@example.com");
  await follow(staff, "Open orders");
  await connected(staff);

  await t.test("a declined order is refunded, and its address stays text", async () => {
    await order(customer, "Margherita", MARKUP);
    await press(row(staff, MARKUP), "Decline");
    await sees(customer, "Refunded");
    await sees(staff, "No order is waiting.");
  });

  await t.test("the staff's counts and filters follow the orders", async () => {
    await order(customer, "Falafel bowl", "Flat 4, 118 Old Harbour Road, second door on the left");
    await order(customer, "Miso ramen", "12 Mill Lane");
    await press(row(staff, "Miso ramen"), "Accept");
    await sees(customer, "being cooked");
    await sees(staff, "2 Open");
    await follow(staff, "1 Cooking");
    await staff.waitForURL("**/staff?stage=Cooking");
    await row(staff, "Falafel").waitFor({ state: "detached" });
    await staff.goBack();
    await sees(staff, "Falafel");
    await lookAt(staff, "staff");
  });

  await t.test("the customer watches the courier, and both pages go on after a kill", async () => {
    await press(staff, "Pick up");
    await seesCourierMove(customer);
    await sees(customer, "on the way");
    await lookAt(customer, "tracking");
    await kill();
    await staff.locator("#connection-status").waitFor();
    await start();
    await connected(staff);
    await press(staff, "Hand over");
    await sees(customer, "Enjoy your meal");
    await until("the mail", () => printed.includes("Mail to bob@example.com: Delivered"));
  });

  await t.test("a customer sees neither the staff's page nor another user's order", async () => {
    await order(staff, "Margherita", "3 Market Square");
    assert.equal((await customer.goto(staff.url())).status(), 404);
    assert.equal((await customer.goto(`${url}/staff`)).status(), 403);
    await lookAt(customer, "refusal");
  });

  await t.test("an erased customer is logged out, and cannot log in", async () => {
    await customer.goto(url);
    await lookAt(customer, "menu");
    await customer.getByText("Erase my data").press("Enter");
    await press(customer, "Erase my account");
    await sees(customer, "being erased");
    await until("the logout", async () => (await customer.request.get(url)).status() === 401);
    await customer.getByLabel("Email address").fill("bob@example.com");
    await customer.getByLabel("Password").fill(PASSWORD);
    await press(customer, "Log in");
    await customer.locator(".form-error").waitFor();
    await lookAt(customer, "login");
  });

  assert.deepEqual(errors, []);
});

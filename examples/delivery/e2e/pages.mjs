// The pages in Chromium: `SERVER=target/debug/delivery node pages.mjs`. With SCREENSHOTS=folder in the environment
// it leaves pictures there.

import assert from "node:assert/strict";
import { test } from "node:test";

import {
  PASSWORD, connected, errors, finish, follow, kill, lookAt, press, printed, row, sees, signUp, start, until, url,
} from "../../desk/e2e/site.mjs";

const MARKUP = `<b>7</b> "Quay" & Co`;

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
  t.after(finish);
  await start();
  const staff = await signUp("ada@example.com", "What would you like?");
  const customer = await signUp("bob@example.com", "What would you like?");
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

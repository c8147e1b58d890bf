// The faults of the shop are found from its dashboard alone: `node dashboard.mjs http://127.0.0.1:4001/key/…`, the address that the shop
// prints. With SCREENSHOTS=folder in the environment it saves pictures of the pages.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { WAIT_TIMEOUT, launch } from "../../../tests/chat/e2e/chromium.mjs";
import { behindPrefix } from "../../../tests/chat/e2e/prefix.mjs";
import { outcome, socketWith, url } from "../../../tests/chat/e2e/support.mjs";

const complaints = [];

let browser;
before(async () => (browser = await launch()));
after(() => browser?.close());

/** Opens a page until the end of the test `t`. An open page is redrawn each second, which slows the other tests. */
async function open(t, path = "/", options = {}) {
  const context = await browser.newContext({ viewport: { width: 1100, height: 800 }, ...options });
  t.after(() => context.close());
  context.setDefaultTimeout(WAIT_TIMEOUT);
  const page = await context.newPage();
  page.on("pageerror", (error) => complaints.push(error.message));
  page.on("console", (message) => message.type() === "error" && complaints.push(message.text()));
  await visit(page, path);
  return page;
}

async function visit(page, path) {
  await page.goto(url + path);
  await page.getByText("Live", { exact: true }).waitFor();
}

async function picture(page, name, options = {}) {
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png`, ...options });
}

test("the first page names the busy process, the growing queue, the child that keeps restarting and the open breaker", async (t) => {
  const page = await open(t);
  const findings = page.locator("#findings");
  for (const finding of [
    /Prices uses a whole core/,
    /Mails cannot keep up/,
    /Import keeps restarting/,
    /Breaker bank is (half-)?open/,
  ]) {
    await findings.getByRole("heading", { name: finding }).waitFor();
  }
  assert.match(await findings.innerText(), /orders\.csv, line 7/);
  await picture(page, "overview");
  await findings.getByRole("link", { name: "Prices" }).click();
  await page.getByRole("heading", { name: /^Prices/ }).waitFor();
  assert.match(await page.locator("main").innerText(), /trouble::prices::Prices/);
  await picture(page, "process");
});

// At the same time: the shop keeps a processor busy as long as they run.
describe("each page", { concurrency: 3 }, () => {
  test("pages are live behind a proxy that strips a prefix", async (t) => {
    const page = await open(t, "/status");
    const proxy = await behindPrefix(url, "/ops");
    t.after(() => proxy.close());
    await page.goto(proxy.url + new URL(url).pathname);
    await page.locator("#findings").getByRole("link", { name: "Prices" }).click();
    await page.getByRole("heading", { name: /^Prices/ }).waitFor();
    await page.getByText("Live", { exact: true }).waitFor();
    assert.ok(page.url().startsWith(`${proxy.url}/processes/`), page.url());
    await page.close();
  });

  test("numbers move without a reload", async (t) => {
    const page = await open(t, "/processes?by=queue");
    const first = page.locator("tbody tr").first();
    await first.getByRole("link", { name: "Mails" }).waitFor();
    await page.evaluate(() => (window.isStillTheSame = true));
    const queue = async () => Number((await first.locator("td").nth(2).innerText()).replace(",", ""));
    const before = await queue();
    await page.waitForFunction(
      (before) => Number(document.querySelector("tbody tr td:nth-child(3)").innerText.replace(",", "")) > before,
      before,
    );
    assert.ok(await page.evaluate(() => window.isStillTheSame));
    await picture(page, "processes");
  });

  test("a link keeps the focus when its row moves, in a browser that cannot move elements", async (t) => {
    const page = await open(t, "/incidents");
    const focused = await page.evaluate(async () => {
      delete Element.prototype.moveBefore;
      const { morph } = await import("/page/morph.js");
      const row = (name) => `<p data-key="${name}"><a href="/">${name}</a></p>`;
      const rows = document.body.appendChild(document.createElement("div"));
      morph(rows, row("first") + row("last"));
      rows.lastChild.firstChild.focus();
      morph(rows, row("last") + row("first"));
      return document.activeElement.textContent;
    });
    assert.equal(focused, "last");
  });

  test("charts move on, and say in words what they draw", async (t) => {
    const page = await open(t);
    const chart = page.getByRole("figure", { name: "Processors" });
    await chart.getByText(/ %( to \d+ % within|unchanged for) /).waitFor();
    const line = await chart.locator("polyline").getAttribute("points");
    await page.waitForFunction(
      (line) => ![...document.querySelectorAll("polyline")].some((other) => other.getAttribute("points") === line),
      line,
    );
  });

  test("a server shows its state, and what it does until enough was seen, though asked before the page is live", async (t) => {
    const page = await open(t, "/processes?find=Mails");
    let goOn;
    const pressed = new Promise((resolve) => (goOn = resolve));
    await page.route("**/page/live.js", (route) => pressed.then(() => route.continue()));
    await page.getByRole("link", { name: "Mails" }).click();
    await page.getByText(/^\d+ mails written$/).waitFor();
    await page.getByRole("button", { name: "Trace" }).press("Enter");
    goOn();
    await page.getByText("Finished after 100 events").waitFor();
    const rows = await page.locator("table.trace tbody tr").allInnerTexts();
    assert.equal(rows.length, 100);
    assert.match(rows[0], /handled?s?\s+trouble::mails::Mail/);
    await picture(page, "trace");
  });

  for (const [name, button, heading, found] of [
    ["Orders", "Show stack", "Stack", /A cycle of calls: Orders → Stock → Orders.*src\/orders\.rs:\d+/s],
    ["Labels", "Profile", "Functions", /wait_for_printer src\/labels\.rs:\d+/],
    ["cart 4711", "Show heap", "Heap", /remember_page src\/carts\.rs:\d+/],
  ]) {
    test(`the button "${button}" finds the fault of ${name}, also on a phone`, async (t) => {
      const page = await open(t, `/processes?find=${name}`);
      await page.getByRole("link", { name, exact: true }).click();
      await page.getByRole("button", { name: button }).press("Enter");
      const section = page.getByRole("region", { name: heading });
      await section.locator("code").first().waitFor();
      assert.match(await section.innerText(), found);
      await picture(page, heading, { fullPage: true });
      await page.setViewportSize({ width: 360, height: 640 });
      await page.emulateMedia({ colorScheme: "dark" });
      assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
      await picture(page, `phone-${heading}`, { fullPage: true });
    });
  }

  test("a breaker is disabled and enabled", async (t) => {
    const page = await open(t, "/breakers");
    page.on("dialog", (dialog) => dialog.accept());
    const bank = page.getByRole("row", { name: /^bank/ });
    await picture(page, "breakers");
    await bank.getByRole("button", { name: "Disable" }).click();
    await bank.getByText("refuses all calls until it is enabled").waitFor();
    await bank.getByRole("button", { name: "Enable" }).click();
    await bank.getByRole("button", { name: "Disable" }).waitFor();
  });

  test("a client is counted on its topic", async (t) => {
    const page = await open(t, "/channels");
    const aisle = page.getByRole("row", { name: /^aisle:7/ });
    const subscribers = async () => Number(await aisle.locator("td").nth(1).innerText());
    const before = await subscribers();
    const door = await page.locator("dl div", { hasText: "Listens on" }).locator("dd").innerText();
    const socket = socketWith({}, {}, `http://${door}`);
    socket.connect();
    const [joined] = await outcome(socket.channel("aisle:7").join(), "a join");
    assert.equal(joined, "ok");
    await aisle.getByRole("cell", { name: String(before + 1), exact: true }).waitFor();
    await page.getByRole("figure", { name: "Connections" }).getByText("0 to 1 within").waitFor();
    await picture(page, "channels");
    socket.disconnect();
  });

  test("a process is found by its name, and killed", async (t) => {
    const page = await open(t, "/processes");
    await page.getByLabel("Find").fill("customer 7");
    await page.keyboard.press("Enter");
    await page.getByRole("link", { name: "customer 7", exact: true }).click();
    page.on("dialog", (dialog) => dialog.accept());
    await page.getByText("Live", { exact: true }).waitFor();
    await page.getByRole("button", { name: "Kill process" }).click();
    await page.getByText("The process has exited.").waitFor();
  });

  test("the tree shows who started whom, and stays as it was unfolded", async (t) => {
    const page = await open(t, "/tree");
    const customers = page.locator("details", { has: page.locator("summary", { hasText: "customers" }) }).last();
    await page.getByRole("link", { name: "Mails" }).waitFor();
    await picture(page, "tree");
    await customers.locator("> summary").click({ position: { x: 2, y: 10 } });
    await customers.getByText("customer 0", { exact: true }).waitFor();
    // The import has been started again since: the page has changed.
    const text = await page.locator("main").innerText();
    await page.waitForFunction((text) => document.querySelector("main").innerText !== text, text);
    assert.equal(await customers.getAttribute("open"), "");
  });

  test("on a phone, in the dark, no page is too wide", async (t) => {
    const phone = { viewport: { width: 360, height: 640 }, colorScheme: "dark" };
    const page = await open(t, "/", phone);
    for (const path of ["/", "/processes", "/tree", "/status", "/breakers", "/channels", "/incidents"]) {
      if (path !== "/") await visit(page, path);
      const [width, room] = await page.evaluate(() => [document.documentElement.scrollWidth, innerWidth]);
      assert.ok(width <= room, `${path} is ${width} wide`);
      await picture(page, `phone${path.replace("/", "-")}`);
    }
  });
});

test("no page complained", () => assert.deepEqual(complaints, []));

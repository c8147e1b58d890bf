// Types the commands of docs/operations/debugging.md, and checks that each names the line of its fault. SERVER_PID is the
// process id of the shop, and THRONG the path of the command.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { promisify } from "node:util";

const read = (path) => readFileSync(new URL(path, import.meta.url), "utf8");
const guide = read("../../../docs/operations/debugging.md");

async function type(command) {
  assert.ok(guide.includes(`$ throng ${command}\n`), `the guide lacks \`throng ${command}\``);
  const words = [...command.split(" "), "--node", process.env.SERVER_PID];
  const { stdout } = await promisify(execFile)(process.env.THRONG, words);
  console.log(`$ throng ${command}\n${stdout}`);
  return stdout;
}

/** The file and the number of the line with this code, which the guide has to show too. */
function place(file, code) {
  const number = read(`../src/${file}`).split("\n").findIndex((line) => line.includes(code)) + 1;
  const place = `src/${file}:${number}`;
  assert.ok(guide.includes(place), `the guide lacks ${place}`);
  return place;
}

function assertInOrder(text, parts) {
  let from = 0;
  for (const part of parts) {
    from = text.indexOf(part, from);
    assert.ok(from >= 0, `${part} is not in its place in\n${text}`);
  }
}

test("y4 an await that never ends is found three functions deep", async () => {
  assertInOrder(await type("stack Invoices"), [
    "waits in its code, handling trouble::invoices::Write",
    `trouble::invoices::next_number at ${place("invoices.rs", "ledger.lock().await.len()")}`,
    `trouble::invoices::title at ${place("invoices.rs", "next_number(ledger).await")}`,
    `trouble::invoices::add_invoice at ${place("invoices.rs", "title(ledger).await")}`,
    "2 × trouble::invoices::Write",
  ]);
});

test("y4 a cycle of calls is found with the line of each call", async () => {
  assertInOrder(await type("stack Orders"), [
    place("orders.rs", ".call(Reserve)"),
    "Waits for the reply of Stock",
    place("orders.rs", ".call(CountOpen)"),
    "Waits for the reply of Orders",
    "A cycle of calls: Orders",
  ]);
});

test("y5 a hot loop is the first function of its process", async () => {
  const [, first] = (await type("flame Labels")).split("\n");
  assertInOrder(first, [`trouble::labels::wait_for_printer at ${place("labels.rs", "while Instant::now()")}`]);
});

test("y6 a leak is found in one of 10,000 processes", async () => {
  const lines = (await type("memory --for 10s")).split("\n");
  const firstOf = (heading) => lines[lines.findIndex((line) => line.endsWith(`GROWTH  ${heading}`)) + 1];
  assertInOrder(firstOf("PROCESS"), ["+", "cart 4711"]);
  assertInOrder(firstOf("ALLOCATED IN"), [`Cart::remember_page at ${place("carts.rs", "self.seen.push")}`]);
});

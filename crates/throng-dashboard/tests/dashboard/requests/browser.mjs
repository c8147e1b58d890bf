// The overview follows the requests of a shop, whose URL is the second argument.

import assert from "node:assert/strict";
import { test } from "node:test";

import { complaints, layoutFaults, page, sees, visit } from "../browser.mjs";

test("the overview shows requests, errors and commits", async () => {
  await visit("/");
  await sees("Requests per second");
  for (let order = 0; order < 20; order++) {
    for (const path of ["/buy", "/buy", `/orders/${order}`]) await fetch(process.argv[3] + path);
  }
  await sees("20 requests");
  for (const hasText of ["Requests", "Server errors", "Commits"]) {
    await page.locator("figure", { hasText }).getByText(/ to [1-9]/).waitFor();
  }
  assert.deepEqual(await layoutFaults({ requests: "/" }), []);
  assert.deepEqual(complaints, []);
});

// Durable rooms on three nodes: `SERVER=target/debug/chat node durable.mjs`. The chat whose address it is given is not used.
// With SCREENSHOTS=folder in the environment it leaves pictures of the page there.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";

import { enter, isSame, say, sees } from "./people.mjs";
import { answers, freePort, start } from "./servers.mjs";

const NAMES = ["chat-1", "chat-2", "chat-3"];
const folder = mkdtempSync(`${tmpdir()}/throng-durable-`);
const nodes = new Map();

/** Starts a node as on a machine of its own, without the launcher. */
function startNode(name, port) {
  const child = start(process.env.SERVER ?? "target/debug/chat", [], {
    PORT: String(port),
    NODE_NAME: name,
    DATA_FOLDER: folder,
    SECRET_KEY_BASE: "the same on all nodes",
    CHAT__CLUSTER__NAME: `durable-${process.pid}`,
    CHAT__VOTERS: NAMES.join(),
    // As `phoenix.mjs` expects.
    CHAT__HISTORY_MAX: "100",
  });
  nodes.set(name, { child, port, url: `http://127.0.0.1:${port}` });
}

async function kill(name) {
  nodes.get(name).child.kill("SIGKILL");
  await nodes.get(name).child.ended;
}

async function photograph(moment, pages) {
  if (!process.env.SCREENSHOTS) return;
  for (const [name, page] of Object.entries(pages)) {
    for (const colorScheme of ["light", "dark"]) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: `${process.env.SCREENSHOTS}/${moment}-${name}-${colorScheme}.png` });
    }
  }
}

before(async () => {
  for (const name of NAMES) startNode(name, await freePort());
  for (const { url, child } of nodes.values()) await answers(`${url}/health/ready`, child);
});

after(async () => {
  for (const name of NAMES) await kill(name);
  rmSync(folder, { recursive: true });
});

for (const script of ["phoenix.mjs", "recovery.mjs"]) {
  test(`the client API is that of rooms in memory: ${script}`, async () => {
    const path = fileURLToPath(new URL(script, import.meta.url));
    const tests = start(process.execPath, [path, nodes.get("chat-2").url]);
    assert.equal(await tests.ended, 0, tests.output());
  });
}

test("the page shows the room's node, the leader and missing nodes, and goes on by itself", async () => {
  const placement = (page) => page.locator("#placement", { hasText: /runs on chat-\d · chat-\d leads/ }).textContent();
  const scout = await enter("Joan", "lobby", {}, nodes.get("chat-1").url);
  const [, roomNode] = (await placement(scout)).match(/runs on (\S+)/);
  await scout.close();
  const [home, other] = NAMES.filter((name) => name !== roomNode);
  const ada = await enter("Ada", "lobby", {}, nodes.get(home).url);
  const grace = await enter("Grace", "lobby", { viewport: { width: 375, height: 700 } }, nodes.get(home).url);
  await say(ada, "Who wants to see a machine fall over?");
  await sees(grace, "Who wants to see");

  await kill(roomNode);
  await say(grace, "Was that the one with our room?");
  await sees(ada, "Was that the one");
  await ada.locator(".event.crash.over", { hasText: `The room has stopped on ${roomNode}` }).waitFor();
  await ada.locator("#tree .node", { hasText: new RegExp(`${roomNode}missing`) }).waitFor();
  assert.doesNotMatch(await placement(ada), new RegExp(roomNode));
  await photograph("one-missing", { desktop: ada, phone: grace });

  await kill(other);
  const missing = `${[roomNode, other].sort().join(" and ")} are missing`;
  await ada.locator("#outage", { hasText: missing }).waitFor();
  await say(ada, "Anybody?");
  await ada.locator(".post.failed", { hasText: missing }).waitFor();
  await grace.reload();
  await grace.locator("#outage", { hasText: missing }).waitFor();
  await photograph("no-majority", { desktop: ada, phone: grace });

  for (const name of [roomNode, other]) startNode(name, nodes.get(name).port);
  await sees(grace, "Was that the one");
  await ada.locator("#tree .node", { hasText: "3 of 3 copies" }).waitFor();
  await say(grace, "All three are back.");
  await sees(ada, "All three are back.");
  await ada.locator("#outage:empty").waitFor({ state: "attached" });
  await photograph("back", { desktop: ada, phone: grace });
  assert.ok(await isSame(ada), "the page was not reloaded");
});

// The page of docs/web/front-end.md on another site than its API, in Chromium: `node page.mjs PROGRAM FOLDER`.
// With SCREENSHOTS=folder in the environment it leaves a picture there.

import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { readFileSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import http from "node:http";
import net from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { WAIT_TIMEOUT, launch } from "../../../../../../tests/chat/e2e/chromium.mjs";

const [path, folder] = process.argv.slice(2);
const here = fileURLToPath(new URL(".", import.meta.url));
const root = join(here, "../../../../../..");
const guide = readFileSync(join(root, "docs/web/front-end.md"), "utf8");
const blocks = (language) => [...guide.matchAll(new RegExp("```" + language + "\n(.*?)```", "gs"))].map((found) => found[1]);
const PASSWORD = "correct-horse-battery";
const IMPORTS = {
  "openapi-fetch": "/node_modules/openapi-fetch/dist/index.mjs",
  "throng-client": "/node_modules/throng-client/src/index.js",
};

const programs = [];
const printing = new EventEmitter();
let output = "";

async function printed(pattern) {
  const signal = AbortSignal.timeout(WAIT_TIMEOUT);
  while (!pattern.test(output)) await once(printing, "text", { signal });
  const found = output.match(pattern);
  output = output.replace(pattern, "");
  return found[1];
}

/** Returns its port when it is ready. */
async function startNode(name, origin) {
  const env = { PORT: "0", XDG_RUNTIME_DIR: folder, TMPDIR: folder, DINER__NODE: name, DINER__WEB__ORIGINS: origin };
  const program = spawn(path, { cwd: folder, env, stdio: ["ignore", "pipe", "inherit"] });
  programs.push(program);
  program.stdout.on("data", (text) => printing.emit("text", (output += text)));
  const port = Number(await printed(/Page: +http:\/\/127\.0\.0\.1:(\d+)\n/));
  const deadline = Date.now() + WAIT_TIMEOUT;
  while (!(await fetch(`http://127.0.0.1:${port}/health/ready`)).ok) {
    assert.ok(Date.now() < deadline, `${name} does not become ready`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  return port;
}

async function listen(server) {
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return server.address().port;
}

async function signUp(server, email) {
  const post = (path, fields) => fetch(server + path, { method: "POST", body: new URLSearchParams(fields), redirect: "manual" });
  await post("/sign-up", { email });
  await post("/password", { token: await printed(/password\?token=(\S+)\n/), password: PASSWORD });
}

function compile(server) {
  const run = (program, ...words) => spawnSync(join(here, "node_modules/.bin", program), words, { cwd: folder, encoding: "utf8" });
  const succeeds = ({ status, stdout, stderr }) => assert.equal(status, 0, stdout + stderr);
  const strict = "--strict --skipLibCheck --target es2022 --module nodenext".split(" ");
  symlinkSync(join(here, "node_modules"), join(folder, "node_modules"));
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  writeFileSync(join(folder, "openapi.json"), execFileSync(path, ["openapi"], { cwd: folder, env: {} }));
  succeeds(run("openapi-typescript", "openapi.json", "--output", "api.d.ts"));

  const [main, hook] = blocks("ts");
  writeFileSync(join(folder, "main.ts"), main.replace("http://127.0.0.1:4000", server));
  writeFileSync(join(folder, "use-notes.ts"), hook);
  // The types must not be `any`: each of these lines needs its error.
  const mistakes = [
    'watches.watch("/api/note", {}, () => {});',
    'watches.watch("/api/notes/{id}", {}, () => {});',
    'watches.watch("/api/notes", { query: { limit: "20" } }, () => {});',
    'watches.watch("/api/notes", {}, ({ value }) => value?.items[0].titel);',
    'watches.watch("/api/notes", {}, ({ value }) => value.items);',
    'watches.feed("/api/notes", {}, ({ value }) => value?.[0].titel);',
  ];
  const expected = mistakes.map((line) => `// @ts-expect-error\n${line}\n`).join("");
  writeFileSync(join(folder, "mistakes.ts"), `import { watches } from "./main.js";\n${expected}`);
  succeeds(run("tsc", ...strict, "main.ts", "use-notes.ts", "mistakes.ts"));

  const client = join(root, "clients/js");
  const declarations = "--noEmit false --declaration --emitDeclarationOnly --outDir types".split(" ");
  succeeds(run("tsc", "-p", join(client, "jsconfig.json"), ...declarations));
  for (const file of readdirSync(join(folder, "types"))) {
    const [current, recorded] = [folder, client].map((parent) => readFileSync(join(parent, "types", file), "utf8"));
    assert.ok(current === recorded, `clients/js/types/${file} is out of date: run \`npm run types\` there`);
  }
}

function serveFile(request, response) {
  if (request.url !== "/") {
    const isScript = /^[\w/-]+\.m?js$/.test(request.url);
    response.writeHead(isScript ? 200 : 404, { "content-type": "text/javascript" });
    return response.end(isScript ? readFileSync(join(folder, request.url)) : "");
  }
  const importMap = `<script type="importmap">${JSON.stringify({ imports: IMPORTS })}</script>`;
  response.writeHead(200, { "content-type": "text/html" });
  response.end(`<!doctype html>${importMap}<script type="module" src="/main.js"></script>${blocks("html")[0]}`);
}

const browser = await launch();
try {
  // `localhost` and `127.0.0.1` are two sites.
  const site = `http://localhost:${await listen(http.createServer(serveFile))}`;
  const first = await startNode("diner-1", site);
  let target = await startNode("diner-2", site);
  const balancer = net.createServer((client) => {
    const node = net.connect(target, "127.0.0.1");
    client.pipe(node).pipe(client);
    for (const socket of [client, node]) socket.on("error", () => [client, node].forEach((end) => end.destroy()));
  });
  compile(`http://127.0.0.1:${await listen(balancer)}`);

  const errors = [];
  const says = (page, text) => page.locator("#status", { hasText: text }).waitFor();
  const add = async (page, title) => {
    await page.getByLabel("Title").fill(title);
    await page.getByRole("button", { name: "Add" }).click();
  };
  const open = async (email) => {
    await signUp(`http://127.0.0.1:${first}`, email);
    const page = await browser.newPage();
    page.setDefaultTimeout(WAIT_TIMEOUT);
    page.on("pageerror", (error) => errors.push(error.message));
    await page.goto(site);
    await add(page, "Too early");
    await says(page, "log in first");
    await page.getByLabel("Email").fill(email);
    await page.getByLabel("Password").fill(PASSWORD);
    await page.keyboard.press("Enter");
    await says(page, `Hello, ${email}`);
    return page;
  };
  const [ada, bob] = [await open("ada@example.com"), await open("bob@example.com")];
  const lists = async (page, titles) => {
    await page.locator('#notes[aria-busy="false"] li', { hasText: titles[0] }).waitFor();
    assert.deepEqual(await page.locator("li").allInnerTexts(), titles);
  };

  await add(bob, "x".repeat(201));
  await says(bob, "Use at most 200 characters.");
  await add(bob, "<b>Tea</b>");
  await lists(ada, ["<b>Tea</b>"]);

  // The socket gets the cookie too: without it, this route would answer 401.
  await ada.evaluate(async () => {
    const { watches } = await import("/main.js");
    watches.watch("/api/session", {}, ({ problem }) => (document.title = problem?.code ?? ""));
  });
  await ada.waitForFunction(() => document.title === "not_watchable");

  programs[1].kill("SIGKILL");
  await ada.locator('#notes[aria-busy="true"]').waitFor();
  target = first;
  // The node notices the loss of the other before it takes over Bob's account.
  const deadline = Date.now() + WAIT_TIMEOUT;
  do {
    assert.ok(Date.now() < deadline, "the remaining node saves nothing");
    await bob.evaluate(() => document.querySelector("#status").replaceChildren());
    await add(bob, "Coffee");
    await says(bob, /./);
  } while ((await bob.locator("#status").innerText()) !== "Saved.");
  await ada.locator('#notes[aria-busy="false"] li', { hasText: "Coffee" }).first().waitFor();
  const stored = await (await fetch(`http://127.0.0.1:${first}/api/notes`)).json();
  const titles = stored.items.map((note) => note.title);
  await ada.waitForFunction((count) => document.querySelectorAll("li").length === count, titles.length);
  assert.deepEqual(await ada.locator("li").allInnerTexts(), titles);
  assert.equal(titles.at(-1), "<b>Tea</b>");
  if (process.env.SCREENSHOTS) await ada.screenshot({ path: join(process.env.SCREENSHOTS, "front-end.png") });
  assert.deepEqual(errors, []);
} finally {
  await browser.close();
  for (const program of programs) program.kill("SIGKILL");
}

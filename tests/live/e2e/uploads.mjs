// Uploads: progress, limits, cancelling, and their temporary files.

import assert from "node:assert/strict";
import { test } from "node:test";

import { becomes, open, press, read, reconnect, shows } from "./pages.mjs";

const file = (name, text) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) });
const choose = (page, ...files) => page.setInputFiles("input[type=file]", files);
const temporaryFiles = async () => (await read("/temporary-files")).length;

test("lv15 files arrive whole, with progress, and not under the client's names", async (t) => {
  const page = await open(t, "/files");
  const long = Array.from({ length: 30_000 }, (_, number) => number).join(" ");
  await choose(page, file("long.txt", long), file("../short.txt", "short"));
  await shows(page, ".progress", "100", "100");
  assert.match(page.received.join(), /"\d":"[3-8]\d"/, "a diff has the progress after a chunk");
  assert.equal(await temporaryFiles(), 2);
  assert.doesNotMatch((await read("/temporary-files")).join(), /long|short/);
  await press(page, "Save");
  await shows(page, ".saved", `long.txt: ${long}`, "short.txt: short");
  await becomes(temporaryFiles, 0);
});

test("lv15 files beyond the limits get errors, and the next file works", async (t) => {
  const page = await open(t, "/files");
  await choose(page, file("large.txt", "x".repeat(1_000_001)));
  await shows(page, ".error", "the file is too large; the limit is 1 MB");
  await choose(page, file("program.exe", "x"));
  await shows(page, ".error", "this type of file is not accepted");
  await choose(page, file("a.txt", "a"), file("b.txt", "b"), file("c.txt", "c"));
  await shows(page, ".error", "too many files; the limit is 2");
  await page.locator("li:has(.error) button").click();
  await shows(page, ".progress", "100", "100");
  await press(page, "Save");
  await shows(page, ".saved", "a.txt: a", "b.txt: b");
  assert.equal(page.sockets, 1);
});

test("lv15 a transfer that is cancelled leaves no file, and the form works", async (t) => {
  const page = await open(t, "/files");
  const cancelled = page.evaluate(async () => {
    await new Promise((resolve) => {
      const check = () => Number(document.querySelector(".progress")?.textContent) > 0 && resolve();
      new MutationObserver(check).observe(document, { subtree: true, childList: true, characterData: true });
    });
    document.querySelector("li button").click();
  });
  await choose(page, file("long.txt", "x".repeat(1_000_000)));
  await cancelled;
  await shows(page, ".progress");
  await becomes(temporaryFiles, 0);
  await choose(page, file("next.txt", "next"));
  await press(page, "Save");
  await shows(page, ".saved", "next.txt: next");
});

// https://github.com/phoenixframework/phoenix_live_view/issues/3115
test("lv15 a cancelled file does not return with the next one, and can be chosen again", async (t) => {
  const page = await open(t, "/files");
  for (const name of ["a.txt", "b.txt", "b.txt"]) {
    await choose(page, file(name, "text"));
    await shows(page, ".name, .progress", name, "100");
    await press(page, "Cancel");
    await shows(page, ".name");
  }
});

test("lv15 files are removed when the view ends, and are sent again to the next view", async (t) => {
  const page = await open(t, "/files");
  await choose(page, file("a.txt", "a"));
  await shows(page, ".progress", "100");
  await reconnect(page, () => becomes(temporaryFiles, 0));
  await shows(page, ".name, .progress", "a.txt", "100");
  await reconnect(page, () => choose(page, file("offline.txt", "b")));
  await press(page, "Save");
  await shows(page, ".saved", "a.txt: a", "offline.txt: b");
});

test("lv15 a form that is submitted in the moment of a rejoin waits for its file", async (t) => {
  const page = await open(t, "/files");
  await choose(page, file("a.txt", "a"));
  await shows(page, ".progress", "100");
  await page.locator("form").evaluate((form) => {
    addEventListener("phx:page-loading-stop", () => queueMicrotask(() => form.requestSubmit()));
  });
  await reconnect(page);
  await shows(page, ".saved", "a.txt: a");
});

test("lv15 a reconnect repeats an unfinished transfer, and no taken or cancelled file", async (t) => {
  const page = await open(t, "/files");
  await choose(page, file("cancelled.txt", "a"));
  await press(page, "Cancel");
  await shows(page, ".name");
  await page.evaluate(() => {
    const start = FileReader.prototype.readAsArrayBuffer;
    FileReader.prototype.readAsArrayBuffer = function (blob) {
      if (blob.size === 1 || window.readsAll) start.call(this, blob);
    };
  });
  await choose(page, file("taken.txt", "b"), file("slow.txt", "slow"));
  await shows(page, ".progress", "100", "0");
  // This submit waits, and locks the form.
  await press(page, "Save");
  await press(page, "Take");
  await shows(page, ".saved", "taken.txt: b");
  await reconnect(page, () => page.evaluate(() => (window.readsAll = true)));
  await shows(page, ".name, .progress", "slow.txt", "100");
  await press(page, "Save");
  await shows(page, ".saved", "slow.txt: slow");
  await reconnect(page);
  await choose(page, file("next.txt", "c"));
  await shows(page, ".name, .progress", "next.txt", "100");
});

test("lv15 a file outlasts a second disconnect before the next view has heard of it", async (t) => {
  const page = await open(t, "/files");
  await choose(page, file("a.txt", "a"));
  await shows(page, ".progress", "100");
  await page.evaluate(() => {
    const { socket } = liveSocket;
    const send = socket.push.bind(socket);
    socket.push = (message) => (message.payload.uploads?.texts ? (socket.push = send) : send(message));
  });
  await reconnect(page);
  await shows(page, ".name");
  await reconnect(page);
  await press(page, "Save");
  await shows(page, ".saved", "a.txt: a");
});

test("lv15 after a crash of the view, its file is listed with an error", async (t) => {
  const page = await open(t, "/files");
  await choose(page, file("binary.txt", [255]));
  await press(page, "Save");
  await shows(page, ".name, .error", "binary.txt", "the upload was interrupted; choose the file again");
  await choose(page, file("a.txt", "a"));
  await shows(page, ".name, .progress", "a.txt", "100");
  await press(page, "Save");
  await shows(page, ".saved", "a.txt: a");
});

test("lv15 a file that the browser cannot read gets an error, and unlocks its form", async (t) => {
  const page = await open(t, "/files?impatient");
  await page.evaluate(() => void (FileReader.prototype.readAsArrayBuffer = () => {}));
  await choose(page, file("a.txt", "a"));
  await page.getByRole("button", { name: "Save" }).click();
  await shows(page, ".error", "the upload was interrupted; choose the file again");
  await page.locator("li:has(.error) button").click();
  await shows(page, ".error");
});

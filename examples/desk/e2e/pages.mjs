// The pages in Chromium: `SERVER=target/debug/desk node pages.mjs`.

import assert from "node:assert/strict";
import { test } from "node:test";

import {
  connected, errors, finish, follow, kill, lookAt, press, printed, row, sees, signUp, start, until, url, visit,
} from "./site.mjs";

const MARKUP = `<b>Bell</b> "rings" & rattles`;
const HEADER = "Subject;Customer;Opened;Status;Assignee;Description\r\n";
const file = (name, text) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) });

async function open(page, link, heading = link) {
  await follow(page, link);
  await page.getByRole("heading", { name: heading, level: 1 }).waitFor();
  await connected(page);
}

test("the pages of the help desk, by keyboard", async (t) => {
  t.after(finish);
  await start();
  const owner = await visit();
  await lookAt(owner, "welcome");
  await press(owner, "Look around");
  await connected(owner);
  const agent = await signUp("cy@example.com", "Your organisations");

  await t.test("the inbox has pages, filters and a search, in its URL", async () => {
    await lookAt(owner, "inbox");
    await follow(owner, "Next");
    await sees(owner, "Page 2");
    await owner.getByLabel("Search").pressSequentially("cargo bik", { delay: 250 });
    await owner.waitForURL(/search=cargo\+bik/);
    await sees(owner, "Page 1");
    assert.equal(await row(owner, "").count(), 5);
    await follow(owner, "Open");
    await sees(owner, "There are no tickets here.");
    await owner.getByLabel("Search").fill("");
    await owner.getByLabel("Order").selectOption("By assignee");
    await owner.waitForURL(/order=Assignee.*status=Open/);
    assert.match(await row(owner, "").last().innerText(), /Unassigned/);
  });

  await t.test("a stranger sees nothing until an invitation", async () => {
    assert.equal((await agent.goto(`${url}/o/sample/tickets/1`)).status(), 404);
    await lookAt(agent, "refusal");
    await open(owner, "Members");
    await owner.getByLabel("Name", { exact: true }).fill("Cy");
    await owner.getByLabel("Email address").fill("cy@example.com");
    await owner.getByLabel("Role").selectOption("Agent");
    await press(owner, "Invite");
    await row(owner, "cy@example.com").waitFor();
    await lookAt(owner, "members");
    await agent.goto(url);
    await lookAt(agent, "home");
    await open(agent, "Example Cycles", "Inbox");
  });

  await t.test("a new ticket appears in a colleague's inbox, and stays text", async () => {
    await open(owner, "Inbox");
    await open(agent, "New ticket");
    await agent.getByLabel("email address").fill("club@example.org");
    await agent.getByLabel("Subject").fill(MARKUP);
    await agent.getByLabel("Description").fill("It does so on cobblestones.\nCan it be tightened?");
    await lookAt(agent, "new-ticket");
    await press(agent, "Open the ticket");
    await open(owner, MARKUP);
  });

  await t.test("a half-written answer survives a kill, and arrives with its file", async () => {
    await agent.getByLabel("Assignee").selectOption("Cy");
    await until("the assignment", async () => (await owner.getByLabel("Assignee").inputValue()) === "cy@example.com");
    await agent.getByLabel("Your answer").fill("Yes, with the small screw underneath.");
    await kill();
    await agent.locator("#connection-status").waitFor();
    await start();
    await connected(agent);
    await agent.getByLabel("Attachments").setInputFiles(file("Anleitung für Klingeln.txt", "Turn it"));
    await press(agent, "Send");
    await sees(owner, "the small screw");
    const link = await owner.getByRole("link", { name: "für Klingeln" }).getAttribute("href");
    assert.equal(await (await owner.request.get(url + link)).text(), "Turn it");
    await until("the mail", () => printed.includes("Mail to club@example.org: Re:"));
    await lookAt(owner, "ticket");
  });

  await t.test("an import names a doubtful line, and succeeds with the order of dates", async () => {
    const csv = file("old.csv", HEADER + "Old;c@example.org;03/04/2020;Closed;;\r\n".repeat(3));
    await open(owner, "Import");
    await owner.getByLabel("CSV file").setInputFiles(csv);
    await press(owner, "Import");
    await sees(owner, "Line 2: the date has two meanings");
    await lookAt(owner, "import");
    await owner.getByLabel("Order of dates").selectOption("DayFirst");
    await owner.getByLabel("CSV file").setInputFiles(csv);
    await press(owner, "Import");
    await sees(owner, "New tickets: 3");
  });

  await t.test("an erasure closes the pages of all members", async () => {
    await open(owner, "Members");
    await follow(owner, "Erase this organisation");
    await owner.getByLabel("type its name").fill("Example Cycles");
    await lookAt(owner, "erasure");
    await press(owner, "Erase");
    await sees(agent, "Ask an owner to invite you");
    await sees(agent, "being erased");
    await sees(owner, "being erased");
  });

  assert.deepEqual(errors, []);
});

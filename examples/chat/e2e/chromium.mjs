// Headless Chromium, for tests of pages.

import { chromium } from "playwright-core";

/** Ends a wait in a test that is stuck, in milliseconds. Beside other steps of a test run, a click can take half a minute. */
export const WAIT_TIMEOUT = 180_000;

const FLAGS = [
  "--headless",
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

/** Starts a browser that makes no requests of its own. */
export function launch(...flags) {
  const executablePath = process.env.CHROMIUM ?? "/usr/bin/chromium";
  return chromium.launch({ executablePath, args: [...FLAGS, ...flags], headless: false, timeout: WAIT_TIMEOUT });
}

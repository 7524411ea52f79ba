// What the scripts share. test/e2e/web_browser_test.go starts the daemons and sets the variables.
import assert from "node:assert/strict";
import axe from "axe-core";
import { chromium } from "playwright-core";

const { WEB_URL, CHROMIUM, TOKEN, SCREENSHOTS } = process.env;
const desktop = { width: 1280, height: 800 };

export const browser = await chromium.launch({ executablePath: CHROMIUM, args: ["--disable-gpu", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*"] });
export const page = await browser.newPage({ baseURL: WEB_URL, viewport: desktop });
page.setDefaultTimeout(120_000);

export const faults = [];
page.on("pageerror", (error) => faults.push(error.message));
page.on("console", (message) => /Content Security Policy/.test(message.text()) && faults.push(message.text()));
page.on("request", (request) => request.url().startsWith(WEB_URL) || faults.push(request.url()));

export const see = (text, selector = "main") => page.locator(selector).filter({ hasText: text }).first().waitFor();

// Uses only the keyboard.
export const press = (name, role = "button") => page.getByRole(role, { name, exact: true }).press("Enter");

export async function signIn(path) {
  await page.goto(path);
  await page.getByLabel("Token").fill(TOKEN);
  await press("Sign in");
  await see("Sign out", "header");
}

// Checks accessibility and layout in light on a desktop, and in dark on a phone.
export async function inspect(name) {
  await page.evaluate(axe.source);
  for (const [colorScheme, size] of [["dark", { width: 375, height: 740 }], ["light", desktop]]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize(size);
    const runOnly = colorScheme === "dark" ? ["color-contrast"] : ["wcag2a", "wcag2aa"];
    const found = await page.evaluate(async (runOnly) => {
      const { violations } = await window.axe.run({ exclude: ["tr:nth-child(n+8)", ".cells a:nth-child(n+30)", "pre"] }, { runOnly, preload: false, resultTypes: ["violations"] });
      const wide = document.documentElement.scrollWidth > innerWidth;
      return [...violations.map((v) => `${v.id}: ${v.nodes[0].html}`), wide && "too wide", document.getElementById("injected") && "text became markup"];
    }, runOnly);
    faults.push(...found.filter(Boolean).map((fault) => `${name}, ${colorScheme}: ${fault}`));
    if (SCREENSHOTS) await page.screenshot({ path: `${SCREENSHOTS}/${name}-${colorScheme}.png`, fullPage: true, caret: "initial" });
  }
}

export async function finish() {
  await browser.close();
  assert.deepEqual(faults, []);
}

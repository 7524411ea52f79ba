import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { faults, finish, inspect, page, press, see, signIn } from "./browser.js";

const { MARKUP, WORK } = process.env;

await page.goto("/");
await inspect("login");
await signIn("/jobs?q=sweep"); // a shared address outlasts the sign-in
await see("Jobs 1", "h1");

for (const [name, path, ...texts] of [
  ["overview", "/overview?period=5m", "leader", "follower", "4 unavailable", "Allocated CPUs", "insecure = true"],
  ["jobs", "/jobs", "train", "1–50 of"],
  ["pending", "/jobs/2", MARKUP, "Resources", /Expected start.*on n1/],
  ["array", "/jobs/3", "3_[1-9]", "Not until it is released"],
  ["nodes", "/nodes?by=rack", "r7", "power supply replacement"],
  ["gpus", "/nodes?in=gpu&shade=gpus", "32 in gpu", "8 / 8"],
  ["node", "/nodes/n1", /memory\s+healthy/, "train"],
  ["plugins", "/plugins", "predict@", "budget"],
  ["usage", "/usage", "physics", "of 200,000 cpu hours"],
  ["running", "/jobs/1", "prepare", "of 200 MiB", MARKUP, "only the end is shown", "sbatch --ntasks=2", /Memory mean.*peak/],
]) {
  await page.goto(path);
  for (const text of texts) await see(text);
  await inspect(name);
}
writeFileSync(`${WORK}/go`, "");
await see(/200000\n.*\nmore/, "#output");
const whole = await page.request.get("/jobs/1/output");
assert.match(whole.headers()["content-type"], /^text\/plain/);
assert.match(await whole.text(), /^1\n2\n/m);

await import("./cluster.js");

// An update keeps the focus and the typed text.
await page.keyboard.type("gj");
await page.waitForURL("/jobs");
await page.keyboard.type("/injected\n");
await page.waitForURL("/jobs?q=injected");
await page.keyboard.type("/typed");
await page.request.post("/jobs/2/hold");
await see("held by");
assert.match(await page.locator(":focus").inputValue(), /typed/);

await press("2", "link");
for (const [buttons, result] of [[["Release"], "was released"], [["Hold"], "is held"], [["Cancel…", "Cancel job"], "cancelled by admin"]]) {
  for (const button of buttons) await press(button);
  await see(result);
}
await page.goto("/jobs?state=finished");
await see(MARKUP);

await page.goto("/nodes/n1");
await press("Drain…");
await inspect("drain");
await page.getByLabel("Reason").fill(MARKUP);
await press("Drain node");
await see(`Drained by admin: ${MARKUP}`);
await page.goto("/jobs/1");
await press("Requeue…");
await press("Requeue job");
await see("Why it waits");
await page.request.post("/jobs/1/cancel");
await page.goto("/nodes?state=unavailable");
await see(MARKUP);
await press("n1", "link");
await press("Resume");
await see("idle", ".badge");

await import("./jobs.js");

await page.goto("/plugins");
await press("Roll back priority");
const form = await page.locator(":popover-open").evaluate((element) => Object.fromEntries(new FormData(element)));
await press("Roll back plugin");
await see("was rolled back");
await see(/backfill[^]*active/, "tr");
assert.equal((await page.request.post("/plugins/rollback", { form })).status(), 409);

const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
const light = await background();
await press("Switch between light and dark");
await page.reload();
assert.notEqual(await background(), light);

// The content security policy stops an inline script.
assert.deepEqual(faults, []);
page.removeAllListeners("console");
assert.equal(await page.evaluate(() => {
  document.body.append(Object.assign(document.createElement("script"), { text: "window.ran = true" }));
  return window.ran;
}), undefined);

await page.context().setOffline(true);
await see("This page keeps trying", "#offline");
await page.context().clearCookies();
await page.context().setOffline(false);
await see("Sign in", "h1");
await finish();

// Checks the pages that show the cluster's future. busy.js imports it; test/e2e/web_cluster_pages_test.go makes the data.
import assert from "node:assert/strict";
import { inspect, page, press, see } from "./browser.js";

const { MARKUP } = process.env;

for (const [name, path, ...texts] of [
  ["timeline", "/timeline", "firmware", "course", "c001–c010", MARKUP, "ends in", "starts in"],
  ["partitions", "/partitions", /spare\s*down/, "4 unavailable of 192"],
  ["partition", "/partitions/gpu", "Maintenance in", "ReqNodeNotAvail", "all users"],
  ["reservations", "/reservations", "repeats: daily", "accounts biology; not users user4", "ended"],
  ["reservation", "/reservations/course", "licenses matlab:5", "Next occurrences", "DAILY"],
  ["limits", "/limits", /user daemon in QOS capped[^]*?running jobs\s*100%\s*1\s*1\s*none/, "1 TiB"],
  ["licenses", "/limits?kind=licenses", "course 5, upcoming"],
  ["definitions", "/limits?kind=definitions", MARKUP, "1 running, 50 submitted", "time limit 2d"],
  ["runs", "/automations", "retrying"],
  ["actions", "/automations/actions?q=budget", "science"],
]) {
  await page.goto(path);
  for (const text of texts) await see(text);
  await inspect(name);
}
for (const [path, ...texts] of [
  ["/", "Maintenance now"],
  ["/overview", /Maintenance now.*\s+cabling reserves c\[185-192\]/, /Maintenance in.*\s+firmware/],
  ["/nodes/c130", "course"],
  ["/nodes?reservation=cabling", "8 of reservation", "cabling now"],
  ["/limits?kind=budgets", /account science[^]*?200,000/, /QOS capped[^]*?10,000/],
]) {
  await page.goto(path);
  for (const text of texts) await see(text);
}

await page.keyboard.type("gt");
await press("c001–c010", "link");
await see("10 nodes", "h1");
await press("c002", "link");
await see("c002 node", "h1");

await page.goto("/nodes?sort=name");
await press("Node", "link");
await see("n1", "tbody tr:first-child");
await page.goto("/usage?sort=-gpus");
await see("vision", "tbody tr:first-child");

await page.keyboard.type("ga");
await press(/^Retrying/i, "link");
await press("Skip all…");
await press("Skip runs");
await see("skipped by admin");
await page.getByRole("button", { name: /^Replay run \w+$/ }).first().press("Enter");
await see("Replayed");
await see("retrying", "td .badge");

// Typing in a text area is no shortcut.
await page.evaluate(() => document.body.appendChild(document.createElement("textarea")).focus());
await page.keyboard.type("gn");
assert.equal(await page.locator("textarea").inputValue(), "gn");
assert.match(page.url(), /automations$/);
await page.locator("textarea").blur();

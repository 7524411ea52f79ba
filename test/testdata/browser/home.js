// Checks the last lines of failed jobs. test/e2e/web_user_test.go submits them.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { finish, inspect, page, see, signIn } from "./browser.js";

const { MARKUP, WORK } = process.env;
const tailOf = (id, stream = "stdout") => `[aria-label^="Last lines of ${stream} of job ${id}"]`;

await signIn("/");
await see("50000", tailOf(1));
const lines = (await page.locator(tailOf(1)).textContent()).split("\n");
assert.deepEqual([lines.length, lines.at(-1)], [8, "50000"]);
await see(MARKUP, tailOf(1, "stderr"));
assert.equal(await page.locator(tailOf(1, "stderr")).textContent(), MARKUP);
await see("diverged", tailOf("3_"));
await inspect("home");

// A new failure moves the others down, and each keeps its own output.
writeFileSync(`${WORK}/go`, "");
await see("too late", `article:first-of-type ${tailOf(2)}`);
await see("50000", tailOf(1));
await see("diverged", tailOf("3_"));

// An update does not read the output again.
await page.goto("/jobs/1");
await see(MARKUP, ".banner.bad + .tails");
await see(MARKUP, "#output");
const reads = [];
page.on("request", (request) => request.url().includes("/output") && reads.push(request.url()));
await page.waitForResponse("/jobs/1");
await page.waitForResponse("/jobs/1");
assert.deepEqual(reads, []);
await finish();

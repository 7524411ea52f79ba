// Submits an array that fails, and runs it again. busy.js imports it when the node n1 is idle.
import assert from "node:assert/strict";
import { inspect, page, press, see } from "./browser.js";

const { MARKUP, WORK, OWNER_TOKEN } = process.env;
await page.setExtraHTTPHeaders({ Authorization: `Bearer ${OWNER_TOKEN}` });

const script = `#!/bin/sh\n#SBATCH -p debug -J again -a 1-3\n# </textarea></pre>${MARKUP}\ntest $SLURM_ARRAY_TASK_ID != 2\n`;
await page.goto("/jobs");
await press("Submit a job", "link");
await page.getByLabel("Script").fill(script);
await page.getByLabel("Options").fill(`--comment='${MARKUP}' --mem=much`);
await page.getByLabel("Working directory").fill(WORK);
await page.keyboard.press("Enter");
await see("--mem", "#problem");
assert.equal(await page.getByLabel("Script").inputValue(), script);
await page.getByLabel("Options").fill(`--comment='${MARKUP}' -t 5`);
await press("Check the start");
await see(/Expected start[^]*on n1/);
await inspect("submit");
await page.getByRole("button", { name: "Submit job" }).dblclick();
await see(/completed\s*2\s*failed\s*1/i, ".counts");
await see(MARKUP, "#script");
const array = new URL(page.url()).pathname;

await page.evaluate(() => document.querySelector("#requeue-failed").showPopover());
await see("This requeues 1 element (2)", ":popover-open");
await inspect("failed-array");
await press("Run again");
await see("were requeued");
await page.goto(`${array}_2`);
await see(/Attempts[^]*1\s*failed exit code 1[^]*2\s*failed exit code 1/);
await inspect("failed-job");
await press("Edit and resubmit", "link");
assert.equal(await page.getByLabel("Script").inputValue(), script);
assert.match(await page.getByLabel("Options").inputValue(), /--time=5 --array=2$/);

// The focus stays on its job when the rows move: the requeued element ends last, and sorts by that.
await page.goto(`${array}?sort=ended`);
await press("Ended", "link");
await see("Ended", "[aria-sort=descending]");
const id = array.split("/").pop();
await see(`${id}_2`, "tbody tr:first-child");
await page.getByRole("link", { name: `${id}_2` }).focus();
await page.request.post(`${array}_1/requeue`, { form: { finished: "true" }, headers: { Authorization: `Bearer ${OWNER_TOKEN}` } });
await see(`${id}_1`, "tbody tr:first-child");
assert.equal(await page.locator(":focus").textContent(), `${id}_2`);

await page.setExtraHTTPHeaders({});

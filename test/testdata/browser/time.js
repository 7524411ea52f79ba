// Prints the milliseconds from the request for a page until it is drawn.
import assert from "node:assert/strict";
import { finish, page } from "./browser.js";

await page.goto("/login");
await page.setExtraHTTPHeaders({ Authorization: `Bearer ${process.env.TOKEN}` });
assert.equal((await page.goto(process.env.PAGE)).status(), 200);
console.log(await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => setTimeout(() => done(performance.now()))))));
await finish();

// Inspects the overview of a cluster without a quorum. It is a saved copy, because the console shows it for only 20 s.
import { finish, inspect, page, see } from "./browser.js";

await page.route("/", (route) => route.fulfill({ path: process.env.PAGE }));
await page.goto("/");
await see("There is no quorum");
await inspect("no-quorum");
await finish();

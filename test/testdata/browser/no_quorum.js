import { finish, inspect, page, see, signIn } from "./browser.js";

await signIn("/");
for (const text of ["The cluster has no leader", "There is no quorum", "unreachable", "4 unavailable", "Allocated CPUs"]) await see(text);
await inspect("no-quorum");
for (const [path, text] of [
  ["/jobs", "lattice-"], ["/jobs/3", "sweep"], ["/nodes", "power supply"], ["/usage", "physics"],
  ["/nodes/n1", /Verdicts appear|memory\s+healthy/], // the latter if the survivor was the leader
  ["/plugins", "not available without a leader"],
]) {
  await page.goto(path);
  await see(text);
}
await finish();

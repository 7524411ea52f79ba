// Every page works without scripts. This one adds local times, updates, live output and keyboard shortcuts.
import { followOutput, showTails } from "./output.js";
import { keepUpdated, localizeTimes } from "./update.js";

localizeTimes(document);

// Keeps the address fit to share.
const address = new URL(location.href);
for (const [name, value] of [...address.searchParams]) {
  if (value === "" || name === "done" || name === "token") address.searchParams.delete(name);
}
history.replaceState(null, "", address);

const updates = document.getElementById("updates");
if (updates) keepUpdated(updates);

const output = document.getElementById("output");
const outputState = document.getElementById("output-state");
if (output && outputState) followOutput(output, outputState);
showTails();

/** @type {Record<string, string>} */
const shortcuts = {
  gm: "/", go: "/overview", gj: "/jobs", gt: "/timeline", gn: "/nodes", gq: "/partitions", gr: "/reservations", gl: "/limits",
  gu: "/usage", gp: "/plugins", ga: "/automations",
};
let lastKey = "";
addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || document.activeElement?.matches("input, select, textarea")) return;
  const search = document.querySelector("input[type=search]");
  if (event.key === "/" && search instanceof HTMLInputElement) {
    event.preventDefault();
    search.focus();
  } else if (shortcuts[lastKey + event.key]) {
    location.assign(document.documentElement.dataset.root + shortcuts[lastKey + event.key]);
  }
  lastKey = event.key;
});

// Shows the end of a job's output as it arrives.
import { errorOf, sleep } from "./update.js";

const kept = 200_000; // characters
const tailLines = 8;
const escapes = new RegExp(`${String.fromCharCode(27)}\\[[0-9;?]*[A-Za-z]`, "g");

/** @type {() => string | undefined} */
const attempt = () => document.getElementById("attempt")?.dataset.number;

/**
 * Drops colours, and shows the last state of a progress bar.
 * @param {string} text
 * @returns {string}
 */
function plain(text) {
  return text.replace(escapes, "").split("\n").map((line) => line.slice(line.trimEnd().lastIndexOf("\r") + 1)).join("\n");
}

/**
 * Reads until the output ends, or until it is far behind.
 * @param {HTMLElement} box
 * @param {HTMLElement} state
 * @param {AbortSignal} signal
 * @returns {Promise<boolean>} whether to read again
 */
async function read(box, state, signal) {
  if (!box.textContent) state.textContent = "Waiting for output…";
  const response = await fetch(box.dataset.source ?? "", { signal });
  if (!response.ok || !response.body) {
    state.textContent = `Not available: ${await errorOf(response)}`;
    return response.status >= 429;
  }
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let text = "", received = 0; received < 10 * kept; await sleep(100)) {
    const { done, value = "" } = await reader.read();
    received += value.length;
    const part = received > kept || response.headers.has("Rowel-Truncated") ? "; only the end is shown" : "";
    state.textContent = done && received === 0 ? "The output is empty" : (done ? "Ended" : "Following") + part;
    if (done) return false;
    text = plain((text + value).slice(-kept));
    const atEnd = box.scrollHeight - box.scrollTop - box.clientHeight < 20;
    const shown = box.textContent ?? "";
    if (text.startsWith(shown)) box.append(text.slice(shown.length)); // keeps a selection
    else box.textContent = text;
    if (atEnd) box.scrollTop = box.scrollHeight;
  }
  return true;
}

/**
 * A hidden page closes its stream, because browsers open only six HTTP/1.1 connections to a server.
 * @param {HTMLElement} box
 * @param {HTMLElement} state
 */
export async function followOutput(box, state) {
  state.textContent = "The job has not started";
  for (let finished; ; await sleep(1000)) {
    const current = attempt();
    if (document.hidden || !current || current === finished) continue;
    const stream = new AbortController();
    document.addEventListener("visibilitychange", () => stream.abort(), { signal: stream.signal });
    try {
      if (!(await read(box, state, stream.signal))) finished = current;
    } catch {
      state.textContent = "Connection lost; reconnecting…";
    }
    stream.abort();
    await sleep(2000);
  }
}

/**
 * Shows the last lines of a finished job.
 * @param {HTMLElement} box
 * @returns {Promise<boolean>} whether to read again
 */
async function readTail(box) {
  try {
    const response = await fetch(box.dataset.tail ?? "", { signal: AbortSignal.timeout(20_000) });
    const text = response.ok ? plain(await response.text()).trimEnd() : `The output is not available: ${await errorOf(response)}`;
    box.textContent = text.split("\n").slice(-Number(box.dataset.lines ?? tailLines)).join("\n") || "The output is empty.";
    return response.status >= 429;
  } catch {
    box.textContent = "The output is not available: no answer. This page keeps trying.";
    return true;
  }
}

let tailReads = 0;

/** @param {HTMLElement} box */
async function showTail(box) {
  box.textContent = "Reading the output…";
  for (let again = true; again && box.isConnected; await sleep(30_000)) {
    while (tailReads >= 3) await sleep(100); // a node that hangs must not take all of the browser's connections
    tailReads++;
    again = await readTail(box);
    tailReads--;
  }
}

/** Fills the boxes of failed jobs, also those that an update adds. */
export function showTails() {
  const fill = () => document.querySelectorAll("pre").forEach((box) => box.matches("[data-tail]:empty") && showTail(box));
  new MutationObserver(fill).observe(document.body, { childList: true, subtree: true });
  fill();
}

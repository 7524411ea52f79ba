// Updates a page by requesting it again.

const interval = 3000;
const timeFormat = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium", hourCycle: "h23" });

/** @type {(milliseconds: number) => Promise<void>} */
export const sleep = (milliseconds) => new Promise((resolve) => setTimeout(resolve, milliseconds));

/** @type {(response: Response) => Promise<Document>} */
const parse = async (response) => new DOMParser().parseFromString(await response.text(), "text/html");

/** @type {(response: Response) => Promise<string>} */
export const errorOf = async (response) => (await parse(response)).getElementById("error")?.textContent ?? `status ${response.status}`;

/** @param {Document} page */
export function localizeTimes(page) {
  for (const time of page.querySelectorAll("time")) time.textContent = timeFormat.format(new Date(time.dateTime));
}

/**
 * Changes only what differs, which keeps the focus, the scroll positions and typed text.
 * @param {ChildNode} shown
 * @param {ChildNode} next
 */
function patch(shown, next) {
  if (shown.isEqualNode(next)) return;
  // The browser has filled this box, and keeps it for as long as it is about the same attempt.
  if (shown instanceof HTMLElement && next instanceof HTMLElement && shown.dataset.tail && shown.dataset.tail === next.dataset.tail) return;
  // A focused button must not turn into another action.
  if (!(shown instanceof Element && next instanceof Element) || shown.tagName !== next.tagName || shown.matches("button, [popover], [data-tail]")) {
    shown.replaceWith(next);
    return;
  }
  for (const name of shown.getAttributeNames()) if (!next.hasAttribute(name)) shown.removeAttribute(name);
  for (const { name, value } of next.attributes) if (shown.getAttribute(name) !== value) shown.setAttribute(name, value);
  if (shown.tagName === "TBODY") {
    patchRows(shown, next);
    return;
  }
  const [before, after] = [[...shown.childNodes], [...next.childNodes]];
  after.forEach((child, i) => (i < before.length ? patch(before[i], child) : shown.append(child)));
  before.slice(after.length).forEach((child) => child.remove());
}

/** @type {(row: Element) => string} */
const rowKey = (row) => row.querySelector("a")?.getAttribute("href") ?? row.firstElementChild?.textContent ?? "";

/**
 * Matches rows by their first link, so that the focus stays on its job or node. Moving the focused row would drop the
 * focus, so the others move around it.
 * @param {Element} shown
 * @param {Element} next
 */
function patchRows(shown, next) {
  /** @type {Map<string, Element[]>} */
  const known = new Map();
  for (const row of shown.children) known.set(rowKey(row), [...(known.get(rowKey(row)) ?? []), row]);
  const rows = [...next.children].map((row) => {
    const same = known.get(rowKey(row))?.shift();
    if (same) patch(same, row);
    return same ?? row;
  });
  for (const gone of known.values()) gone.forEach((row) => row.remove());
  if (rows.every((row, i) => shown.children[i] === row)) return;
  const at = rows.findIndex((row) => row.contains(document.activeElement));
  if (at < 0) {
    shown.replaceChildren(...rows);
    return;
  }
  rows[at].before(...rows.slice(0, at));
  rows[at].after(...rows.slice(at + 1));
}

/** @type {() => boolean} */
const inUse = () => document.querySelector(":popover-open") !== null || String(getSelection()) !== "" && !document.activeElement?.matches("input, textarea");

let version = "";

/** @returns {Promise<string>} the state to show */
async function update() {
  const response = await fetch(location.href, {
    headers: { "Rowel-Refresh": "true", "If-None-Match": version },
    signal: AbortSignal.timeout(30_000),
  });
  if ([401, 403, 404].includes(response.status) || (response.ok && document.getElementById("error"))) {
    location.reload();
  } else if (response.ok) {
    const next = await parse(response);
    const [shown, page] = [document.getElementById("page"), next.getElementById("page")];
    if (!shown || !page || inUse()) return "Paused";
    localizeTimes(next);
    patch(shown, page);
    version = response.headers.get("ETag") ?? "";
  } else if (response.status !== 304) {
    throw new Error(await errorOf(response));
  }
  const age = Number(response.headers.get("Rowel-Age"));
  return age < 5 ? "Live" : `${age} s old`;
}

/** @param {HTMLElement} button shows the state, and pauses the updates */
export async function keepUpdated(button) {
  const warning = /** @type {HTMLElement} */ (document.getElementById("offline"));
  let [paused, updated] = [false, new Date()];
  /** @param {string} state */
  const show = (state) => (button.textContent = button.dataset.state = paused ? "Paused" : state);
  button.hidden = false;
  button.addEventListener("click", () => {
    paused = !paused;
    show("Live");
  });
  for (show("Live"); ; ) {
    await sleep(interval);
    if (paused || document.hidden) continue;
    const slow = setTimeout(show, 1000, "Loading…");
    try {
      show(await update());
      [warning.hidden, updated] = [true, new Date()];
    } catch (error) {
      show("Offline");
      const reason = error instanceof Error && error.name === "Error" ? error.message : "rowel web does not answer; check it and your network";
      warning.textContent = `Not updated since ${timeFormat.format(updated)}: ${reason}. This page keeps trying.`;
      warning.hidden = document.getElementById("error") !== null;
    }
    clearTimeout(slow);
  }
}

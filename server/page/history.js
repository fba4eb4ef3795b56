// The list of solved questions, newest first.
import { byId, count, element, printable } from "./dom.js";
import { get, remove } from "./server.js";

const LIMIT = 20;
let next = null;
let numLoads = 0; // only the latest load may change the list
let opened = null; // the ID of the entry that the user went to

const items = () => [...byId("solves").children];

function say(text) {
  byId("history-note").textContent = text || (items().length || next !== null ? "" : "No questions yet.");
}

async function erase(solve, item) {
  if (!confirm("Delete this question and its solutions for good?")) return;
  try {
    await remove("/v1/solves/" + encodeURIComponent(solve.id));
  } catch (error) {
    say(error.message);
    byId("history-note").scrollIntoView({ block: "nearest" });
    return;
  }
  ((item.nextElementSibling || item.previousElementSibling)?.querySelector("a") || byId("history-title")).focus();
  item.remove();
  say("");
}

function entry(solve) {
  const when = new Date(solve.created * 1000);
  const facts = [printable(solve.generator || ""), count(solve.num_samples, "sample")].filter(Boolean);
  const doubt = solve.doubts.length ? element("span", { class: "chip doubtful", title: solve.doubts.join(" ") }, "uncertain") : "";
  const link = element("a", { href: "#solve/" + encodeURIComponent(solve.id) }, printable(solve.question));
  const button = element("button", { type: "button", class: "copy", "aria-label": "Delete: " + printable(solve.question.slice(0, 80)) }, "Delete");
  const item = element("li", { "data-id": solve.id }, link,
    element("span", { class: doubt ? "answer doubtful" : "answer" }, solve.answer === null ? element("span", { class: "soft" }, "no answer") : printable(solve.answer)),
    button,
    element("span", { class: "soft" }, element("time", { datetime: when.toISOString() }, when.toLocaleString()), " · " + facts.join(" · "), " ", doubt));
  link.addEventListener("click", () => { opened = solve.id; });
  button.addEventListener("click", () => erase(solve, item));
  return item;
}

// Shows `kept`, followed by pages from the cursor `before` until the list has `length` entries.
async function load(kept, before, length) {
  const mine = ++numLoads;
  const loaded = [...kept];
  byId("retry").hidden = true;
  try {
    do {
      const page = await get("/v1/solves?limit=" + LIMIT + (before ? "&before=" + encodeURIComponent(before) : ""));
      loaded.push(...page.solves.map(entry));
      before = page.next;
    } while (before !== null && loaded.length < length);
  } catch (error) {
    if (mine !== numLoads) return;
    say(error.message);
    byId("retry").hidden = false;
    byId("history-note").scrollIntoView({ block: "nearest" });
    return;
  }
  if (mine !== numLoads) return;
  next = before;
  byId("solves").replaceChildren(...loaded);
  byId("older").hidden = next === null;
  say("");
}

// Loads as many entries as the list had, and returns to the one that was opened.
export async function showHistory() {
  if (!items().length) say("Loading …");
  await load([], null, items().length);
  items().find((item) => item.dataset.id === opened)?.querySelector("a").focus();
  opened = null;
}

byId("retry").addEventListener("click", () => {
  byId("history-title").focus();
  showHistory();
});
byId("older").addEventListener("click", async () => {
  const kept = items();
  await load(kept, next, 0);
  items()[kept.length]?.querySelector("a").focus();
});

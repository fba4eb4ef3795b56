// The form, the progress of a solve, and navigation between the views.
import { showAnswer, showStrategies } from "./answer.js";
import { Clusters } from "./clusters.js";
import { byId, count, element, note, printable, rich } from "./dom.js";
import { fillForm, readForm, withLabels } from "./form.js";
import { showHistory } from "./history.js";
import "./reports.js";
import { Run, stored } from "./run.js";
import { Failure, events, get, post, takeToken } from "./server.js";

const EXAMPLES = [
  "Gina has 25 loose muffins and 7 tins with 14 muffins in each tin. She gives 12 muffins to Mateo and gets 22 other muffins back. How many muffins does Gina have now?",
  "Anton starts with 34 robots. Then he finds 21 more. He gives Mei a fifth of the robots he has. If he puts the same number of robots into each of 11 crates, how many robots does each crate hold?",
  "Fiona buys 5 dozen plates that cost $2 each. There is a sale, and everything is 10% off. How many dollars does she spend?",
];
const HAS_HISTORY = document.body.dataset.hasHistory === "true";
const MAX_WRITING = 4; // running samples that are shown
const ANNOUNCE_MS = 1500; // between status updates, for screen readers

let shown = null; // the result on the page: {run, clusters}
let latest = null; // the run of the last question, until its result has an address. Navigating never cancels it
let answered = null; // that run afterwards
let working = null; // AbortController of the running solve
let recalled = null; // the question that an entry of the history has put into the form
let frame = 0;
let announced = 0;
let later = 0;

function fail(error) {
  byId("problem").textContent = error instanceof Failure ? withLabels(error.message) : "Unexpected error: " + error.message;
  byId("problem").hidden = false;
  byId("problem").scrollIntoView({ block: "nearest" });
}

function standing({ standing: now }) {
  if (!now || now.answer === null) return "";
  const votes = (number) => String(Math.round(10 * number) / 10);
  return "; " + printable(now.answer).slice(0, 80) + " leads by " + votes(now.lead) + " of the " + votes(now.needed) + " votes that end the race";
}

// One mark for each sample that a stopping rule has started.
function lanes(run) {
  byId("lanes").hidden = run.lanes.size === 0;
  const shownAs = (state) => (state === "running" && !run.isLive ? "cancelled" : state);
  byId("lanes").replaceChildren(...[...run.lanes].map(([sample, state]) =>
    element("span", { class: "lane " + shownAs(state), title: "sample " + sample + ": " + shownAs(state) })));
}

// The end of each running sample, and a clock for the time in which a model only reads.
function writing(run) {
  const texts = run.isLive ? [...run.writing].sort(([a], [b]) => a - b).slice(0, MAX_WRITING) : [];
  const clock = run.isLive ? [element("p", { class: "note" }, Math.round((performance.now() - run.began) / 1000) + " s")] : [];
  byId("writing").replaceChildren(...clock, ...texts.map(([sample, text]) =>
    element("div", { class: "draft" }, element("small", {}, "sample " + sample), element("div", {}, element("p", {}, printable(text))))));
}

function sentence(run) {
  const num = run.candidates.size + run.numFailed;
  const drawn = num + " of " + count(run.settings.n, "sample") + (run.round ? " in round " + run.round : "");
  const [leader] = run.ordered();
  const leading = leader ? "; " + printable(leader.answer).slice(0, 80) + " leads with " + count(run.votes(leader), "vote") : "";
  if (run.phase === "sampling") return drawn + (run.numRunning ? ", " + run.numRunning + " running" : "") + (standing(run) || leading);
  if (run.phase === "scoring") return "Scoring " + count(run.candidates.size, "sample") + leading;
  if (run.phase === "cancelled") return "Cancelled after " + drawn + leading;
  if (run.phase === "failed") return "Stopped after " + drawn;
  if (!run.candidates.size && !run.numFailed) return "";
  const failed = run.numFailed ? ", " + count(run.numFailed, "sample") + " failed" : "";
  const isRace = run.standing || run.settings.stop?.startsWith("race"); // the history keeps no standings
  const why = isRace ? "one answer won the race" : "more samples would not change the answer";
  const numCancelled = run.result.usage.num_cancelled;
  const early = (["decided", "settled"].includes(run.result.stopped) ? ", stopped early because " + why : "") +
    (numCancelled ? "; " + count(numCancelled, "sample") + " cancelled" : "");
  return "Done: " + count(run.candidates.size, "sample") + ", " + count(run.groups.size, "answer") + failed + early;
}

// Draws new results, at most once per frame. The status text changes less often.
function draw() {
  frame = 0;
  if (!shown) return;
  const { run, clusters } = shown;
  clusters.update();
  lanes(run);
  writing(run);
  byId("clusters-section").hidden = run.groups.size + run.unanswered.length === 0;
  const num = run.candidates.size + run.numFailed;
  byId("bar").style.width = (run.isLive ? (100 * num) / run.settings.n : 100) + "%";
  byId("result").dataset.phase = run.phase;
  const wait_ms = announced + ANNOUNCE_MS - performance.now();
  clearTimeout(later);
  if (run.isLive && wait_ms > 0 && byId("status").textContent) {
    later = setTimeout(soon, wait_ms);
    return;
  }
  announced = performance.now();
  byId("status").textContent = sentence(run);
}

function soon() {
  frame = frame || requestAnimationFrame(draw);
}

function begin(run) {
  shown = { run, clusters: new Clusters(run) };
  for (const id of ["answer", "strategy-rows"]) byId(id).replaceChildren();
  for (const id of ["strategies", "problem"]) byId(id).hidden = true;
  byId("status").textContent = "";
  byId("asked").textContent = printable(run.question);
  byId("result").hidden = false;
  draw();
}

// Scrolls the result to the top of the window if `part` of it is in the lower half or below.
function reveal(part) {
  if (part.getBoundingClientRect().top > innerHeight / 2) byId("result").scrollIntoView();
}

// Shows how the run on the page has ended.
async function conclude(run) {
  if (run.failure) fail(run.failure);
  if (run.result) showAnswer(run, null);
  draw();
  if (run.result && byId("question").value === run.question) reveal(byId("answer")); // unless the user types another
  if (run === latest) history.replaceState({ question: run.question }, "");
  if (run.result?.id) {
    history.replaceState(null, "", "#solve/" + encodeURIComponent(run.result.id));
    if (run === latest) [answered, latest] = [run, null];
  }
  if (run.candidates.size) await explain(run);
}

// Adds formulas, reasons and strategies. The page works without them.
async function explain(run) {
  const candidates = [...run.candidates.values()]
    .map(({ sample, answer, score, reward_model_logit, cluster }) => ({ sample, answer, score, reward_model_logit, cluster }));
  try {
    const explained = await post("/v1/explain",
      { question: run.question, candidates, k: run.settings.k, top_n: run.settings.top_n, seed: run.settings.seed });
    if (!shown || shown.run !== run) return;
    byId("asked").replaceChildren(rich(explained.question, explained.formulas));
    shown.clusters.explain(explained);
    if (!run.result) return;
    showAnswer(run, explained);
    showStrategies(run, explained);
  } catch (error) {
    if (shown && shown.run === run) shown.clusters.refresh();
    if (!(error instanceof Failure)) fail(error);
  }
}

function take(run, name, data) {
  if (name === "candidate") run.add(data);
  else if (name === "text") run.write(data);
  else if (name === "running") run.start(data.samples);
  else if (name === "round") run.showRound(data.round);
  else if (name === "standing") run.standing = data;
  else if (name === "cancelled") run.drop(data.sample);
  else if (name === "vote") run.phase = "scoring";
  else if (name === "score") run.score(data);
  else if (name === "error") throw new Failure(data.detail || data.title);
  else if (name === "done") run.finish(HAS_HISTORY ? data : { ...data, id: null }); // no link to what is not stored
  soon();
}

async function solve({ question, settings }) {
  const isRepeated = working && JSON.stringify([latest.question, latest.settings]) === JSON.stringify([question, settings]);
  if (location.hash) history.pushState(null, "", "#"); // Back leads to the previous answer
  history.replaceState({ question, settings }, ""); // for a reload
  if (isRepeated) return begin(latest); // as by a double click
  if (working) working.abort();
  const mine = new AbortController();
  const run = new Run(question, settings);
  [working, latest] = [mine, run];
  busy(true);
  begin(run);
  byId("result").scrollIntoView({ block: "nearest" });
  try {
    for await (const [name, data] of events("/v1/solve", { ...settings, question, stream: true }, mine.signal)) take(run, name, data);
    if (run.phase !== "done") throw new Failure("Lost the connection to the server.");
  } catch (error) {
    if (!run.result) run.stop(error);
  }
  if (working !== mine) return;
  working = null;
  busy(false);
  if (shown?.run === run) await conclude(run);
}

// Solve stays in its place, so that a double click does not hit Cancel.
function busy(on) {
  if (!on && document.activeElement === byId("cancel")) byId("solve").focus({ preventScroll: true });
  byId("cancel").hidden = !on;
}

// Says what the models are for, before the first question.
async function introduce() {
  try {
    const { quorum } = (await get("/v1/models")).data[0];
    if (!quorum.generator) {
      byId("about").replaceChildren(note("The models are loading …"));
      setTimeout(introduce, 1000);
      return;
    }
    byId("about").replaceChildren(...quorum.notices.map(note));
    byId("about").dataset.notices = quorum.notices.join("\n");
    const samples = byId("form").elements.n;
    if (samples.value === samples.defaultValue) samples.value = samples.defaultValue = quorum.n;
  } catch (error) {
    fail(error);
  }
}

async function recall(id) {
  const { hash } = location;
  try {
    const run = await get("/v1/solves/" + encodeURIComponent(id)).then(stored, (error) => {
      if (error.status === 403 && answered?.result.id === id) return answered; // a visitor may ask, but not read the history
      throw error;
    });
    if (location.hash !== hash) return;
    byId("question").value = recalled = run.question;
    begin(run);
    byId("result-title").focus({ preventScroll: true });
    await conclude(run);
  } catch (error) {
    if (location.hash === hash) fail(error);
  }
}

// Returns to the last question, which may have ended in the meantime.
async function resume(run) {
  if (byId("question").value === recalled) byId("question").value = run.question;
  begin(run);
  if (!run.isLive) await conclude(run);
}

// Routes on the part of the URL after #: nothing, history, reports or solve/ID.
async function route() {
  takeToken();
  const [view, id] = location.hash.slice(1).split("/");
  shown = null;
  show(["history", "reports"].includes(view) ? view : "ask");
  if (view === "reports") return;
  if (view === "history") await showHistory();
  else if (view === "solve" && id) await recall(id);
  else if (latest) await resume(latest);
  else if (matchMedia("(hover: hover)").matches) byId("question").focus(); // on a phone, this opens the keyboard
}

// Leaving the page ends a solve. Its question comes back, and a reload asks it again.
function restore({ question, settings }) {
  fillForm(question, settings);
  if (settings && performance.getEntriesByType("navigation")[0]?.type === "reload") solve({ question, settings });
}

function show(page) {
  for (const name of ["ask", "history", "reports"]) byId(name).hidden = name !== page;
  for (const id of ["problem", "result"]) byId(id).hidden = true;
  for (const link of document.querySelectorAll("[data-view]")) {
    if (link.dataset.view === page) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  document.title = page === "ask" ? "Quorum" : byId(page + "-title").textContent + " – Quorum";
}

byId("form").addEventListener("submit", (event) => {
  event.preventDefault();
  try {
    solve(readForm());
  } catch (error) {
    fail(error);
  }
});
byId("question").addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) byId("form").requestSubmit();
});
byId("cancel").addEventListener("click", () => working && working.abort());
byId("example").addEventListener("click", () => {
  const next = (EXAMPLES.indexOf(byId("question").value) + 1) % EXAMPLES.length;
  byId("question").value = EXAMPLES[next];
  byId("question").focus();
});
byId("skip").addEventListener("click", (event) => {
  event.preventDefault();
  byId("main").focus();
});
addEventListener("hashchange", route);
setInterval(() => working && soon(), 1000);
introduce();
route();
if (history.state) restore(history.state);

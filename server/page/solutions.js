// The inside of a row: why the answers are equal, and the solutions, best score first.
import { count, decimal, element, printable, rich } from "./dom.js";
import { post } from "./server.js";

const AT_ONCE = 32; // solutions to draw and explain at a time
const LONGEST = 32000; // characters; the server does not explain longer texts

function grouping({ group, formulas }) {
  const box = element("div", { class: "why" }, element("p", {}, group.reason));
  if (group.num_forms < 2) return box;
  const forms = group.forms.map(({ text, answer, count: times }) =>
    element("li", {}, element("code", {}, printable(text)),
      answer.some((segment) => typeof segment === "number") ? rich(answer, formulas) : "",
      element("span", { class: "soft" }, "× " + times)));
  const more = group.num_forms - group.forms.length;
  if (more > 0) forms.push(element("li", { class: "soft" }, "and " + more + " more"));
  box.append(element("ul", { class: "forms" }, ...forms));
  return box;
}

// The numbers that the model wrote, struck out, and the ones that replace them.
export function corrected({ corrections }) {
  if (!corrections) return "";
  const distinct = new Map(corrections.map((one) => [one.written + " " + one.corrected, one]));
  const changes = [...distinct.values()].flatMap(({ written, corrected: number }, i) =>
    [i ? "; " : "", element("del", {}, printable(written)), " ", element("ins", {}, printable(number))]);
  return element("p", { class: "corrections" }, "Corrected by exact arithmetic: ", ...changes);
}

// One text and all samples that have it.
function solution(same, run) {
  const [candidate] = same;
  const text = element("div", { class: "text" }, printable(candidate.generation || ""));
  const chosen = run.result && same.some(({ sample }) => sample === run.result.sample);
  const listed = same.slice(0, 12).map(({ sample }) => sample).join(", ") + (same.length > 12 ? ", …" : "");
  const facts = [
    candidate.score === null ? "" : "score " + decimal(candidate.score, 3),
    same.length === 1 ? "sample " + listed : same.length + " identical samples: " + listed,
    typeof candidate.num_tokens === "number" ? count(candidate.num_tokens, "token") : "",
    candidate.finish_reason === "length" ? "cut off at max tokens" : "",
  ];
  const node = element("article", { class: "solution", "aria-label": "sample " + candidate.sample },
    element("p", { class: "facts" }, facts.filter(Boolean).join(" · "), " ", chosen ? element("span", { class: "chip good" }, "chosen") : ""),
    corrected(candidate), text);
  return { node, text, candidate };
}

async function mark(drawn, question) {
  const texts = drawn.filter(({ candidate }) => candidate.generation && candidate.generation.length <= LONGEST);
  const ask = texts.map(({ candidate: { sample, generation, answer } }) => ({ sample, generation, answer }));
  try {
    const explained = await post("/v1/explain", { question, texts: ask });
    explained.texts.forEach(({ segments }, i) => texts[i].text.replaceChildren(rich(segments, explained.formulas)));
  } catch {
    // The texts are already shown, only without highlights.
  }
}

// The chosen solution, for the answer's card.
export function workedSolution({ question, result }, isMarked) {
  const { sample, solution: generation, answer } = result;
  const text = element("div", { class: "worked", tabindex: "0", role: "region", "aria-label": "Solution" }, printable(generation || ""));
  if (isMarked) mark([{ text, candidate: { sample, generation, answer } }], question);
  return text;
}

export function solutions(run, samples, explained) {
  const list = element("div", { class: "list" });
  const more = element("button", { type: "button" }, "Show more");
  const node = element("div", { class: "inside" });
  let shown = 0;
  if (explained && explained.group) node.append(grouping(explained));
  node.append(list, more);

  function draw(limit) {
    const all = run.solutions(samples);
    const drawn = all.slice(shown, limit).map((same) => solution(same, run));
    list.append(...drawn.map((one) => one.node));
    shown += drawn.length;
    more.hidden = shown >= all.length;
    more.textContent = "Show more (" + (all.length - shown) + ")";
    if (!run.isLive && drawn.length) mark(drawn, run.question);
  }

  const update = () => draw(Math.max(AT_ONCE, shown));

  more.addEventListener("click", () => {
    const first = shown;
    draw(shown + AT_ONCE);
    list.children[first].tabIndex = -1;
    list.children[first].focus();
  });

  update();
  return { node, update };
}

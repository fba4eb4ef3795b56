// The chosen answer with its support, and what each strategy would choose.
import { byId, copyButton, count, decimal, element, note, printable, rich } from "./dom.js";
import { strategyInWords, withLabels } from "./form.js";
import { corrected, workedSolution } from "./solutions.js";

const percent = (share) => Math.round(100 * share) + "%";
const seconds = (s) => (s < 10 ? s.toFixed(1) : Math.round(s)) + " s";

const KINDS = {
  calibrated: "estimated on problems with known answers",
  uncalibrated: "an estimate that was not checked on samples like these",
  "score share": "this answer's share of the samples, weighted by score; not a probability",
  "vote share": "this answer's share of the samples; not a probability",
};

const inWords = (run, strategy) => strategyInWords(strategy, run.settings);

function fact(term, value, more) {
  return element("div", {}, element("dt", {}, term), element("dd", {}, value, more ? element("small", {}, more) : ""));
}

// The lead of the chosen answer over the best other one, in votes and in summed score.
function margin(run) {
  const chosen = run.chosen;
  if (!chosen) return null;
  const others = [...run.groups.values()].filter((group) => group !== chosen);
  const ahead = (measure) => measure(chosen) - Math.max(0, ...others.map(measure));
  const signed = (number, digits) => (number < 0 ? "−" : "+") + Math.abs(number).toFixed(digits);
  const votes = ahead(run.votes);
  return [signed(votes, 0) + (Math.abs(votes) === 1 ? " vote" : " votes"),
    (run.hasScores ? "summed score " + signed(ahead(run.sum), 2) + ", " : "") + (others.length ? "over the next answer" : "no other answer")];
}

function facts(run) {
  const { confidence, confidence_kind: kind, usage, timings } = run.result;
  const list = element("dl", { class: "facts" });
  const ahead = margin(run);
  if (confidence !== null) {
    list.append(fact(kind.endsWith("calibrated") ? "Confidence" : kind[0].toUpperCase() + kind.slice(1), percent(confidence), KINDS[kind]));
  }
  if (ahead) list.append(fact("Margin", ...ahead));
  const tokens = (number) => number.toLocaleString("en");
  const more = ["generated in " + count(usage.num_samples, "sample") + (usage.num_cancelled ? " and " + usage.num_cancelled + " cancelled" : ""),
    usage.evaluator_tokens ? tokens(usage.evaluator_tokens) + " read by the evaluator" : "", run.result.models.evaluator ? "" : "no evaluator"];
  list.append(fact("Tokens", (usage.is_estimated ? "≈ " : "") + tokens(usage.completion_tokens), more.filter(Boolean).join("; ")));
  const total = timings.generate_s + timings.score_s + timings.rerank_s;
  list.append(fact("Time", seconds(total), seconds(timings.generate_s) + " sampling, " + seconds(timings.score_s) + " scoring"));
  return list;
}

export function showAnswer(run, explained) {
  const { result } = run;
  const group = explained && run.chosen && explained.clusters.find((one) => one.cluster === run.chosen.number);
  const isProof = !result.abstained && result.answer === null;
  const isDoubtful = result.doubts.length > 0;
  const card = element("div", { class: result.abstained ? "card held" : isDoubtful ? "card doubtful" : "card" });
  const [sure, uncertain] = isProof ? ["Solution", "Uncertain solution"] : ["Answer", "Uncertain answer"];
  card.append(element("h2", { class: "kicker" }, result.abstained ? "No answer" : isDoubtful ? uncertain : sure));
  if (result.answer !== null) {
    card.append(element("p", { class: "value" }, group ? rich(group.answer, explained.formulas) : printable(result.answer)));
  }
  if (result.reason) card.append(element("p", { class: "reason" }, printable(result.reason[0].toUpperCase() + result.reason.slice(1) + ".")));
  if (isDoubtful) card.append(element("p", { class: "reason" }, result.doubts.join(" ") + " Check the solution."));
  if (!result.abstained) {
    card.append(corrected(result), workedSolution(run, Boolean(explained)));
    const link = new URL("#solve/" + encodeURIComponent(result.id), location.href).href;
    card.append(element("p", { class: "copies" }, ...(isProof ? [] : [copyButton("Copy answer", result.answer)]),
      copyButton("Copy solution", result.solution), ...(result.id ? [copyButton("Copy link", link)] : [])));
  }
  if (result.usage.num_samples) card.append(facts(run));
  const evaluator = result.models.evaluator ? " · Evaluator: " + printable(result.models.evaluator) : "";
  card.append(element("p", { class: "made" }, run.byReranker ? "Chosen by the reranker" : "Strategy: " + inWords(run, result.strategy),
    " · Generator: " + printable(result.models.generator) + evaluator,
    ...(result.id ? [" · ", element("a", { href: "#solve/" + encodeURIComponent(result.id) }, "Permalink")] : [])));
  const above = byId("about").dataset.notices || ""; // an answer need not repeat them
  card.append(...result.notes.filter((text) => !above.includes(text)).map(withLabels).map(note));
  byId("answer").replaceChildren(card);
}

export function showStrategies(run, explained) {
  const listed = explained.strategies.filter((row) => run.hasScores || !run.byReranker || !row.needs_scores);
  const isListed = !run.byReranker && listed.some((row) => row.name === run.result.strategy);
  const chosen = run.chosen && explained.clusters.find((one) => one.cluster === run.chosen.number);
  const own = chosen && !isListed && { name: run.byReranker ? "reranker" : run.result.strategy, sample: run.result.sample, answer: chosen.answer };
  // If the samples agree, the strategy that was used has chosen without a score.
  const withChoice = (row) => chosen && row.sample === null && isListed && row.name === run.result.strategy
    ? { ...row, sample: run.result.sample, answer: chosen.answer } : row;
  const rows = [...(own ? [own] : []), ...listed.map(withChoice)].map((row) => {
    const group = row.sample === null ? null : run.groups.get(run.candidates.get(row.sample).cluster);
    const same = group !== null && group === run.chosen;
    const used = isListed ? row.name === run.result.strategy : row === own;
    const answer = group === null ? element("span", { class: "soft" }, row.needs_scores ? "no scores" : "no answer") : rich(row.answer, explained.formulas);
    return element("tr", used ? { class: "used" } : {},
      element("th", { scope: "row" }, inWords(run, row.name), ...(used ? [" ", element("span", { class: "chip good" }, "used")] : [])),
      element("td", { class: same || group === null ? "wrap" : "wrap differs" }, answer),
      element("td", { class: "number" }, group ? String(run.votes(group)) : ""),
      element("td", { class: "number" }, group && run.hasScores && run.scores(group).length ? decimal(run.sum(group), 2) : ""),
      element("td", { class: "number" }, row.sample === null ? "" : String(row.sample)));
  });
  byId("strategy-rows").replaceChildren(...rows);
  byId("strategies").hidden = rows.length === 0;
  const unscored = [...run.candidates.values()].filter((c) => c.answer !== null && c.score === null).length;
  byId("strategies-note").textContent = run.hasScores && unscored
    ? count(unscored, "sample") + " could not change the answer and were not scored. The other strategies ignore them." : "";
}

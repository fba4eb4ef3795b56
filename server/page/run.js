// The state of one solve, from its events or from the history.

const TAIL = 600; // characters of a running sample that are kept

const clusterNumbers = (clusters) => new Map(clusters.flatMap(({ samples }, i) => samples.map((sample) => [sample, i])));

export class Run {
  constructor(question, settings) {
    this.question = question;
    this.settings = settings; // n, k, top_n, ...
    this.candidates = new Map(); // by sample
    this.groups = new Map(); // by cluster number: {number, answer, samples, probability}
    this.unanswered = []; // samples without an answer
    this.lanes = new Map(); // with a stopping rule, by sample: running, finished or cancelled
    this.writing = new Map(); // by sample, the end of its text while it runs
    this.began = performance.now();
    this.standing = null; // of a race: {answer, lead, needed}
    this.numFailed = 0;
    this.hasScores = false;
    this.byReranker = false;
    this.round = 0;
    this.arrived = []; // the samples of all rounds
    this.result = null;
    this.failure = null; // the error that ended it
    this.phase = "sampling"; // scoring, done, cancelled, failed
  }

  start(samples) {
    for (const sample of samples) this.lanes.set(sample, "running");
  }

  // Only the samples of one round vote.
  showRound(round) {
    const { arrived } = this;
    Object.assign(this, { round, arrived: [], candidates: new Map(), groups: new Map(), unanswered: [], numFailed: 0 });
    for (const candidate of arrived) this.add(candidate);
  }

  write({ sample, text }) {
    if (!this.candidates.has(sample)) this.writing.set(sample, ((this.writing.get(sample) || "") + text).slice(-TAIL));
  }

  // A sample that does not count. Under a rule with a guarantee, it may have arrived already.
  drop(sample) {
    this.writing.delete(sample);
    this.lanes.set(sample, "cancelled");
    const candidate = this.candidates.get(sample);
    if (!candidate) return;
    this.candidates.delete(sample);
    const samples = candidate.cluster === null ? this.unanswered : this.groups.get(candidate.cluster).samples;
    samples.splice(samples.indexOf(sample), 1);
    if (!samples.length) this.groups.delete(candidate.cluster);
  }

  add(candidate) {
    this.arrived.push(candidate);
    if ((candidate.round ?? 0) !== this.round) return;
    this.writing.delete(candidate.sample);
    if (this.lanes.has(candidate.sample)) this.lanes.set(candidate.sample, "finished");
    if (candidate.finish_reason === "error") {
      this.numFailed += 1;
      return;
    }
    this.candidates.set(candidate.sample, { score: null, ...candidate });
    if (candidate.cluster === null) {
      this.unanswered.push(candidate.sample);
      return;
    }
    const group = this.groups.get(candidate.cluster);
    if (group) group.samples.push(candidate.sample);
    else this.groups.set(candidate.cluster,
      { number: candidate.cluster, answer: candidate.answer, samples: [candidate.sample] });
  }

  score({ sample, score, reward_model_logit }) {
    const candidate = this.candidates.get(sample);
    if (!candidate || score === null) return;
    candidate.score = score;
    candidate.reward_model_logit = reward_model_logit;
    this.hasScores = true;
  }

  // The final clusters may differ from the streamed ones: a bare 5 joins the most frequent of 5 m and 5 km.
  regroup(clusters) {
    const isSplit = ({ samples }) => new Set(samples.map((sample) => this.candidates.get(sample)?.cluster)).size > 1;
    if (!clusters.some(isSplit)) return;
    const { numFailed } = this;
    const numbers = clusterNumbers(clusters);
    this.arrived = [...this.candidates.values()].map((one) => ({ ...one, cluster: numbers.get(one.sample) ?? null }));
    this.showRound(this.round);
    this.numFailed = numFailed;
  }

  stop(error) {
    if (error.name !== "AbortError") this.failure = error;
    this.phase = this.failure ? "failed" : "cancelled";
  }

  finish(result) {
    const voter = this.arrived.find(({ sample }) => sample === (result.sample ?? result.clusters[0]?.samples[0]));
    if (voter && (voter.round ?? 0) !== this.round) this.showRound(voter.round ?? 0);
    if (result.answer === null && !result.abstained) { // a proof: its samples have no answers
      this.arrived = this.arrived.map((one) => ({ ...one, ...this.candidates.get(one.sample), answer: null, cluster: null }));
      this.showRound(this.round);
    }
    this.regroup(result.clusters);
    this.result = result;
    this.phase = "done";
    // A reranker estimates the probability of every answer. Those of the first version put it in place of the scores.
    // Stored solves may name a reranker's choice "rr.all". Best-of-N with a reranker's scores is never calibrated.
    this.byReranker = String(result.models.evaluator).startsWith("reranker")
      && (result.strategy === "reranker" || result.confidence_kind.endsWith("calibrated"));
    if (this.byReranker && result.clusters.every((one) => (one.confidence ?? one.score_max) === one.score_max)) this.hasScores = false;
    for (const { samples, answer, confidence, score_max: best, score_sum: sum } of result.clusters) {
      const first = this.candidates.get(samples[0]);
      if (first) Object.assign(this.groups.get(first.cluster), { answer, sum, probability: this.byReranker ? confidence ?? best : null });
    }
  }

  votes = (group) => group.samples.length;

  scores = (group) => group.samples.map((sample) => this.candidates.get(sample).score).filter((score) => score !== null);

  // The result's sum differs from that of the scores if it is a softmax of raw rewards.
  sum = (group) => group.sum ?? this.scores(group).reduce((sum, score) => sum + score, 0);

  // The chosen answer, then the most probable, then the largest. Ties: higher summed score, then lower sample.
  ordered() {
    const { chosen } = this;
    return [...this.groups.values()].sort((a, b) => (b === chosen) - (a === chosen) ||
      (b.probability ?? 0) - (a.probability ?? 0) || this.votes(b) - this.votes(a) || this.sum(b) - this.sum(a) ||
      Math.min(...a.samples) - Math.min(...b.samples));
  }

  get chosen() {
    const sample = this.result && this.result.sample;
    return sample === null || sample === undefined ? null : this.groups.get(this.candidates.get(sample).cluster);
  }

  get numRunning() {
    return [...this.lanes.values()].filter((state) => state === "running").length;
  }

  get isLive() {
    return this.phase === "sampling" || this.phase === "scoring";
  }

  get numSamples() {
    return this.result ? this.candidates.size : this.settings.n;
  }

  // While samples arrive: one candidate each. Afterwards: candidates with the same text together, best score first.
  solutions(samples) {
    const candidates = samples.map((sample) => this.candidates.get(sample));
    if (this.isLive) return candidates.map((candidate) => [candidate]);
    const same = new Map();
    for (const candidate of candidates.sort((a, b) => (b.score ?? -1) - (a.score ?? -1) || a.sample - b.sample)) {
      const text = candidate.original ?? candidate.generation;
      if (same.has(text)) same.get(text).push(candidate);
      else same.set(text, [candidate]);
    }
    return [...same.values()];
  }
}

// A solve from the history.
export function stored(solve) {
  const run = new Run(solve.question, solve.settings);
  const clusters = clusterNumbers(solve.result.clusters);
  run.round = solve.candidates[0]?.round ?? 0;
  for (const candidate of solve.candidates) run.add({ ...candidate, cluster: clusters.get(candidate.sample) ?? null });
  for (const candidate of solve.candidates) run.score(candidate);
  run.numFailed = solve.result.num_failed;
  run.finish({ id: solve.id, ...solve.result });
  return run;
}

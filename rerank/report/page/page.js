"use strict";
// Generated text is only ever set as text nodes, or drawn by `typeset.js`. Nothing here parses HTML.
(() => {
  const PAGE_SIZE = 10;

  let data = null;
  let haystacks = null;
  const state = { query: "", filters: new Set(), sort: "order", page: 0 };
  const byId = (id) => document.getElementById(id);

  // A problem: {id, text, expected, num_samples, clusters: [[answer, votes, sum, max, isCorrect]],
  // samples: [[sample, cluster, score, model, text, isChecked]] of the first ones, chosen: [cluster per strategy], unknown}
  // In a comparison it is the problem of run A, and `other` is that of run B.
  const isRight = (p, cluster) => cluster !== null && p.clusters[cluster][4] === 1;
  // null: the strategy chose nothing, because the problem has no scores or no answers.
  const disagree = (p) => new Set(p.chosen.filter((cluster) => cluster !== null)).size > 1;
  const numRight = (p) => p.clusters.reduce((sum, c) => sum + (c[4] ? c[1] : 0), 0);
  const runs = (p) => (p.other ? [p, p.other] : [p]);
  // "right", "wrong", or "tied" if the correct answer shares the first place. Clusters are sorted by votes.
  function verdict(p) {
    const first = p.clusters.filter((c) => c[1] === p.clusters[0][1]);
    return !first.some((c) => c[4]) ? "wrong" : first.length > 1 ? "tied" : "right";
  }
  const areVerdicts = (a, b) => (p) => verdict(p) === a && verdict(p.other) === b;
  const COMPARED = [
    ["a", "Only A right", areVerdicts("right", "wrong")],
    ["b", "Only B right", areVerdicts("wrong", "right")],
    ["both", "Both right", areVerdicts("right", "right")],
    ["neither", "Both wrong", areVerdicts("wrong", "wrong")],
  ];
  // What the learned reranker chooses, or else summed scores.
  const reranked = (p) => (p.reranker ? p.reranker[0] : data.has_scores ? p.chosen[data.strategies.indexOf("w.rr")] : null);
  const isVote = (p, expected) => p.graded && verdict(p) === expected;
  const changes = (p, from, to) => isVote(p, from) && reranked(p) !== null && isRight(p, reranked(p)) === to;
  const FILTERS = [
    ["vote-wrong", "Vote wrong", (p) => isVote(p, "wrong")],
    ["vote-tied", "Vote tied", (p) => isVote(p, "tied")],
    ["disagree", "Strategies disagree", disagree],
    ["rescuable", "Vote wrong, some sample right", (p) => isVote(p, "wrong") && numRight(p) > 0],
    ["repaired", "Reranking repairs the vote", (p) => changes(p, "wrong", true)],
    ["broken", "Reranking breaks the vote", (p) => changes(p, "right", false)],
    ["nothing", "No answer", (p) => p.clusters.length === 0],
    ["unknown", "Not comparable", (p) => p.unknown > 0],
  ];
  const SORTS = [
    ["order", "id", () => 0],
    ["hard", "difficulty", (p) => numRight(p) / Math.max(1, p.num_samples)],
    ["split", "disagreement of samples", (p) => (p.clusters.length ? p.clusters[0][1] : 0) / Math.max(1, p.num_samples)],
  ];

  function element(tag, attributes, ...children) {
    const node = document.createElement(tag);
    for (const [name, value] of Object.entries(attributes || {})) node.setAttribute(name, value);
    node.append(...children);
    return node;
  }

  const rich = (segments) => typeset.rich(segments || [], data.formulas);
  const plain = (segments) => typeset.source(segments || [], data.formulas);
  const number = (value, digits) => (value === null ? "–" : value.toFixed(digits));
  const chip = (text, kind) => element("span", { class: "chip " + (kind || "") }, text);

  async function copy(text) {
    try {
      await navigator.clipboard.writeText(text);
    } catch { // not allowed in a sandboxed frame
      const field = element("textarea", { class: "copied" });
      field.value = text;
      document.body.append(field);
      field.select();
      document.execCommand("copy");
      field.remove();
    }
  }

  function copyButton(label, text) {
    const button = element("button", { type: "button", class: "copy" }, label);
    button.addEventListener("click", async () => {
      await copy(text);
      button.focus();
      button.textContent = "Copied";
      setTimeout(() => { button.textContent = label; }, 1500);
    });
    return button;
  }

  function mark(p, cluster) {
    if (!p.graded) return "";
    const right = isRight(p, cluster);
    return element("span", { class: right ? "mark" : "mark bad" }, right ? "✓ correct" : "✗ incorrect");
  }

  function voteBar(p) {
    const bar = element("div", { class: "votes", role: "img" });
    const shares = p.clusters.map((c) => plain(c[0]) + ": " + c[1]).slice(0, 5).join(", ");
    bar.setAttribute("aria-label", "votes: " + (shares || "none"));
    for (const cluster of p.clusters) {
      const part = element("span", cluster[4] ? { class: "right" } : {});
      part.style.flex = "0 1 " + (100 * cluster[1]) / p.num_samples + "%";
      bar.append(part);
    }
    return bar;
  }

  function chips(p) {
    const row = element("div", { class: "chips" });
    const kinds = { right: "good", wrong: "bad", tied: "" };
    if (p.other) {
      runs(p).forEach((run, i) => row.append(chip("AB"[i] + " " + verdict(run), kinds[verdict(run)])));
      return row;
    }
    if (p.graded) row.append(chip("vote " + verdict(p), kinds[verdict(p)]));
    if (disagree(p)) row.append(chip("strategies disagree"));
    if (p.clusters.length === 0) row.append(chip("no answer", "bad"));
    if (p.unknown) row.append(chip(p.unknown + " not comparable"));
    return row;
  }

  function clusterTable(p) {
    const head = ["Answer", "Votes", ...(data.has_scores ? ["Score sum", "Best score"] : []), "", "Chosen by"];
    const table = element("table", {}, element("thead", {}, element("tr", {}, ...head.map((h) => element("th", { scope: "col" }, h)))));
    const body = element("tbody", {});
    p.clusters.forEach((cluster, i) => {
      const by = [...data.labels.filter((_, s) => p.chosen[s] === i), ...(p.reranker && p.reranker[0] === i ? ["Reranker.CV"] : [])].join(", ");
      body.append(element("tr", {},
        element("th", { scope: "row" }, rich(cluster[0])),
        element("td", {}, String(cluster[1])),
        ...(data.has_scores ? [element("td", {}, number(cluster[2], 2)), element("td", {}, number(cluster[3], 3))] : []),
        element("td", {}, mark(p, i)),
        element("td", { class: "chosen" }, by)));
    });
    table.append(body);
    return element("div", { class: "scroll" }, table);
  }

  function candidate(p, [sample, cluster, score, model, text, isChecked]) {
    const answer = cluster === null
      ? element("span", { class: "soft" }, "no answer") : element("span", { class: "answer" }, rich(p.clusters[cluster][0]));
    const node = element("details", { class: "candidate" }, element("summary", {},
      element("span", { class: "soft" }, "sample " + sample), answer,
      element("span", { class: "soft" }, score === null ? "" : "score " + number(score, 3)),
      mark(p, cluster),
      ...(model === null || data.models.length < 2 ? [] : [element("span", { class: "soft" }, data.models[model])])));
    node.addEventListener("toggle", () => {
      if (!node.open || node.dataset.done) return;
      node.dataset.done = "1";
      node.append(text === null
        ? element("p", { class: "soft" }, "The page has no text of this sample: there is none, or it was left out to limit the size of the page.")
        : element("div", { class: "text" }, rich(text)));
      if (text !== null && !isChecked) node.append(element("p", { class: "note" }, "Unmarked calculations of this solution were not checked."));
      const copies = text === null ? [] : [copyButton("Copy solution", plain(text))];
      if (cluster !== null) copies.unshift(copyButton("Copy answer", plain(p.clusters[cluster][0])));
      node.append(element("p", { class: "copies" }, ...copies));
    });
    return node;
  }

  const link = (p) => "#problem=" + encodeURIComponent(p.id);

  function inside(p) {
    const box = element("div", { class: "inside" });
    if (p.expected) box.append(element("h4", {}, "Expected answer"), element("div", {}, rich(p.expected)));
    if (!p.other) box.append(...answers(p).childNodes);
    else {
      box.append(element("div", { class: "runs" }, ...runs(p).map((run, i) => {
        const column = answers(run);
        column.prepend(element("h3", {}, "Run " + "AB"[i]));
        return column;
      })));
    }
    if (window.parent !== window) return box; // a frame has no address to link to
    box.append(element("p", { class: "copies" }, element("a", { class: "link", href: link(p) }, "Link to this problem"),
      copyButton("Copy link", location.href.split("#")[0] + link(p))));
    return box;
  }

  function answers(p) {
    const box = element("div", { class: "run" });
    box.append(element("h4", {}, "Answers"), p.clusters.length ? clusterTable(p) : element("p", {}, "No sample has an answer."));
    if (p.reranker && p.reranker[1]) box.append(element("p", { class: "soft" }, "Reranker.CV: " + p.reranker[1]));
    box.append(element("h4", {}, "Samples"));
    if (p.samples.length < p.num_samples) {
      box.append(element("p", { class: "soft" }, "The first " + p.samples.length + " of " + p.num_samples + " samples:"));
    }
    box.append(...p.samples.map((s) => candidate(p, s)));
    return box;
  }

  function problem(p) {
    const snippet = element("div", { class: "snippet" }, rich(p.text));
    const node = element("details", { class: "problem" }, element("summary", {},
      element("div", { class: "id" }, p.id), snippet, element("div", { class: "side" }, ...runs(p).map(voteBar), chips(p))));
    node.addEventListener("toggle", () => {
      if (node.open && !node.dataset.done) { node.dataset.done = "1"; node.append(inside(p)); }
      if (node.open) setAddress(link(p));
      else if (location.hash === link(p)) setAddress("#problems");
    });
    return node;
  }

  function matching() {
    const words = state.query.toLowerCase().split(/\s+/).filter(Boolean);
    if (words.length && !haystacks) {
      haystacks = new Map(data.problems.map((p) =>
        [p, [p.id, plain(p.text), plain(p.expected), ...p.clusters.map((c) => plain(c[0]))].join(" \n ").toLowerCase()]));
    }
    const tests = filters().filter(([name]) => state.filters.has(name)).map(([, , test]) => test);
    const kept = data.problems.filter((p) => tests.every((test) => test(p)) && words.every((w) => haystacks.get(p).includes(w)));
    const key = SORTS.find(([name]) => name === state.sort)[2];
    return state.sort === "order" ? kept : kept.map((p) => [key(p), p]).sort((a, b) => a[0] - b[0]).map(([, p]) => p);
  }

  const filters = () => (data.problems.some((p) => p.other) ? COMPARED : FILTERS);

  function setAddress(hash) {
    try { history.replaceState(null, "", hash); } catch { /* a sandboxed frame has no address */ }
  }

  // Opens the problem that the address names.
  function openLinked() {
    const index = data.problems.findIndex((p) => link(p) === location.hash);
    if (index < 0) return;
    Object.assign(state, { query: "", sort: "order", page: Math.floor(index / PAGE_SIZE) });
    state.filters.clear();
    byId("search").value = "";
    byId("sort").value = "order";
    for (const button of byId("filters").children) button.setAttribute("aria-pressed", "false");
    show();
    const node = byId("list").children[index % PAGE_SIZE];
    node.open = true;
    node.scrollIntoView();
  }

  // Unfolds the section that a link names.
  function unfold(hash) {
    const folded = byId(hash.slice(1))?.querySelector(".folded");
    if (folded) folded.open = true;
  }

  // Marks the section on the screen in the list of sections.
  function followSections() {
    const links = new Map([...byId("contents").children].map((a) => [a.getAttribute("href").slice(1), a]));
    const observer = new IntersectionObserver((entries) => {
      for (const { target, isIntersecting } of entries) {
        if (isIntersecting) links.get(target.id).setAttribute("aria-current", "true");
        else links.get(target.id).removeAttribute("aria-current");
      }
    }, { rootMargin: "-25% 0px -74% 0px" });
    for (const id of links.keys()) observer.observe(byId(id));
  }

  function show() {
    const found = matching();
    const pages = Math.max(1, Math.ceil(found.length / PAGE_SIZE));
    state.page = Math.min(state.page, pages - 1);
    const start = state.page * PAGE_SIZE;
    byId("list").replaceChildren(...found.slice(start, start + PAGE_SIZE).map(problem));
    const all = data.problems.length + (data.problems.length === 1 ? " problem" : " problems");
    byId("count").textContent = found.length === data.problems.length ? all : found.length + " of " + all;
    showPages(byId("pages"), state.page, pages, (page) => { state.page = page; show(); byId("problems").scrollIntoView(); });
  }

  function showPages(nav, page, pages, turnTo) {
    const turn = (text, target) => {
      const button = element("button", { type: "button" }, text);
      button.disabled = target < 0 || target >= pages;
      button.addEventListener("click", () => turnTo(target));
      return button;
    };
    nav.replaceChildren(turn("← Previous", page - 1), "page " + (page + 1) + " of " + pages, turn("Next →", page + 1));
  }

  // A sample of a training run whose grade and reward disagree: {step, id, right, rewards, text, solution, answer,
  // expected}. The answers stay as written, since their spelling is often why.
  const kindOf = (m) => (m.right ? "right, no reward" : "wrong, rewarded");

  function mismatch(m) {
    const written = (text) => (text === null ? "none" : element("code", {}, text));
    const node = element("details", { class: "mismatch" }, element("summary", {},
      element("span", { class: "soft" }, "step " + m.step), chip(kindOf(m), m.right ? "good" : "bad"),
      element("span", { class: "answer" }, "answer ", written(m.answer), ", reference ", written(m.expected))));
    node.addEventListener("toggle", () => {
      if (!node.open || node.dataset.done) return;
      node.dataset.done = "1";
      const rewards = Object.entries(m.rewards).map(([name, value]) => chip(name + " " + Number(value.toPrecision(4))));
      node.append(element("div", { class: "inside" }, element("div", { class: "chips" }, ...rewards),
        element("h4", {}, "Problem " + m.id), element("div", { class: "text" }, rich(m.text)),
        element("h4", {}, "Solution"), element("div", { class: "text" }, rich(m.solution)),
        element("p", { class: "copies" }, copyButton("Copy solution", plain(m.solution)))));
    });
    return node;
  }

  function startMismatches() {
    const [search, kind, step] = ["search", "kind", "step"].map((name) => byId("mismatch-" + name));
    const stepOf = (m) => String(m.step);
    for (const [select, valueOf] of [[kind, kindOf], [step, stepOf]]) {
      const counts = new Map();
      for (const m of data.mismatches) counts.set(valueOf(m), (counts.get(valueOf(m)) || 0) + 1);
      select.append(element("option", { value: "" }, "all"));
      for (const [value, count] of counts) select.append(element("option", { value }, value + " (" + count + ")"));
    }
    const haystack = (m) => (m.haystack ??= [m.id, plain(m.text), plain(m.solution), m.answer, m.expected].join(" \n ").toLowerCase());
    function showMismatches(page) {
      const words = search.value.toLowerCase().split(/\s+/).filter(Boolean);
      const found = data.mismatches.filter((m) => ["", kindOf(m)].includes(kind.value)
        && ["", stepOf(m)].includes(step.value) && words.every((word) => haystack(m).includes(word)));
      byId("mismatch-list").replaceChildren(...found.slice(page * PAGE_SIZE, (page + 1) * PAGE_SIZE).map(mismatch));
      const all = data.mismatches.length + (data.mismatches.length === 1 ? " sample" : " samples");
      byId("mismatch-count").textContent = found.length === data.mismatches.length ? all : found.length + " of " + all;
      const pages = Math.max(1, Math.ceil(found.length / PAGE_SIZE));
      showPages(byId("mismatch-pages"), page, pages, (next) => { showMismatches(next); byId("disagreements").scrollIntoView(); });
    }
    byId("mismatch-controls").addEventListener("input", () => showMismatches(0));
    byId("mismatch-controls").addEventListener("submit", (event) => event.preventDefault());
    showMismatches(0);
  }

  function start() {
    data = JSON.parse(byId("data").textContent);
    for (const [name, label, test] of filters()) {
      const count = data.problems.reduce((sum, p) => sum + (test(p) ? 1 : 0), 0);
      const button = element("button", { type: "button", "aria-pressed": "false", "data-filter": name }, label + " (" + count + ")");
      button.disabled = count === 0;
      button.addEventListener("click", () => {
        if (!state.filters.delete(name)) state.filters.add(name);
        button.setAttribute("aria-pressed", String(state.filters.has(name)));
        state.page = 0;
        show();
      });
      byId("filters").append(button);
    }
    for (const [name, label] of SORTS) byId("sort").append(element("option", { value: name }, label));
    byId("sort").addEventListener("change", (event) => { state.sort = event.target.value; state.page = 0; show(); });
    byId("search").addEventListener("input", (event) => { state.query = event.target.value; state.page = 0; show(); });
    byId("controls").addEventListener("submit", (event) => event.preventDefault());
    addEventListener("hashchange", openLinked);
    addEventListener("hashchange", () => unfold(location.hash));
    addEventListener("beforeprint", () => { for (const a of byId("contents").children) unfold(a.hash); });
    for (const a of byId("contents").children) a.addEventListener("click", () => unfold(a.hash));
    unfold(location.hash);
    followSections();
    if (data.mismatches.length) startMismatches();
    show();
    openLinked();
  }

  // The numbers and figures are painted first; the list follows in the next task.
  setTimeout(start, 0);
})();

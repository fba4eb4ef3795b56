"use strict";
// Draws text with formulas, for the report's page and the server's. `formulas.py` splits a text into segments: strings,
// indices of formulas, {mark: [...]} for the answer, and {right: [...]} and {wrong: [...]} for calculations.
// A formula is [LaTeX, opening delimiter].
// Generated text is hostile: it becomes text nodes, or MathML nodes that Temml builds. Nothing here parses HTML.
var typeset = (() => {
  const MATHML = "http://www.w3.org/1998/Math/MathML";
  const CLOSING = { "\\(": "\\)", "\\[": "\\]" }; // the others close as they open
  // Definitions can expand without bound, and the others make links and ids. Temml itself refuses \href and \style.
  const REFUSED = /\\(?:[egx]?def|(?:future)?let|(?:re)?newcommand|providecommand|(?:eq)?ref|label)(?![A-Za-z])/;
  const TOO_LONG = /(?<![\d.])(?:\d\d[\d.]*(?:em|ex|cm|in|mm)|\d{3}[\d.]*p[tx])|\de\+/; // `\hspace{9999em}` would make the page that wide
  const BOLD = /(?<![\w*)\]])\*\*(?=[^\s*])(?:(?!\*\*).)+(?<=\S)\*\*(?![\d*])/g; // but `2**3 + 4**5` has powers

  // Shows control characters as their pictures (␛) and marks that reverse the writing direction as �.
  function printable(text) {
    return text
      .replace(/[\u0000-\u0008\u000b\u000c\u000e-\u001f]/g, (c) => String.fromCharCode(0x2400 + c.charCodeAt(0)))
      .replace(/[\u007f-\u009f\u202a-\u202e\u2066-\u2069]/g, "\ufffd");
  }

  // The text as it was written.
  function source(segments, formulas) {
    return segments.map((segment) => {
      if (typeof segment === "string") return segment;
      if (typeof segment === "object") return source(Object.values(segment)[0], formulas);
      const [latex, opening] = formulas[segment];
      return opening + latex + (CLOSING[opening] ?? opening);
    }).join("");
  }

  // A <math> element; null if the formula is to stay text.
  function formula([latex, opening]) {
    if (REFUSED.test(latex) || !latex.trim()) return null;
    const node = document.createElementNS(MATHML, "math");
    const displayMode = opening === "$$" || opening === "\\[" || latex.includes("\\begin{");
    try {
      temml.render(printable(latex), node, { displayMode, throwOnError: true, trust: false, macros: { "\\overarc": "\\overparen" } });
    } catch {
      return null;
    }
    const attributes = [...node.querySelectorAll("*")].flatMap((part) => [...part.attributes]);
    if (attributes.some(({ value }) => TOO_LONG.test(value))) return null;
    if (opening === "$$" || opening === "\\[") node.setAttribute("display", "block");
    node.setAttribute("aria-label", printable(latex));
    return node;
  }

  function drawn(segment, formulas) {
    if (typeof segment === "number") return formula(formulas[segment]) ?? printable(source([segment], formulas));
    const [[kind, inside]] = Object.entries(segment);
    const node = document.createElement(kind === "mark" ? "mark" : "span");
    if (kind !== "mark") node.className = "calculation " + kind;
    node.title = kind === "mark" ? "the extracted answer" : "This calculation is " + kind + ".";
    node.append(rich(inside, formulas));
    return node;
  }

  // Where the `**` around bold text stand, if each segment other than a string counts as one character.
  function boldMarkers(segments) {
    const outline = segments.map((segment) => (typeof segment === "string" ? segment : "\ufffc")).join("");
    return [...outline.matchAll(BOLD)].flatMap(({ index, 0: found }) => [index, index + found.length - 2]);
  }

  function rich(segments, formulas) {
    const fragment = document.createDocumentFragment();
    const markers = boldMarkers(segments).reverse();
    let parent = fragment;
    let start = 0; // of the segment
    for (const segment of segments) {
      if (typeof segment !== "string") {
        parent.append(drawn(segment, formulas));
        start += 1;
        continue;
      }
      let done = 0;
      while (markers.at(-1) < start + segment.length) {
        const marker = markers.pop() - start;
        parent.append(printable(segment.slice(done, marker)));
        parent = parent === fragment ? fragment.appendChild(document.createElement("strong")) : fragment;
        done = marker + 2;
      }
      parent.append(printable(segment.slice(done)));
      start += segment.length;
    }
    return fragment;
  }

  return { printable, rich, source };
})();

// Builds the document. Untrusted text becomes text nodes only; nothing here parses HTML.

export const byId = (id) => document.getElementById(id);

export function element(tag, attributes = {}, ...children) {
  const node = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  node.append(...children.filter((child) => child !== null && child !== undefined && child !== ""));
  return node;
}

async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
  } catch { // only pages from this machine or with https may use the clipboard directly
    const field = element("textarea", { class: "visually-hidden" });
    field.value = text;
    document.body.append(field);
    field.select();
    document.execCommand("copy");
    field.remove();
  }
}

export function copyButton(label, text) {
  const button = element("button", { type: "button", class: "copy" }, label);
  button.addEventListener("click", async () => {
    await copy(text);
    button.focus();
    button.textContent = "Copied";
    setTimeout(() => { button.textContent = label; }, 1500);
  });
  return button;
}

// A note. If it ends with a command to run, the command can be copied.
export function note(text) {
  const [, before, command] = text.match(/^(To [^:]* run: )(.*)$/s) || [null, text, ""];
  const more = command ? [element("code", {}, printable(command)), " ", copyButton("Copy", command)] : [];
  return element("p", { class: "note" }, printable(before), ...more);
}

export const count = (number, noun) => number.toLocaleString("en") + " " + noun + (number === 1 ? "" : "s");

export const decimal = (number, digits) => (number === null || number === undefined ? "–" : number.toFixed(digits));

export const { printable, rich } = typeset; // from typeset.js, which the report's page uses too

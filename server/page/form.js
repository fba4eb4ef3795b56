// The question and its settings, as the form holds them.
import { byId } from "./dom.js";
import { Failure } from "./server.js";

const NUMBERS = ["n", "temperature", "max_tokens", "k", "top_n", "seed"];
const form = byId("form");

// Names the fields in a message of the server as the form does: `n` is "Samples".
export function withLabels(message) {
  return message.replace(/`(\w+)`/g, (written, name) => form.elements.namedItem(name)?.labels?.[0]?.firstChild.textContent.trim() ?? written);
}

// A strategy as the menu calls it, with the numbers of `settings`. `name` is what the API calls it.
export function strategyInWords(name, { k, top_n: topN }) {
  const option = [...form.elements.strategy.options].find(({ value }) => value === name);
  return option ? option.text.replace(" K ", " " + k + " ").replace(" N ", " " + topN + " ") : name;
}

function refuse(field, message) {
  if (field.closest("details")) field.closest("details").open = true;
  field.focus();
  throw new Failure(message);
}

export function fillForm(question, settings = {}) {
  for (const [name, value] of Object.entries({ question, ...settings })) form.elements[name].value = value;
}

// {question, settings}. Throws a Failure for the first field that is not valid.
export function readForm() {
  const field = byId("question");
  const question = field.value;
  const [length, limit] = [[...question].length, Number(field.dataset.limit)]; // the server counts code points
  if (!question.trim()) refuse(field, "Type a question first.");
  if (length > limit) {
    refuse(field, "The question has " + length.toLocaleString("en") + " characters, and the limit is " + limit.toLocaleString("en") + ". Shorten it.");
  }
  const invalid = form.querySelector("input:invalid");
  if (invalid) refuse(invalid, withLabels("`" + invalid.name + "`: ") + invalid.validationMessage);
  const fields = new FormData(form);
  const given = NUMBERS.filter((name) => fields.get(name) !== ""); // the server knows the defaults of the others
  const settings = Object.fromEntries(given.map((name) => [name, Number(fields.get(name))]));
  for (const name of ["strategy", "stop"]) if (fields.get(name)) settings[name] = fields.get(name);
  return { question, settings };
}

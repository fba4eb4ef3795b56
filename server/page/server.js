// Requests to the server.

const TOKEN = "token"; // its key in localStorage

// An error whose message is shown to the user.
export class Failure extends Error {}

async function failure(response) {
  if (response.status === 401) return new Failure("This server needs an API key. Reload the page and enter the key as the password.");
  try {
    const problem = await response.json();
    const fields = (problem.errors || []).map(({ pointer, detail }) => (pointer ? "`" + pointer.slice(1) + "`: " : "") + detail);
    const reasons = fields.length ? fields : [problem.detail || problem.title];
    const wait = response.headers.get("retry-after");
    return new Failure([...reasons, wait ? "Try again in " + wait + " s." : ""].filter(Boolean).join(" "));
  } catch {
    return new Failure("The server returned status " + response.status + ".");
  }
}

async function fetched(path, options) {
  try {
    return await fetch(path, options);
  } catch (error) {
    if (error.name === "AbortError") throw error;
    throw new Failure("Cannot reach the server.");
  }
}

async function asked(path, options) {
  let response = await fetched(path, options);
  // Only where the server asks for it: one with API keys would refuse the token, and the browser would forget its key.
  const token = response.status === 403 && path.startsWith("/v1/solves") && localStorage.getItem(TOKEN);
  if (token) response = await fetched(path, { ...options, headers: { ...options.headers, authorization: "Bearer " + token } });
  if (!response.ok) throw Object.assign(await failure(response), { status: response.status });
  return response;
}

// Keeps the token of the link that the server prints, which opens the history. A cookie would also go to other ports.
export function takeToken() {
  const [, token] = location.hash.match(/^#token=([\w-]+)$/) || [];
  if (!token) return;
  localStorage.setItem(TOKEN, token);
  history.replaceState(null, "", "#");
}

const posted = (body, signal) =>
  ({ method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body), signal });

export const get = async (path) => (await asked(path, { headers: { accept: "application/json" } })).json();
export const remove = (path) => asked(path, { method: "DELETE" });
export const post = async (path, body, signal) => (await asked(path, posted(body, signal))).json();

// The events of a stream as [name, data] pairs. `EventSource` cannot send a body.
export async function* events(path, body, signal) {
  const reader = (await asked(path, posted(body, signal))).body.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  let done = false;
  while (!done) {
    let value = "";
    try {
      ({ value = "", done } = await reader.read());
    } catch (error) {
      if (error.name === "AbortError") throw error;
      throw new Failure("Lost the connection to the server.");
    }
    text += value;
    const blocks = text.split("\n\n");
    text = blocks.pop();
    for (const block of blocks) {
      const lines = block.split("\n");
      const name = lines.find((line) => line.startsWith("event: "));
      const data = lines.find((line) => line.startsWith("data: "));
      if (name && data) yield [name.slice(7), JSON.parse(data.slice(6))];
    }
  }
}

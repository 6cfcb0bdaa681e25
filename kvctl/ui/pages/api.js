// Calls kvctl. The secret is not a cookie, because a browser sends cookies to every port of a host.

export const UNAVAILABLE = 4; // These two are exit codes of kvctl.
const UNKNOWN = 5;
const NO_KVCTL = "`kvctl ui` does not respond. Start it again, and open the new address.";

// A long transfer prints its count of bytes every few seconds.
const withoutCounts = (messages) => messages.replace(/^(fetching|backing up) .*: [\d.]+ \w*B\n/gm, "");

// The cause comes first, and then the messages that the command has printed before it.
function failure(message, code) {
  const cause = Math.max(message.search(/^kvctl: /m), 0);
  const text = (message.slice(cause) + withoutCounts(message.slice(0, cause))).replace(/^kvctl: (etcdserver: )?/gm, "").trim();
  return Object.assign(new Error(text), { code, isUnknown: code === UNKNOWN });
}

function checked(result) {
  if (result.error !== undefined) throw failure(result.error, result.exit_code);
  return result;
}

function lostContact() {
  throw Object.assign(failure(NO_KVCTL, UNAVAILABLE), { isUnknown: true });
}

function post(name, parameters, { secret = localStorage.secret, signal } = {}) {
  const headers = { Authorization: `Bearer ${encodeURIComponent(secret)}` };
  return fetch(`/api/${name}`, { method: "POST", headers, body: JSON.stringify(parameters), signal });
}

export function call(name, parameters = {}, options = {}) {
  return post(name, parameters, options).then((response) => response.json()).then(checked, lostContact);
}

export async function signIn(token) {
  localStorage.secret = (await call("sign-in", {}, { secret: token })).secret;
}

// Runs a command of kvctl, and returns {json, notes}. `signal` interrupts it, as Ctrl-C does.
export async function command(parameters, { signal, progress }) {
  let last;
  await stream("command", parameters, signal, (line) => {
    last = line;
    progress(line.notes.trim().split("\n").at(-1));
  }).catch((error) => {
    throw signal.aborted ? failure("The command was interrupted, but may have taken effect.", UNKNOWN) : error;
  });
  return last?.done ? { json: last.json, notes: withoutCounts(last.notes) } : lostContact();
}

// Passes each line of a streamed response to `take`, until the stream ends or `signal` aborts it.
export async function stream(name, parameters, signal, take) {
  const response = await post(name, parameters, { signal }).catch(lostContact);
  if (!response.ok) checked(await response.json());
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let part; !(part = await reader.read().catch(lostContact)).done; ) {
    const lines = (rest + part.value).split("\n");
    rest = lines.pop();
    for (const line of lines) take(checked(JSON.parse(line)));
  }
}

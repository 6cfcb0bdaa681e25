// The usage of hosts and the sizes of volumes. A figure that cannot be measured now is shown as unknown.
import { h } from "./dom.js";
import { duration, size } from "./format.js";
import { use } from "./live.js";
import { meter } from "./widgets.js";

const share = ({ used, available }) => used / (used + available || 1);
const amount = ({ used, available }) => `${size(used)} of ${size(used + available)}`;

// Returns the figures of one host or {failure}, and nothing before the first response.
function responseOf({ data, error, age }, host) {
  if (error) return { failure: error.message };
  return age !== null && !data.stale ? { failure: "the console receives no updates" } : data?.hosts[host];
}

function gauge(label, fraction, text, title) {
  return [h("span", { title }, label), meter(fraction, 1, label), h("span", text)];
}

// One call measures all hosts that are `shown`.
export function hostUsage(host, shown = [host]) {
  const usage = responseOf(use("host-usage", { hosts: shown.map(({ name }) => name).sort() }, 5000), host.name);
  if (!host.live) return h("small.muted", "The usage is unknown.");
  if (!usage || usage.failure) return h("small.muted", usage ? `The usage is unknown: ${usage.failure}` : "Measuring…");
  return h("div.gauges",
    gauge("CPU", usage.cpu, `${Math.round(100 * usage.cpu)} %`),
    gauge("Memory", share(usage.memory), amount(usage.memory)),
    usage.disks.map((disk) => gauge("Disk", share(disk), amount(disk), disk.path)));
}

export function volumeSize(volume, host) {
  const response = responseOf(use("volume-sizes", {}, 3000), host);
  const { bytes, age, failure } = response?.volumes?.[volume] ?? response ?? {};
  if (bytes === undefined) return h("span.muted", { title: failure }, failure ? "unknown" : "measuring…");
  return [size(bytes), age > 60 && h("span.muted", ` (${duration(1000 * age)} ago)`)];
}

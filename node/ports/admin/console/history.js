// Computes rates and percentiles from the counters in successive answers of /v1/activity.

export const KINDS = ["get", "put", "scan", "read", "change"];
const KEPT_S = 15 * 60;
// The page has not asked for so long if its tab was hidden, or the computer was asleep.
const GAP_LEAST_S = 15;
const GAP_PER_NODE_S = 0.2;
// The table of nodes shows averages over this many answers, so that its figures are calm.
const ANSWERS_AVERAGED = 5;

export const sum = (items, valueOf = item => item) =>
  items.reduce((total, item) => total + valueOf(item), 0);

const added = histograms => histograms[0]?.map((_, i) => sum(histograms, each => each[i])) ?? [];

/** Returns a percentile of a histogram in milliseconds, or null if the histogram is empty. */
export function percentile(counts, boundsUs, share) {
  let rank = sum(counts) * share;
  for (const [i, count] of counts.entries()) {
    if (count > 0 && rank <= count) {
      const low = boundsUs[i - 1] ?? 0;
      const high = boundsUs[i] ?? low;
      return (low + (high - low) * rank / count) / 1000;
    }
    rank -= count;
  }
  return null;
}

/** Returns what a node did per second between two of its reports. */
function ratesBetween(before, now) {
  const seconds = (now.uptime_ms - before.uptime_ms) / 1000;
  const rate = counter => Math.max(0, counter(now) - counter(before)) / seconds;
  const histogram = kind =>
    now.latency[kind].counts.map((_, i) => rate(node => node.latency[kind].counts[i]));
  const latency = Object.fromEntries(KINDS.map(kind => [kind, histogram(kind)]));
  return {
    latency: {...latency, all: added(Object.values(latency))},
    errors: rate(node => node.requests.failed + node.requests.refused),
    cpu: rate(node => node.cpu.seconds) / now.cpu.cores,
    read: rate(node => node.disk.read_bytes),
    written: rate(node => node.disk.written_bytes),
    received: rate(node => node.network.received_bytes),
    streamed: rate(node => node.documents.transfers?.bytes),
    sent: rate(node => node.network.sent_bytes),
  };
}

export class History {
  /** The rates of the whole cluster, oldest first. A point without `latency` is a gap. */
  points = [];
  #reportsByNode = new Map();

  add(activity, timeS) {
    const lastS = this.points.at(-1)?.timeS;
    if (timeS - lastS > GAP_LEAST_S + GAP_PER_NODE_S * activity.nodes.length) {
      this.addGap((lastS + timeS) / 2);
    }
    const rates = [];
    for (const node of activity.nodes) {
      if (node.error || node.shards_answering < node.shards) continue;
      // A restart resets the counters, so only reports of the same run can be compared.
      const earlier = (this.#reportsByNode.get(node.id) ?? [])
        .filter(each => each.run === node.run && each.uptime_ms < node.uptime_ms);
      if (earlier.length > 0) rates.push(ratesBetween(earlier.at(-1), node));
      this.#reportsByNode.set(node.id, [...earlier.slice(-ANSWERS_AVERAGED), node]);
    }
    if (rates.length === 0) return this.addGap(timeS);
    const latency = Object.fromEntries(
      [...KINDS, "all"].map(kind => [kind, added(rates.map(each => each.latency[kind]))]));
    this.#append({timeS, latency, errors: sum(rates, each => each.errors)});
  }

  addGap(timeS) {
    this.#append({timeS});
  }

  /** Returns a node's recent rates, or null before its second report. */
  ratesOf(id) {
    const reports = this.#reportsByNode.get(id) ?? [];
    return reports.length < 2 ? null : ratesBetween(reports[0], reports.at(-1));
  }

  #append(point) {
    const isKept = ({timeS}) => timeS > point.timeS - KEPT_S && timeS < point.timeS;
    this.points = [...this.points.filter(isKept), point];
  }
}

import { readdirSync } from "node:fs";
import { Counter as PromCounter, Gauge as PromGauge, type Histogram as PromHistogram, Registry } from "prom-client";
import { assert, failedAssertion } from "../errors.ts";
import type { Counter, Gauge, Histogram, MetricOptions, Metrics } from "../ports/index.ts";
import { openFileLimit } from "./machine-limits.ts";
import { hasProcFileSystem } from "./platform/files.ts";

type BucketLabels = Readonly<Record<string, string>>;

interface Observed {
  readonly labels: BucketLabels;
  /** The number of observations in each bucket. The last bucket has those above all bounds. */
  readonly counts: Float64Array;
  sum: number;
}

interface Sample {
  readonly metricName: string;
  readonly labels: Record<string, string | number>;
  readonly value: number;
}

/**
 * A histogram that is much cheaper than prom-client's, which takes 1 µs per observation. That matters because every
 * insert is observed.
 */
class Buckets implements Histogram {
  readonly #name: string;
  readonly #help: string;
  readonly #labelNames: readonly string[];
  readonly #bounds: Float64Array;
  readonly #observed = new Map<string, Observed>();

  constructor({ name, help, labels = [], buckets }: MetricOptions & { readonly buckets: readonly number[] }) {
    this.#name = name;
    this.#help = help;
    this.#labelNames = labels;
    this.#bounds = Float64Array.from(buckets);
    if (labels.length === 0) this.#of({});
  }

  observe(value: number, labels: BucketLabels = {}): void {
    const observed = this.#of(labels);
    const bounds = this.#bounds;
    let bucket = 0;
    while (bucket < bounds.length && value > (bounds[bucket] as number)) bucket++;
    observed.counts[bucket] = (observed.counts[bucket] as number) + 1;
    observed.sum += value;
  }

  #of(labels: BucketLabels): Observed {
    let key = "";
    for (const name of this.#labelNames) key += `${labels[name]}\0`;
    let observed = this.#observed.get(key);
    if (observed === undefined) {
      observed = { labels, counts: new Float64Array(this.#bounds.length + 1), sum: 0 };
      this.#observed.set(key, observed);
    }
    return observed;
  }

  /** The functions that prom-client's registry calls. */
  asPromMetric(): PromHistogram {
    const name = this.#name;
    const asked = {
      name,
      help: this.#help,
      type: "histogram",
      get: async () => ({ ...asked, values: this.#samples() }),
    };
    return asked as unknown as PromHistogram;
  }

  #samples(): Sample[] {
    const name = this.#name;
    const samples: Sample[] = [];
    for (const { labels, counts, sum } of this.#observed.values()) {
      let count = 0;
      for (const [bucket, inBucket] of counts.entries()) {
        count += inBucket;
        const le = this.#bounds[bucket] ?? "+Inf";
        samples.push({ metricName: `${name}_bucket`, labels: { ...labels, le }, value: count });
      }
      samples.push({ metricName: `${name}_sum`, labels, value: sum });
      samples.push({ metricName: `${name}_count`, labels, value: count });
    }
    return samples;
  }
}

/** Registers Prometheus' standard process metrics. Returns a function that updates them. */
function processMetrics(metrics: Metrics): () => void {
  const gauge = (name: string, help: string) => metrics.gauge({ name: `process_${name}`, help });
  const cpu = metrics.counter({ name: "process_cpu_seconds_total", help: "CPU time used by the process" });
  const memory = gauge("resident_memory_bytes", "Resident memory of the process");
  const files = gauge("open_fds", "Open files and connections (Linux)");
  gauge("max_fds", "Maximum number of open files and connections (Linux)").set(openFileLimit() ?? Number.NaN);
  gauge("start_time_seconds", "Start time of the process, in seconds since 1970").set(
    Date.now() / 1000 - process.uptime(),
  );
  let usedSeconds = 0;
  return () => {
    const { user, system } = process.cpuUsage();
    const seconds = (user + system) / 1_000_000;
    cpu.add(seconds - usedSeconds);
    usedSeconds = seconds;
    memory.set(process.memoryUsage.rss());
    files.set(openFiles());
  };
}

/** Returns NaN if the system does not report it. */
function openFiles(): number {
  if (!hasProcFileSystem()) return Number.NaN;
  try {
    return readdirSync("/proc/self/fd").length;
  } catch {
    return Number.NaN;
  }
}

type Labels = Readonly<Record<string, string>>;

/**
 * Creates metrics with a registry of their own, so that two nodes in one process do not share them. Includes metrics of
 * the process.
 */
export function createMetrics(): Metrics {
  return new PromMetrics();
}

class PromMetrics implements Metrics {
  readonly #registry = new Registry();
  readonly #known = new Map<string, { readonly kind: string; readonly metric: unknown }>();
  readonly #readProcess = processMetrics(this);

  counter(options: MetricOptions): Counter {
    return this.#once("counter", options, () => {
      // Sum unlabeled amounts here until the next scrape, because prom-client validates and hashes on every call.
      let unlabelled = 0;
      const collect = () => {
        if (unlabelled > 0) metric.inc(unlabelled);
        unlabelled = 0;
      };
      const metric: PromCounter = new PromCounter({ ...this.#configuration(options), collect });
      return {
        add(amount: number, labels?: Labels) {
          if (!(amount >= 0 && amount < Number.POSITIVE_INFINITY))
            throw failedAssertion(`counter ${options.name} can only increase, but got ${amount}`);
          if (labels === undefined) unlabelled += amount;
          else metric.inc(labels, amount);
        },
      };
    });
  }

  gauge(options: MetricOptions): Gauge {
    return this.#once("gauge", options, () => {
      const metric = new PromGauge(this.#configuration(options));
      return {
        set: (value: number, labels: Labels = {}) => metric.set(labels, value),
        clear() {
          metric.reset();
          if (options.labels === undefined) metric.remove(); // `reset` has set it to 0
        },
      };
    });
  }

  histogram(options: MetricOptions & { readonly buckets: readonly number[] }): Histogram {
    return this.#once("histogram", options, () => {
      const metric = new Buckets(options);
      this.#registry.registerMetric(metric.asPromMetric());
      return metric;
    });
  }

  render(): Promise<string> {
    this.#readProcess();
    return this.#registry.metrics();
  }

  #configuration({ name, help, labels = [] }: MetricOptions) {
    return { name, help, labelNames: [...labels], registers: [this.#registry] };
  }

  #once<M>(kind: string, { name }: MetricOptions, make: () => M): M {
    const known = this.#known.get(name);
    assert(known === undefined || known.kind === kind, `metric ${name} is a ${known?.kind}, not a ${kind}`);
    if (known !== undefined) return known.metric as M;
    const metric = make();
    this.#known.set(name, { kind, metric });
    return metric;
  }
}

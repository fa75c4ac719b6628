export interface Counter {
  add(amount: number, labels?: Readonly<Record<string, string>>): void;
}
export interface Gauge {
  set(value: number, labels?: Readonly<Record<string, string>>): void;
  /** Removes all values, so that labels that no longer exist do not keep their last value. */
  clear(): void;
}
export interface Histogram {
  observe(value: number, labels?: Readonly<Record<string, string>>): void;
}

export interface MetricOptions {
  /** A Prometheus name with the unit as its last word: `ringtide_log_sync_seconds`. */
  readonly name: string;
  readonly help: string;
  /** The names of the labels. Each may have only a few values, so never use a series or device. */
  readonly labels?: readonly string[];
}

/** A registry of metrics. Requesting the same name again returns the same metric. */
export interface Metrics {
  counter(options: MetricOptions): Counter;
  gauge(options: MetricOptions): Gauge;
  histogram(options: MetricOptions & { readonly buckets: readonly number[] }): Histogram;
  /** All metrics in the Prometheus text format. */
  render(): Promise<string>;
}

import { floorDivide, nodesOf, type Precision, siteOf, TICKS_PER_MS, tagOfNode, withoutSite } from "@ringtide/common";
import { keyOfParts, type PartitionedBatch, type TagSet, valuesOfSet } from "@ringtide/query";
import { type Column, DataType, isPresent, type TimeVector, timeAt } from "@ringtide/tsfile";
import { METRIC_LABEL } from "./select.ts";

/** Estimates of the memory of a series apart from its labels, and of a sample in arrays that grow. */
const SERIES_BYTES = 512;
const SAMPLE_BYTES = 24;
/** The tags of a device follow root, the database and the metric. */
const FIRST_TAG_NODE = 3;

export type Label = readonly [name: string, value: string];

export class Series {
  /** Sorted by name. */
  readonly labels: readonly Label[];
  readonly timesMs: number[] = [];
  readonly values: number[] = [];
  /** The positions of the stale markers. */
  readonly markers = new Set<number>();
  #isSorted = true;

  constructor(labels: readonly Label[]) {
    this.labels = labels;
  }

  /** An undefined value is a stale marker. */
  add(timeMs: number, value: number | undefined): void {
    const { timesMs } = this;
    if (timesMs.length > 0 && timeMs < (timesMs[timesMs.length - 1] as number)) this.#isSorted = false;
    if (value === undefined) this.markers.add(timesMs.length);
    timesMs.push(timeMs);
    this.values.push(value ?? 0);
  }

  /** Returns the positions of the samples in the order of time. Of those in one millisecond, only the last is kept. */
  positions(): readonly number[] {
    const { timesMs } = this;
    const all = timesMs.map((_, at) => at);
    if (!this.#isSorted) all.sort((a, b) => (timesMs[a] as number) - (timesMs[b] as number));
    return all.filter((at, i) => i === all.length - 1 || timesMs[at] !== timesMs[all[i + 1] as number]);
  }
}

/**
 * Collects the rows of one metric by their labels. Data that was imported from InfluxDB has the additional tag `__name__`, so
 * two devices may be the same series.
 */
export class MetricSeries {
  sizeBytes = 0;
  readonly #metric: string;
  readonly #ticksPerMs: bigint;
  readonly #byLabels = new Map<string, Series>();

  constructor(metric: string, precision: Precision) {
    this.#metric = metric;
    this.#ticksPerMs = TICKS_PER_MS[precision];
  }

  get all(): Iterable<Series> {
    return this.#byLabels.values();
  }

  /** Takes the rows of a `MetricQuery`. A row that has both a value and a stale marker counts as its value. */
  *add({ times, columns, partitions, ends }: PartitionedBatch): Generator<void, void> {
    const [values, markers] = columns as readonly [Column, Column];
    let row = 0;
    for (const [at, set] of partitions.entries()) {
      let series: Series | undefined;
      for (const end = ends[at] as number; row < end; row++) {
        const value = numberAt(values, row);
        if (value === undefined && numberAt(markers, row) !== 1) continue;
        series ??= this.#seriesOf(set);
        series.add(this.#msAt(times, row), value);
        this.sizeBytes += SAMPLE_BYTES;
      }
      yield;
    }
  }

  #msAt(times: TimeVector, row: number): number {
    if (this.#ticksPerMs === 1n && times.base === 0n) return times.offsets[row] as number;
    return Number(floorDivide(timeAt(times, row), this.#ticksPerMs));
  }

  #seriesOf(set: TagSet): Series {
    const [path = "", device = ""] = valuesOfSet(set);
    const byName = new Map<string, string>();
    for (const node of nodesOf(withoutSite(path)).slice(FIRST_TAG_NODE)) {
      const tag = tagOfNode(node);
      if (tag !== undefined && tag[1] !== "") byName.set(tag[0], tag[1]);
    }
    const site = siteOf(path);
    if (site !== undefined) byName.set(site.key, site.value);
    // As in InfluxQL, this tells devices apart whose paths have other nodes than tags.
    if (device !== "") byName.set("device", device);
    byName.set(METRIC_LABEL, this.#metric);
    const labels = Array.from(byName).sort(([a], [b]) => (keyOfParts([a]) < keyOfParts([b]) ? -1 : 1));
    const key = JSON.stringify(labels);
    let series = this.#byLabels.get(key);
    if (series === undefined) {
      series = new Series(labels);
      this.#byLabels.set(key, series);
      this.sizeBytes += SERIES_BYTES + 8 * key.length;
    }
    return series;
  }
}

function numberAt(column: Column, row: number): number | undefined {
  if (column.type === DataType.TEXT || column.type === DataType.BLOB || !isPresent(column, row)) return undefined;
  return Number(column.values[row]);
}

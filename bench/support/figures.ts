/** Rounded minimum, median and maximum of latency samples. */
export interface Spread {
  readonly minMs: number;
  readonly medianMs: number;
  readonly maxMs: number;
}

export function spread(samplesMs: readonly number[]): Spread {
  const sorted = [...samplesMs].sort((a, b) => a - b);
  const at = (share: number) => round(sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))] ?? 0);
  return { minMs: at(0), medianMs: at(0.5), maxMs: round(sorted.at(-1) ?? 0) };
}

/** Rounded minimum, median and maximum of samples in any unit. */
export interface Range {
  readonly min: number;
  readonly median: number;
  readonly max: number;
}

export function range(samples: readonly number[]): Range {
  const { minMs, medianMs, maxMs } = spread(samples);
  return { min: minMs, median: medianMs, max: maxMs };
}

/** Formats the samples as `min / median / max`. */
export function rangeText(samples: readonly number[]): string {
  return Object.values(range(samples)).map(short).join(" / ");
}

export function percentile(samples: readonly number[], share: number): number {
  const sorted = [...samples].sort((a, b) => a - b);
  return round(sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))] ?? 0);
}

/** Returns the median of each figure over the rounds, which must all have the same figures. */
export function mediansOf<Round extends Record<keyof Round, number>>(rounds: readonly Round[]): Round {
  const keys = Object.keys(rounds[0] ?? {}) as (keyof Round)[];
  return Object.fromEntries(keys.map((key) => [key, range(rounds.map((each) => each[key])).median])) as Round;
}

export function round(value: number): number {
  return Math.round(value * 1000) / 1000;
}

/** Prints aligned lines of a name and a value. */
export function printTable(rows: readonly (readonly [string, string])[]): void {
  const width = Math.max(...rows.map(([name]) => name.length));
  for (const [name, value] of rows) console.log(`${name.padEnd(width)}  ${value}`);
}

/** Prints a table whose first column is aligned left, and the others right. */
export function printColumns(rows: readonly (readonly string[])[]): void {
  const widthOf = (column: number) => Math.max(...rows.map((row) => row[column]?.length ?? 0));
  for (const row of rows)
    console.log(row.map((cell, i) => (i === 0 ? cell.padEnd(widthOf(i)) : cell.padStart(widthOf(i)))).join("  "));
}

/** Formats a number for display: as an integer from 100 up, otherwise with three significant digits. */
export function short(value: number): string {
  return value >= 100 ? String(Math.round(value)) : String(Number(value.toPrecision(3)));
}

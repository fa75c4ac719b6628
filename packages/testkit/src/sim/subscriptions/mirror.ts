import type { Change, ResultValue, Session } from "@ringtide/client";

/** The values of each series, by time. */
type Points = Map<string, Map<bigint, ResultValue>>;

/** A consumer's copy of the subscribed points. */
export class Mirror {
  readonly gaps: Extract<Change, { kind: "gap" }>[] = [];
  readonly #points: Points = new Map();

  get points(): ReadonlyMap<string, ReadonlyMap<bigint, ResultValue>> {
    return this.#points;
  }

  apply(change: Change): void {
    if (change.kind === "gap") this.gaps.push(change);
    else if (change.kind === "rows")
      for (const { device, time, values } of change.rows)
        for (const [at, { name }] of change.columns.entries()) put(this.#points, `${device}.${name}`, time, values[at]);
    else
      for (const device of change.devices)
        for (const measurement of change.measurements) {
          const series = this.#points.get(`${device}.${measurement}`);
          for (const time of series?.keys() ?? []) if (time >= change.from && time <= change.to) series?.delete(time);
        }
  }

  /** A sorted line for each point, as `selectLines` returns them. */
  lines(): readonly string[] {
    return linesOf(this.#points);
  }
}

/** Returns a sorted line for each point that the statement selects. It must be aligned by time. */
export async function selectLines(session: Session, sql: string): Promise<readonly string[]> {
  const points: Points = new Map();
  const result = await session.execute(sql, { consistency: "strong" });
  for (const { time = 0, values } of await result.toArray())
    for (const [at, { name }] of result.columns.entries()) put(points, name, time, values[at]);
  return linesOf(points);
}

function put(points: Points, series: string, time: number | bigint, value: ResultValue | undefined): void {
  if (value === null || value === undefined) return;
  points.set(series, (points.get(series) ?? new Map<bigint, ResultValue>()).set(BigInt(time), value));
}

function linesOf(points: Points): readonly string[] {
  return [...points]
    .flatMap(([series, values]) => Array.from(values, (point) => `${series} ${point.join(" ")}`))
    .sort();
}

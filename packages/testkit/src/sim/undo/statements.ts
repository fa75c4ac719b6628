import type { Session } from "@ringtide/client";
import type { SeededRandom } from "../../random/seeded-random.ts";
import type { Expected, Points } from "./undo-model.ts";

type DeletionKind = "points" | "points by tag" | "series" | "series by tag" | "database" | "template" | "TTL";

export interface Database {
  readonly path: string;
  readonly devices: readonly string[];
  /** The deletions that it gets. */
  readonly kinds: readonly DeletionKind[];
}

export interface DeletionStatement {
  readonly kind: DeletionKind | "points by value";
  readonly sql: string;
  /** The points that it covers. */
  readonly keys: readonly string[];
}

export const MEASUREMENTS = ["a", "b"];
/** There are few points, so that statements often meet at one. */
export const TIMES = [1, 2, 3, 4, 5, 6];

function database(name: string, kinds: readonly DeletionKind[]): Database {
  const path = `root.live.${name}`;
  return { path, kinds, devices: [0, 1, 2].map((host) => `${path}.m.host:h${host}`) };
}

/** Sync targets and exports follow all deletions of this database. */
export const MIRRORED = database("mirrored", ["points", "points by tag"]);
export const TEMPLATED = database("templated", ["points", "template"]);
/** Its points are written once, and any TTL hides them all. */
export const AGED = database("aged", ["TTL"]);
export const CHANGING: readonly Database[] = [
  MIRRORED,
  TEMPLATED,
  database("plant", ["points", "series", "points by tag", "series by tag"]),
  database("dropped", ["points", "points", "series", "database"]),
];

export function keysOf(devices: readonly string[], measurements = MEASUREMENTS, times = TIMES): readonly string[] {
  return devices.flatMap((device) => measurements.flatMap((name) => times.map((time) => `${device}.${name} ${time}`)));
}

export function drawTimes(random: SeededRandom): number[] {
  const first = random.below(TIMES.length - 1);
  return TIMES.slice(first, first + 1 + random.below(TIMES.length));
}

export function drawDeletion(random: SeededRandom, { path, devices, kinds }: Database): DeletionStatement {
  const kind = random.pick(kinds);
  const device = random.pick(devices);
  const isWide = random.chance(0.5);
  const measurement = random.pick(["*", "*", ...MEASUREMENTS]);
  const names = measurement === "*" ? MEASUREMENTS : [measurement];
  const times = drawTimes(random);
  const range = `time >= ${times[0]} AND time <= ${times.at(-1)}`;
  const pattern = isWide ? `${path}.m.*` : device;
  const matched = isWide ? devices : [device];
  const byTag = `${path}.m.*.${measurement} WHERE TAGS(host) ${isWide ? "!=" : "="} '${device.split(":")[1]}'`;
  const tagged = isWide ? devices.filter((other) => other !== device) : [device];
  switch (kind) {
    case "points":
      return { kind, sql: `DELETE FROM ${pattern}.${measurement} WHERE ${range}`, keys: keysOf(matched, names, times) };
    case "points by tag":
      return { kind, sql: `DELETE FROM ${byTag} AND ${range}`, keys: keysOf(tagged, names, times) };
    case "series":
      return { kind, sql: `DELETE TIMESERIES ${pattern}.${measurement}`, keys: keysOf(matched, names) };
    case "series by tag":
      return { kind, sql: `DELETE TIMESERIES ${byTag}`, keys: keysOf(tagged, names) };
    case "template":
      return { kind, sql: `DEACTIVATE DEVICE TEMPLATE t FROM ${pattern}`, keys: keysOf(matched) };
    case "database":
      return { kind, sql: `DROP DATABASE ${path}`, keys: keysOf(devices) };
    case "TTL":
      return { kind, sql: `SET TTL TO ${path} 1h`, keys: keysOf(devices) };
  }
}

/** Each value is written once, so it identifies its point. Only points whose value is certain are chosen. */
export function drawDeletionByValue(
  random: SeededRandom,
  { path, devices }: Database,
  expected: Expected,
): DeletionStatement | undefined {
  const name = random.pick(MEASUREMENTS);
  const points = keysOf(devices, [name]).flatMap((key) => {
    const [value, ...others] = expected.get(key) ?? [];
    return value !== undefined && others.length === 0 && random.chance(0.5) ? [{ key, value }] : [];
  });
  if (points.length === 0) return undefined;
  const sql = `DELETE FROM ${path}.m.*.${name} WHERE ${name} IN (${points.map(({ value }) => value).join(", ")})`;
  return { kind: "points by value", sql, keys: points.map(({ key }) => key) };
}

/** Reads all points. `root` is the path that takes the place of `root` in a copy. */
export async function readPoints(session: Session, root = "root"): Promise<Points> {
  const result = await session.execute(`SELECT * FROM ${root}.live.** ALIGN BY DEVICE`, { consistency: "strong" });
  const points = new Map<string, number>();
  for (const { time, values } of await result.toArray()) {
    const device = `root${String(values[0]).slice(root.length)}`;
    for (const [i, { name }] of result.columns.entries())
      if (i > 0 && values[i] !== null) points.set(`${device}.${name} ${time}`, Number(values[i]));
  }
  return points;
}

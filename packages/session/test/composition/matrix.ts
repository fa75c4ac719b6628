/* Combines each feature with each grouping and clause, and computes the expected rows without the query engine. */

import { FEATURES, type Feature } from "./features.ts";
import { END, ROWS, type Row, START, WINDOW } from "./plant.ts";

type Key = "device" | "level" | "line" | "state";

/** How the devices are divided. */
interface Partitioning {
  readonly keys: readonly Key[];
  readonly groupBy?: string;
  readonly alignBy?: string;
  /** The alignment of a subquery, if the rows come from one. */
  readonly inner?: string;
  readonly device?: string;
}

const PARTITIONINGS: readonly Partitioning[] = [
  { keys: [], device: "root.plant.east.line:x" },
  { keys: ["device"], alignBy: "ALIGN BY DEVICE" },
  { keys: ["line"], alignBy: "ALIGN BY TAGS(line)" },
  { keys: ["line"], groupBy: "TAGS(line)" },
  { keys: ["level"], groupBy: "LEVEL = 2" },
  { keys: ["level"], groupBy: "LEVEL = 2", alignBy: "ALIGN BY TAGS()" },
  { keys: ["line", "device"], groupBy: "TAGS(line), device" },
  { keys: ["device"], inner: "ALIGN BY DEVICE", alignBy: "ALIGN BY DEVICE" },
  { keys: ["level"], inner: "ALIGN BY DEVICE", groupBy: "LEVEL = 2" },
  { keys: ["line"], inner: "ALIGN BY TAGS(line)", groupBy: "TAGS(line)" },
];

/** How the rows of a partition are divided. */
interface Division {
  readonly groupBy?: string;
  readonly hasWindows?: true;
  readonly by?: "value" | "episode";
}

const DIVISIONS: readonly Division[] = [
  {},
  { groupBy: "time(4s)", hasWindows: true },
  { groupBy: "state", by: "value" },
  { groupBy: "state, time(4s)", by: "value", hasWindows: true },
  { groupBy: "EPISODE(state)", by: "episode" },
  { groupBy: "EPISODE(state), time(4s)", by: "episode", hasWindows: true },
];

/** `@` stands for the feature. */
const CLAUSES = {
  none: "",
  where: "",
  tag: "",
  reference: "",
  having: "HAVING @ > 4.01",
  fillConstant: "FILL(-1)",
  fillPrevious: "FILL(previous)",
  withoutNull: "WITHOUT NULL ANY",
  top: "ORDER BY @ DESC LIMIT 3",
  descending: "ORDER BY TIME DESC",
  nested: "",
  into: "",
} as const;

export type Clause = keyof typeof CLAUSES;

/** The sun shone before the first row, so all rows pass if its value reaches each device. */
const INNER_CONDITIONS: Readonly<Partial<Record<Clause, string>>> = {
  tag: " AND TAGS(line) = 'x'",
  reference: " AND locf(root.weather.station.sun) > 0.5",
};

export interface Combination {
  readonly feature: Feature;
  readonly partitioning: Partitioning;
  readonly division: Division;
  readonly clause: Clause;
}

/** Leaves out only what refers to the time or the previous window of rows that have none. */
function isSensible({ feature, division, clause }: Combination): boolean {
  const hasTime = division.hasWindows === true || division.by === "episode";
  return hasTime || (feature.needsWindows !== true && clause !== "descending" && clause !== "fillPrevious");
}

export const COMBINATIONS: readonly Combination[] = FEATURES.flatMap((feature) =>
  PARTITIONINGS.flatMap((partitioning) =>
    DIVISIONS.flatMap((division) =>
      (Object.keys(CLAUSES) as Clause[]).map((clause) => ({ feature, partitioning, division, clause })),
    ),
  ),
).filter(isSensible);

/** True for plain GROUP BY LEVEL, whose levels are columns instead of rows. */
export function hasLevelColumns({ partitioning: { keys, alignBy, inner }, division, feature }: Combination): boolean {
  return keys[0] === "level" && !feature.sql.includes("OVER") && (alignBy ?? inner ?? division.by) === undefined;
}

export function sqlOf(combination: Combination, target: string): string {
  const { feature, partitioning, division, clause } = combination;
  const { device = "root.plant.*.*", inner, alignBy = "" } = partitioning;
  const read = `${device} WHERE time >= ${1000 * START} AND time < ${1000 * END}${INNER_CONDITIONS[clause] ?? ""}`;
  const groups = [division.groupBy, partitioning.groupBy].filter((one) => one !== undefined);
  const parts = [
    `SELECT ${feature.sql}`,
    clause === "into" ? `INTO ${targetOf(combination, target)}` : "",
    inner === undefined ? `FROM ${read}` : `FROM (SELECT * FROM ${read} ${inner})`,
    clause === "where" ? `${inner === undefined ? "AND" : "WHERE"} locf(q) < 20` : "",
    groups.length === 0 ? "" : `GROUP BY ${groups.join(", ")}`,
    CLAUSES[clause].replace("@", feature.sql),
    alignBy,
  ];
  const sql = parts.filter((part) => part !== "").join(" ");
  return clause === "nested" ? `SELECT * FROM (${sql})` : sql;
}

function targetOf(combination: Combination, device: string): string {
  if (hasLevelColumns(combination)) return `${device}.east(v), ${device}.west(v)`;
  const measurements = combination.division.by === "episode" ? "state, v" : "v";
  return combination.partitioning.keys[0] === "device"
    ? `${device}.\${2}.\${3}(${measurements})`
    : `${device}(${measurements})`;
}

export interface ResultRow {
  /** The values of the key columns. */
  readonly keys: readonly string[];
  /** 0 for a row without a time. */
  readonly second: number;
  readonly value: number | null;
}

/** Returns the rows before ORDER BY and LIMIT. */
export function expectedRows(combination: Combination): readonly ResultRow[] {
  const { feature, partitioning, division, clause } = combination;
  const passing = ROWS.filter(
    ({ device, line, q }) =>
      device === (partitioning.device ?? device) &&
      (clause !== "tag" || line === "x") &&
      (clause !== "where" || q < 20),
  );
  const all = passing.filter(({ second }) => second >= START);
  const earlier = passing.flatMap((row) => (row.second < START ? [{ ...row, second: row.second + START }] : []));
  const keys = new Set(partitioning.keys);
  if (division.by === "episode" && partitioning.device === undefined) keys.add("device");
  if (division.by === "value") keys.add("state");
  const keysOf = (row: Row): string[] => Array.from(keys, (key) => row[key]);
  const groups = Map.groupBy(feature.sql.startsWith("time_shift") ? [...all, ...earlier] : all, (row) =>
    keysOf(row).join(),
  );
  return Array.from(groups.values()).flatMap((group) => {
    let previous: readonly Row[] = [];
    const rows = Array.from(divide(group, combination), ([second, both]): ResultRow => {
      const own = both.filter((row) => all.includes(row));
      const shifted = both.filter((row) => !all.includes(row));
      const seconds = division.by === undefined ? (division.hasWindows ? WINDOW : END - START) : undefined;
      const value = feature.value({ rows: own, shifted, previous, seconds, all });
      previous = own;
      const state = division.by === "episode" ? [both[0]?.state ?? ""] : [];
      return { keys: [...keysOf(group[0] as Row), ...state], second, value };
    });
    return applyClause(rows, clause);
  });
}

/** Divides the rows of a group by the time of their result row. */
function divide(
  rows: readonly Row[],
  { feature, partitioning, division, clause }: Combination,
): ReadonlyMap<number, readonly Row[]> {
  const windowOf = ({ second }: Row): number => (division.hasWindows ? second - (second % WINDOW) : 0);
  if (division.by === "episode") {
    let start = 0;
    return Map.groupBy(rows, (row, at) => {
      const before = rows[at - 1];
      if (before?.state !== row.state || before.second !== row.second - 1 || windowOf(before) !== windowOf(row))
        start = row.second;
      return start;
    });
  }
  // INTO omits the windows in which a plain tag set has no point.
  const storesSets = clause === "into" && partitioning.alignBy === "ALIGN BY TAGS(line)" && division.by === undefined;
  if (storesSets && feature.sql.includes("rare"))
    return Map.groupBy(
      rows.filter(({ rare }) => rare !== null),
      windowOf,
    );
  const windows = Map.groupBy(rows, windowOf);
  const hasEmptyWindows = division.by === undefined || feature.needsWindows || clause.startsWith("fill");
  if (!division.hasWindows || !hasEmptyWindows) return windows;
  const starts = Array.from({ length: (END - START) / WINDOW }, (_, at) => START + at * WINDOW);
  return new Map(starts.map((start) => [start, windows.get(start) ?? []]));
}

function applyClause(rows: readonly ResultRow[], clause: Clause): readonly ResultRow[] {
  switch (clause) {
    case "having":
      return rows.filter(({ value }) => value !== null && value > 4.01);
    case "fillConstant":
      return rows.map((row) => ({ ...row, value: row.value ?? -1 }));
    case "fillPrevious":
      return rows.map((row, at) => ({
        ...row,
        value: rows.slice(0, at + 1).findLast(({ value }) => value !== null)?.value ?? null,
      }));
    case "withoutNull":
    case "into":
      return rows.filter(({ value }) => value !== null);
    default:
      return rows;
  }
}

/* The reads and INTO statements of a sequence. They avoid the differences that single statements already show. */

import { weighted } from "../words.ts";
import { MEASUREMENTS, POLICIES, type Scene, type Source } from "./scene.ts";
import { DB, OTHER_DB, type Step } from "./steps.ts";

interface Query {
  readonly items: string;
  /** Everything after FROM. */
  readonly rest: string;
  /** Whether each row has the time and the tags of a point of the source. */
  readonly keepsPoints: boolean;
}

/** A column's name determines its type, because InfluxDB allows one type per measurement, and Ringtide one per series. */
const FIELDS = ["*", "*", "v", "v, n", "n, s, ok", "v * 2 AS v", "n + 1 AS n, v", "v + n AS total", "/^[vn]$/"];
const AGGREGATES = [
  "mean(v)",
  "mean(v) AS v",
  "mean(*)",
  "sum(*)",
  "count(v)",
  "count(distinct(n))",
  "mean(n) AS v",
  "sum(n) AS n, max(v) AS v",
  "min(v), max(v)",
  "median(v), spread(n)",
  "sum(v) / 4 AS v",
];
const SELECTORS = [
  "last(*)",
  "first(v) AS v",
  "last(s) AS s, last(ok) AS ok",
  "top(v, 2) AS v",
  "max(v) AS v, n",
  "percentile(v, 90) AS v",
];

function query(scene: Scene, { text: from, measurements }: Source): Query {
  const { random } = scene;
  const hasEqualTimes = measurements.some((name) => scene.withEqualTimes.has(name));
  const window = `time(${random.pick(["20m", "30m", "1h", "1h", "1h, 10m"])})`;
  const tags = random.pick(["*", "*", "host", "dc, host"]);
  const range = scene.where(0.2, 0, scene.wholeRange());
  const computed = (items: readonly string[], rest: string): Query => ({
    items: random.pick(items),
    rest,
    keepsPoints: false,
  });
  const points = (): Query => {
    const where = scene.where(0.25, 0.25, ...(random.chance(0.1) ? [random.pick(["v > 0", "ok = true"])] : []));
    const limit = scene.optional(0.1, random.pick(["LIMIT 2", "ORDER BY time DESC LIMIT 1"]));
    return { items: random.pick(FIELDS), rest: `${from}${where} GROUP BY *${limit}`, keepsPoints: true };
  };
  const windows = (): Query => {
    const fill = scene.optional(0.4, `fill(${random.pick(["none", "none", "0", "previous", "linear"])})`);
    const zone = scene.optional(0.1, "tz('Asia/Kolkata')");
    return computed(
      AGGREGATES,
      `${from}${range} GROUP BY ${window}${random.chance(0.8) ? `, ${tags}` : ""}${fill}${zone}`,
    );
  };
  const subquery = `(SELECT max(v) AS v FROM ${from} GROUP BY *, time(10m) fill(none))`;
  return weighted(
    random,
    [5, points],
    [5, windows],
    [0.4, () => computed(["top(v, host, 2)", "bottom(v, dc, 1) AS v"], from + range)],
    [hasEqualTimes ? 0 : 1, () => computed(["v", "v, n, s", "*::field"], from + scene.where(0.3, 0.3))],
    [1, () => computed(AGGREGATES, `${from}${range} GROUP BY ${tags}`)],
    [1.5, () => computed(SELECTORS, `${from}${range} GROUP BY *${random.pick(["", `, ${window}`])}`)],
    [1, () => computed(["difference(v) AS v", "cumulative_sum(n) AS n", "derivative(v, 1m)"], `${from} GROUP BY *`)],
    [
      1,
      () => computed(["sum(v) AS v", "mean(v)"], `${subquery} WHERE ${scene.wholeRange()} GROUP BY time(1h), ${tags}`),
    ],
  );
}

export function into(scene: Scene): Step[] {
  const { random } = scene;
  const isPattern = random.chance(0.25);
  const source = scene.source(isPattern);
  const { items, rest, keepsPoints } = query(scene, source);
  const policy = source.policy ?? scene.policy();
  const name = isPattern || random.chance(0.2) ? undefined : random.pick([...MEASUREMENTS, "rollup", "rollup"]);
  const hasEqualTimes = !keepsPoints || source.measurements.some((each) => scene.withEqualTimes.has(each));
  for (const each of name === undefined ? source.measurements : [name]) {
    scene.policies.get(policy)?.measurements.add(each);
    if (hasEqualTimes) scene.withEqualTimes.add(each);
  }
  const target =
    name === undefined ? `${DB}.${scene.name(policy)}.:MEASUREMENT` : scene.prefix(policy) + scene.name(name);
  return [{ text: `SELECT ${items} INTO ${target} FROM ${rest}`, policy: source.policy }];
}

/** Without GROUP BY, tags become fields. */
export function intoOtherDatabase(scene: Scene): Step[] {
  const { text, policy, measurements } = scene.source(false);
  const keepsTags = measurements.some((name) => scene.withEqualTimes.has(name)) || scene.random.chance(0.3);
  const rest = keepsTags ? `:MEASUREMENT FROM ${text} GROUP BY *` : `flat FROM ${text}`;
  scene.hasOtherDatabase = true;
  return [{ text: `CREATE DATABASE ${OTHER_DB}` }, { text: `SELECT * INTO ${OTHER_DB}.autogen.${rest}`, policy }];
}

function select(scene: Scene): Step {
  const source = scene.source(scene.random.chance(0.15));
  const { items, rest } = query(scene, source);
  return { text: `SELECT ${items} FROM ${rest}`, policy: source.policy };
}

function show(scene: Scene): string {
  const from = scene.optional(0.4, `FROM ${scene.measurements()}`);
  const where = scene.where(0.25, 0);
  return scene.random.pick([
    `SHOW MEASUREMENTS${scene.optional(0.3, "WHERE host = 'a'")}`,
    `SHOW SERIES${from}${where}`,
    `SHOW TAG KEYS${from}`,
    `SHOW TAG VALUES${from} WITH KEY ${scene.random.pick(["= host", "IN (dc, host)"])}${where}`,
    `SHOW FIELD KEYS${from}`,
    `SHOW SERIES EXACT CARDINALITY${from}`,
    "SHOW RETENTION POLICIES",
  ]);
}

export function read(scene: Scene): Step {
  // The policy may have been dropped, and so may the default one.
  const anyPolicy = (): string => scene.random.pick(["", `${scene.name(scene.random.pick(POLICIES))}.`]);
  return weighted<Step>(
    scene.random,
    [5, () => select(scene)],
    [4, () => ({ text: show(scene) })],
    [1, () => ({ text: `SELECT * FROM ${anyPolicy()}${scene.name(scene.measurement())}` })],
  );
}

/** Reads every point and policy, so that no wrong change goes unnoticed. */
export function finalReads(scene: Scene): Step[] {
  const prefixes = Array.from(scene.policies.keys(), (name) => `"${name}"`);
  if (scene.hasOtherDatabase) prefixes.push(`${OTHER_DB}.autogen`);
  const texts = prefixes.map((prefix) => `SELECT * FROM ${prefix}./.*/`);
  return [...texts, `SHOW RETENTION POLICIES ON ${DB}`, "SHOW SERIES"].map((text) => ({ text }));
}

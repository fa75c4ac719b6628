import { describe, expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";
import { EPOCH_MS } from "../src/index.ts";
import { amount, SeededRandom, seeds } from "../src/testing/index.ts";

const [SECOND, HOUR, DAY] = [1000, 3_600_000, 86_400_000];
const UNITS: Record<string, number> = { s: SECOND, h: HOUR, d: DAY, w: 7 * DAY, mo: 31 * DAY };
const DEVICES = ["d0", "d1"];
const msOf = (span: string) => Number.parseInt(span, 10) * (UNITS[span.replace(/\d+/, "")] ?? 0);
/** A moving average's rounding error depends on the query's first row. If the terms cancel, only the error remains. */
const rounded = (value: number) => (Math.abs(value) < 1e-12 ? 0 : Number(value.toPrecision(9)));

const OF_WINDOWS = [
  "sum(v)",
  "count(v) * 1",
  "max_value(v) - 1",
  "avg(v * 2)",
  "difference(last_value(v))",
  "difference(sum(v))",
  "difference(difference(sum(v)))",
  "derivative(max_value(v))",
  "change_points(max_value(v))",
  "sum(difference(v))",
  "moving_average(sum(v), 4)",
  "lag(sum(v), 3)",
  "moving_average(sum(v), 9s)",
  "coalesce(difference(sum(v)), 0)",
  "difference(sum(difference(v)))",
];
const OF_ROWS = [
  "v * 2",
  "difference(v)",
  "difference(difference(v))",
  "difference(moving_average(v, 4))",
  "lag(v, 3)",
  "moving_average(v, 7s)",
  "change_points(v)",
  "time_difference(change_points(v)) * 1",
  "diff(v, 'ignoreNull'='false')",
];

interface Timing {
  readonly every: string;
  /** Interval and step. Empty if the query has no windows. */
  readonly windows: readonly string[];
  readonly range: readonly string[];
  readonly boundary: string;
  /** The origin of the windows according to the manual. */
  readonly origin: string;
}

interface Query extends Timing {
  readonly name: string;
  readonly item: string;
  readonly source: string;
  readonly where: string;
  readonly clauses: string;
  /** Rows older than this must be in the target. */
  readonly delayMs: number;
}

function inSeconds(random: SeededRandom): Timing {
  const [every, interval, end] = [random.pick([1, 2, 3, 5]), random.pick([1, 2, 4]), random.pick([0, 0, 1, 3])];
  const step = random.pick([interval, interval, 1, 3]);
  const start = end + every + random.pick([0, 0, 1, 6]);
  const boundary = EPOCH_MS - 120 * SECOND + random.pick([0, 250, 1000]);
  return {
    every: `${every}s`,
    windows: random.chance(0.7) ? [`${interval}s`, `${step}s`] : [],
    range: [`${start}s`, `${end}s`],
    boundary: `${boundary}`,
    origin: `${boundary - (every % step === 0 ? start * SECOND : 0)}`,
  };
}

/** EVERY, interval, step and RANGE. */
const CALENDAR = ["1mo 1mo 1mo 1mo", "1mo 1mo 1mo 2mo", "1w 1mo 1mo 1mo", "1mo 1d 1d 1mo", "2d 1d 1d 2d"]
  .concat("3d 2d 1d 4d", "3d 1w 1w 1w", "1w 12h 12h 1w", "72h 1d 1d 3d", "1mo 2mo 1mo 1mo")
  .map((spans) => spans.split(" "));

function inDays(random: SeededRandom): Timing {
  const [every = "", interval = "", step = "", range = ""] = random.pick(CALENDAR);
  const boundary = `2025-${random.pick(["07-31", "07-31", "07-30", "07-01"])}T${random.pick(["02:30", "02:30", "00:00"])}:00`;
  return { every, windows: random.chance(0.8) ? [interval, step] : [], range: [range], boundary, origin: boundary };
}

function randomQueries(random: SeededRandom, count: number, timing: () => Timing, chains = true): readonly Query[] {
  const queries: Query[] = [];
  while (queries.length < count) {
    const times = timing();
    const { every, windows, range } = times;
    const before = chains && queries.length > 0 && random.chance(0.4) ? random.pick(queries) : undefined;
    const clauses = [
      windows.length > 0 && random.chance(0.2)
        ? random.pick(["HAVING count(v) > 1", "HAVING difference(sum(v)) > 0"])
        : "",
      chains ? random.pick(["", "", "", "FILL(previous)", "FILL(0)", `FILL(previous, ${msOf(every)}ms)`]) : "",
      random.chance(0.6) ? "ALIGN BY DEVICE" : "",
    ];
    queries.push({
      ...times,
      name: `q${queries.length}`,
      item: random.pick(windows.length > 0 ? OF_WINDOWS : OF_ROWS),
      source: before?.name ?? "source",
      where: chains && random.chance(0.25) ? "WHERE v > 2" : "",
      clauses: clauses.join(" "),
      delayMs: (before?.delayMs ?? 2 * SECOND) + msOf(every) + msOf(windows[0] ?? "0s") + msOf(range[1] ?? "0s"),
    });
  }
  return queries;
}

function createOf({ name, every, boundary, range, item, source, where, windows, clauses }: Query): string {
  const into = clauses.includes("ALIGN") ? `root.${name}.::(v)` : `root.${name}.\${2}.v`;
  const groupBy = windows.length > 0 ? `GROUP BY (${windows.join()})` : "";
  return `CREATE CQ ${name} RESAMPLE EVERY ${every} BOUNDARY ${boundary} RANGE ${range.join()}
    BEGIN SELECT ${item} INTO ${into} FROM root.${source}.* ${where} ${groupBy} ${clauses} END`;
}

async function site(seed: number, zone: string) {
  const at = await backingUp({ seed, nodes: 1 });
  const { cluster, during } = at;
  await cluster.run(2000);
  const { session } = await during(cluster.connect({ zone }));
  const run = (sql: string) => during(session.execute(sql));
  const nowMs = () => Math.floor(EPOCH_MS + cluster.world.nowMs);
  /** Returns one string per value: time, device and value. */
  const points = async (sql: string) => {
    const result = await run(sql);
    const isByDevice = sql.includes("ALIGN");
    return (await during(result.toArray())).flatMap(({ time, values }) =>
      values.flatMap((value, column) => {
        const device = /d\d/.exec(isByDevice ? String(values[0]) : (result.columns[column]?.name ?? ""));
        return typeof value === "number" ? [`${time} ${device} ${rounded(value)}`] : [];
      }),
    );
  };
  const write = async (random: SeededRandom, [from = 0, to = 0]: number[], gaps: number[], groups = ["source"]) => {
    for (const device of DEVICES) {
      const rows: string[] = [];
      for (let time = from; time < to; time += random.pick(gaps)) rows.push(`(${time}, ${random.below(6)})`);
      for (const group of groups) await run(`INSERT INTO root.${group}.${device}(time, v) VALUES ${rows.join()}`);
    }
  };
  const create = async (queries: readonly Query[]) => {
    for (const { name } of queries)
      for (const device of DEVICES) await run(`CREATE TIMESERIES root.${name}.${device}.v DOUBLE`);
    for (const query of queries) await run(createOf(query));
    return nowMs();
  };
  const switchOff = async (forMs: number) => {
    cluster.node(0).kill();
    await cluster.run(forMs);
    await cluster.form();
    await at.confirmTime();
  };
  /** Checks that the target has only rows that the SELECT returns, and all of those since the query was created. */
  const expectRule = async (query: Query, createdMs: number, source = query.source) => {
    const { name, item, where, windows, origin, clauses, delayMs } = query;
    const dueMs = nowMs() - delayMs;
    const target = await points(`SELECT v FROM root.${name}.*`);
    const groupBy = windows.length > 0 ? `GROUP BY ([${origin}, ${nowMs() + delayMs}), ${windows.join()})` : "";
    const whole = await points(`SELECT ${item} FROM root.${source}.* ${where} ${groupBy} ${clauses}`);
    const isDue = (point: string) => Number.parseInt(point, 10) >= createdMs && Number.parseInt(point, 10) < dueMs;
    const wrong = [...new Set(target).difference(new Set(whole))];
    const missing = [...new Set(whole.filter(isDue)).difference(new Set(target))];
    expect.soft({ wrong, missing }, createOf(query)).toEqual({ wrong: [], missing: [] });
  };
  return { cluster, run, nowMs, write, create, switchOff, expectRule };
}

describe("the target of a continuous query equals the same SELECT over the whole time", () => {
  it.each(seeds(amount(1, 20)))("in chains, with gaps in the source and outages: seed %i", async (seed) => {
    const random = new SeededRandom(seed);
    const at = await site(seed, "UTC");
    await at.write(random, [EPOCH_MS - 60 * SECOND, EPOCH_MS + 120 * SECOND], [250, 250, 500, 500, 750, 1000, 9000]);
    const queries = randomQueries(random, 12, () => inSeconds(random));
    const createdMs = await at.create(queries);
    for (let outage = 0; outage < 2; outage++) {
      await at.cluster.run(random.between(0, 6000));
      await at.switchOff(random.between(0, 12_000));
    }
    await at.cluster.run(12_000);
    for (const query of queries) await at.expectRule(query, createdMs);
  });

  it.each(seeds(amount(1, 20)))("with days and months, where clocks change: seed %i", async (seed) => {
    const random = new SeededRandom(seed);
    const at = await site(seed, random.pick(["Europe/Berlin", "America/New_York", "America/Havana"]));
    await at.write(random, [EPOCH_MS - 70 * DAY, EPOCH_MS + 190 * DAY], [HOUR, 5 * HOUR, 7 * HOUR, 20 * HOUR, 3 * DAY]);
    const queries = randomQueries(random, 6, () => inDays(random));
    const createdMs = await at.create(queries);
    for (const days of [random.between(30, 70), 70]) {
      await at.switchOff(days * DAY);
      await at.cluster.run(8000);
    }
    for (const query of queries) await at.expectRule(query, createdMs);
  });

  it.each(seeds(amount(1, 20)))("while the rows of its range expire: seed %i", async (seed) => {
    const random = new SeededRandom(seed);
    const at = await site(seed, "UTC");
    await at.write(random, [EPOCH_MS - 60 * SECOND, EPOCH_MS + 120 * SECOND], [250, 500], ["source", "kept"]);
    const queries = randomQueries(
      random,
      6,
      () => {
        const [every, interval, boundary] = [random.pick(["2s", "3s"]), random.pick(["1s", "2s"]), EPOCH_MS - 120_000];
        const windows = random.chance(0.8) ? [interval, random.pick([interval, "1s"])] : [];
        return { every, windows, range: ["18s"], boundary: `${boundary}`, origin: `${boundary}` };
      },
      false,
    );
    const createdMs = await at.create(queries);
    await at.cluster.run(3000);
    // Only one device has a TTL, so its expiry must not cost the other one a window.
    await at.run("SET TTL TO root.source.d0 12700ms");
    await at.cluster.run(18_000);
    for (const query of queries) await at.expectRule(query, createdMs, "kept");
  });
});

import { noteText } from "@ringtide/query";
import { parse } from "@ringtide/sql";
import { beforeAll, describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";
import { Guard } from "../src/access/guard.ts";
import { Rule } from "../src/alerts/definition.ts";
import { type EvaluationParts, evaluate } from "../src/alerts/evaluate.ts";
import { checkNewRule } from "../src/alerts/evaluate-new.ts";
import type { VerdictOptions } from "../src/alerts/instances.ts";
import type { SessionServiceOptions } from "../src/options.ts";
import { Queries } from "../src/queries.ts";
import { QueryGate } from "../src/query-gate.ts";
import { Session } from "../src/session.ts";

/** The window is (10000, 20000]. */
const AT = 20_000n;
const POINTS = [
  "hot(time, t) VALUES (10000, 0), (10001, 95.5), (20000, 97), (20001, 0)",
  "warm(time, t, p) VALUES (5000, 20, 1), (15000, 88, 9)",
  "cool(time, t) VALUES (5000, 99), (15000, 20)",
  "old(time, t, p) VALUES (10000, 99, 1)",
  "future(time, t) VALUES (9000000000000, 99)",
  "half(time, t, p) VALUES (5000, 20, 1), (15000, 20, null)",
  "door(time, open, state) VALUES (5000, true, 'fault'), (15000, true, null)",
  "gate(time, open, state) VALUES (5000, true, 'fault'), (15000, false, 'ok')",
];
const HOSTS = POINTS.map((points) => points.replace(/\(.*/, ""));

const { signal } = new AbortController();
const request = { sql: "", statementId: 1, numbering: undefined, timeoutMs: 0, consistency: undefined, signal };
const principal = { name: "root", credential: undefined, from: "", endpoint: "client" } as const;
const session = new Session({ session: 1, principal, zone: "UTC" }, 0);
let site: Awaited<ReturnType<typeof backingUp>>;
let options: SessionServiceOptions;
let parts: EvaluationParts;

beforeAll(async () => {
  site = await backingUp({ nodes: 3 });
  await site.cluster.run(2000);
  const { node, machine, config } = site.cluster.node(0);
  const { queryMemoryBytes } = config;
  options = {
    ...config,
    ...machine.process,
    cluster: node?.cluster,
    precision: "ms",
    allQueriesMemoryBytes: queryMemoryBytes,
    perUser: { sessions: 0, statements: 0, bytes: 0 },
    audit: () => undefined,
  } as unknown as SessionServiceOptions;
  const gate = new QueryGate({
    clock: options.clock,
    queryMemoryBytes,
    allMemoryBytes: queryMemoryBytes,
    maxWorking: 1,
  });
  parts = { guard: new Guard(options), queries: new Queries(options, gate) };
  await site.sql(
    "CREATE TIMESERIES root.p.m.host:cool.t INT32",
    ...POINTS.map((points) => `INSERT INTO root.p.m.host:${points}`),
    "INSERT INTO root.p.m.host:old.part(time, t) VALUES (15000, 1)",
    'INSERT INTO root.names.m.host:a(time, "a.b *") VALUES (15000, 2)',
    'ALTER TIMESERIES root.names.m.host:a."a.b *" UPSERT ALIAS=nick',
    "INSERT INTO root.mixed.m.host:a(time, t, u) VALUES (15000, 1, 2)",
    "INSERT INTO root.mixed.m.host:b(time, t, u) VALUES (5000, 'n/a', 2), (15000, 'n/a', null)",
    "INSERT INTO root.meters.m.host:dropout(time, kwh) VALUES (12000, 8120), (14000, 0), (16000, 8121)",
    "INSERT INTO root.meters.m.host:leak(time, kwh) VALUES (5000, 8120), (15000, 8160)",
    "INSERT INTO root.nan.m.host:hot(time, t, state) VALUES (9000, 95, 'on'), (12000, 95, 'on'), (14000, NaN, 'on'), (16000, 96, 'on'), (19000, NaN, 'on')",
    "INSERT INTO root.nan.m.host:cool(time, t, state) VALUES (9000, 20.5, 'on'), (12000, NaN, 'on'), (15000, 20, 'on')",
    "INSERT INTO root.nan.m.host:broken(time, t, state) VALUES (5000, NaN, 'on'), (15000, NaN, 'on')",
    "CREATE TIMESERIES root.nan.m.host:whole.t INT32",
    "INSERT INTO root.nan.m.host:whole(time, t, state) VALUES (9000, 20, 'on'), (15000, 20, 'on')",
    "INSERT INTO root.nan_text.m.host:a(time, t) VALUES (15000, NaN)",
    "INSERT INTO root.nan_text.m.host:b(time, t) VALUES (5000, 'n/a')",
    "INSERT INTO root.odd.m.host:a(time, t) VALUES (15000, 99)",
    "INSERT INTO root.odd.m.host:b(time, t) VALUES (15000, 'n/a')",
    "INSERT INTO root.odd.m.host:c(time, t) VALUES (15000, 'n/a')",
  );
});

function compile(text: string): Rule {
  const sql = `CREATE ALERT a ON ${text} OVER 10s NOTIFY ops`;
  const statement = parse(sql, { precision: "ms", zone: "UTC" });
  if (statement.kind !== "createAlert") throw new Error(statement.kind);
  return new Rule(statement, sql);
}

function run(text: string, changes: Partial<VerdictOptions> = {}): ReturnType<typeof evaluate> {
  const defaults = { firing: new Set<string>(), maxFired: 100, ignoresSilence: false };
  return site.during(evaluate(parts, compile(text), { session, request, at: AT, ...defaults, ...changes }));
}

function hostsOf(instances: readonly { readonly key: string }[]): string {
  return instances
    .map(({ key }) => key.replace(/.*:/, ""))
    .sort()
    .join(" ");
}

describe.each([
  ["devices", "", "root.p.m.host:"],
  ["tag sets", "BY TAGS(host)", ""],
])("a rule over %s", (_, by, prefix) => {
  const on = `root.p.m.* ${by} WHEN`;
  const firing = new Set(HOSTS.map((host) => prefix + host));

  it.each([
    ["min_value(t) > 90", "hot", "cool half warm"],
    ["median(t * 2) > 180", "hot", "cool half warm"],
    ["min(t) > 90 UNTIL max(t) < 85", "hot", "cool half"],
    ["min(t) > 90 UNTIL max(t) > 0", "hot", "cool half warm"],
    ["min(t) > 90 UNTIL SILENT(t)", "hot", "future old"],
    ["SILENT(t)", "future old", "cool half hot warm"],
    ["SILENT(*)", "future old", "cool door gate half hot warm"],
    ["count(t) < 2", "cool future half old warm", "hot"],
    ["SILENT(t) OR SILENT(p)", "future half old", "cool hot warm"],
    ["SILENT(t) OR max(t) > 90", "future hot old", "cool half warm"],
    ["SILENT(*) OR max(t) > 90", "future hot old", "cool door gate half warm"],
    ["SILENT(*) OR min(locf(t)) > 90", "future hot old", "cool door gate half warm"],
    ["SILENT(p) AND NOT SILENT(*)", "half", "cool door future gate hot old warm"],
    ["max(t) > 90 OR max(p) > 5", "hot warm", "cool"],
    ["NOT (max(t + 0) <= 90 AND max(p) <= 5)", "hot warm", "cool"],
    ["max(t) > 90 OR max(p) > 5 UNTIL max(t) < 85 AND max(p) < 4", "hot warm", "cool"],
    ["max(t) > 90 OR last(unknown) = 'x'", "hot", "cool half warm"],
    ["max(t) > 80 AND last(p) IS NULL", "hot", "cool half warm"],
    ["last(open)", "door", "gate"],
    ["avg(t) < 0.5 * avg(avg(t)) OVER ()", "cool half", "hot warm"],
    ["coalesce(max(t), 0) < 1", "future old", "cool half hot warm"],
    ["corr(t, time) > 0.9", "hot", ""],
    ["max(moving_average(t, 10s)) = 96.25", "hot", "cool half warm"],
    ["max(t) > 80 AND avg(root.odd.m.host:a.t) = 99", "hot warm", "cool half"],
    ["duration_if(t > root.odd.m.host:a.t - 20) > 4", "hot old warm", "cool half"],
    ["last(state) IN ('fault')", "", "gate"],
    ["last(locf(state)) = 'fault'", "door", "gate"],
    ["last(locf(state)) LIKE 'f%' OR max(t) > 90", "door hot", "cool gate half warm"],
    ["min(locf(t)) > 80", "hot old", "cool half warm"],
    ["max(locf(t)) > 98", "cool old", "half hot warm"],
    // The points of `warm` in the window have a mean of 88, but it was at 20 for half of the time.
    ["avg(locf(t)) > 55", "cool hot old", "half warm"],
    ["max(locf(t, 2s)) > 98", "old", "cool half hot warm"],
    ["extreme(locf(t)) > 98", "cool old", "half hot warm"],
    ["integral(CASE WHEN locf(open) THEN 2 ELSE 0 END) >= 20", "door", "gate"],
    ["last(nullif(locf(state), 'fault')) IS NULL AND duration(state) > 0", "door", "gate"],
    ["duration_if(open) >= 10", "door", "gate"],
    ["duration_if(t <= 80) = 0", "hot old", "cool half warm"],
    ["time_weighted_avg(t) > 98 OR SILENT(p)", "half old", "cool hot warm"],
    ["max(t) > 90 AND hour(now()) = 0 AND day_of_week(now()) IN (4, 5)", "hot", "cool half warm"],
    ["max(t) > 90 AND NOT hour(now()) BETWEEN 0 AND 5", "", "cool future half hot old warm"],
    ["SILENT(*) AND hour(now(), 'zone'='Asia/Tokyo') = 9", "future old", "cool door gate half hot warm"],
    ["max(t) > CASE WHEN hour(now()) < 6 THEN 80 ELSE 90 END", "hot warm", "cool half"],
    ["increase(t) > 60", "hot warm", "cool half old"],
  ])("WHEN %s fires for '%s' and resolves for '%s'", async (condition, fired, resolved) => {
    expect(hostsOf((await run(`${on} ${condition}`)).fired)).toBe(fired);
    expect(hostsOf((await run(`${on} ${condition}`, { firing })).resolved)).toBe(resolved);
  });

  it.each([
    ["avg(t) > 90", "hot", "cool whole"],
    ["sum(t) > 190", "hot", "cool whole"],
    ["last(t) > 90", "hot", "cool whole"],
    ["first(t) < 30", "cool whole", "hot"],
    ["max(t) > 90", "hot", "cool whole"],
    ["min(t) != 20", "hot", "cool whole"],
    ["NOT avg(t * 2) <= 180", "hot", "cool whole"],
    ["stddev_pop(t) > 0.1", "hot", "cool whole"],
    ["integral(t) > 300", "hot", "cool whole"],
    ["max(moving_average(t, 2)) > 90", "hot", ""],
    ["avg(t) > 90 UNTIL avg(t) < 85", "hot", "cool whole"],
    ["avg(t) > 90 AND last(state) = 'on'", "hot", "cool whole"],
    ["avg(CASE WHEN state = 'on' THEN t END) > 90", "hot", "cool whole"],
    ["avg(t) > avg(avg(t)) OVER ()", "hot", "cool whole"],
    ["max(t) < avg(root.nan.m.host:hot.t)", "cool whole", "hot"],
    ["last(locf(t)) > 90", "hot", "cool whole"],
    ["avg(locf(t)) > 90", "hot", "cool whole"],
    ["time_weighted_avg(t) > 90", "hot", "cool whole"],
    ["increase(t) = 1", "hot", "broken cool whole"],
    ["rate(t) = 0.1", "hot", "broken cool whole"],
    ["count(t) >= 2", "hot", "broken cool whole"],
    ["count_if(t != 20) > 0", "hot", "broken cool whole"],
    ["SILENT(t)", "broken", "cool hot whole"],
    ["SILENT(state) OR SILENT(*)", "", "broken cool hot whole"],
    ["last(t) = NaN", "broken hot", "cool whole"],
    ["count_if(t = NaN) > 1 OR avg(t) < 30", "cool hot whole", ""],
  ])("takes NaN for no reading: WHEN %s fires for '%s' and resolves for '%s'", async (condition, fired, resolved) => {
    const rule = `root.nan.m.* ${by} WHEN ${condition}`;
    const all = new Set(["hot", "cool", "broken", "whole"].map((host) => prefix.replace(".p.", ".nan.") + host));
    expect(hostsOf((await run(rule)).fired)).toBe(fired);
    expect(hostsOf((await run(rule, { firing: all })).resolved)).toBe(resolved);
  });

  it("keeps watching a text for silence while another device sends NaN", async () => {
    expect(hostsOf((await run(`root.nan_text.** ${by} WHEN SILENT(t)`)).fired)).toBe("a b");
  });

  it("fires for a meter's consumption, but not for its wrong readings", async () => {
    const rule = `root.meters.** ${by} WHEN`;
    expect(hostsOf((await run(`${rule} increase(kwh) > 10`)).fired)).toBe("dropout leak");
    expect(hostsOf((await run(`${rule} consumption(kwh) > 10`)).fired)).toBe("leak");
    expect(hostsOf((await run(`${rule} count(meter_defect(kwh)) > 0`)).fired)).toBe("dropout");
  });

  it.each(["max(t) > 90", "SILENT(p)", "SILENT(*) OR min(locf(t)) > 90", "max(t) > avg(root.odd.m.host:a.t) - 9"])(
    "leaves out the instances that WHERE excludes from %s",
    async (condition) => {
      const all = await run(`${on} ${condition}`);
      expect(all.fired).not.toEqual([]);
      for (const host of ["hot", "old"]) {
        const rule = (test: string): string => `root.p.m.* WHERE TAGS(host) ${test} '${host}' ${by} WHEN ${condition}`;
        expect((await run(rule("!="))).fired).toEqual(all.fired.filter(({ key }) => key !== prefix + host));
        expect((await run(rule("="))).fired).toEqual(all.fired.filter(({ key }) => key === prefix + host));
        expect((await run(rule("!="), { firing })).removed).toContain(prefix + host);
      }
    },
  );

  it("fires only thresholds while silence is ignored", async () => {
    for (const silence of ["SILENT(t)", "SILENT(*)", "count(t) < 1"])
      expect(hostsOf((await run(`${on} ${silence} OR max(t) > 90`, { ignoresSilence: true })).fired)).toBe("hot");
  });

  it("removes only the instances that are not in the schema", async () => {
    expect((await run(`${on} max(t) > 90`, { firing })).removed).toEqual([`${prefix}door`, `${prefix}gate`]);
    for (const condition of ["max(t) > 90", "SILENT(*)", "min(locf(t)) > 1"])
      expect((await run(`root.gone.d ${by} WHEN ${condition}`, { firing })).removed).toEqual([...firing]);
  });

  it("counts the instances beyond the limit", async () => {
    expect(await run(`${on} max(t) > 0`, { maxFired: 1 })).toMatchObject({ matched: 6, fired: [{}], overflow: 3 });
  });

  it("keeps values apart from labels", async () => {
    const [hot] = (await run(`${on} MIN(t) > 90 AND NOT SILENT(t)`)).fired;
    expect(hot?.labels).toEqual(by === "" ? { device: "root.p.m.host:hot" } : { host: "hot" });
    expect(hot?.values).toEqual({ "MIN(t)": "95.5", "count(t)": "2" });
  });

  it("reads quoted names and aliases", async () => {
    for (const name of ['"a.b *"', "`a.b *`", "nick"]) {
      const rule = `root.names.** ${by} WHEN`;
      expect(hostsOf((await run(`${rule} max(${name}) > 1`)).fired), name).toBe("a");
      expect(await run(`${rule} SILENT(${name}) OR SILENT(*)`), name).toMatchObject({ matched: 1, fired: [] });
    }
  });

  it("does not take a device for silent whose only new points are skipped", async () => {
    for (const condition of [
      "SILENT(*) OR max(t) > 90",
      "SILENT(*) OR min(locf(t)) > 90",
      "SILENT(t) OR max(t) > max(u)",
    ])
      expect((await run(`root.mixed.** ${by} WHEN ${condition}`)).fired, condition).toEqual([]);
  });

  it("reports series of another type, and does not take them for silent", async () => {
    for (const condition of ["last(t) > 90", "SILENT(t) OR max(t) > 90", "SILENT(*) OR min(locf(t)) > 90"]) {
      const { fired, warnings } = await run(`root.odd.** ${by} WHEN ${condition}`);
      expect(hostsOf(fired), condition).toBe("a");
      expect(String(warnings)).toContain("skipped 2 TEXT series");
    }
    expect(await run(`root.odd.** ${by} WHEN SILENT(t)`)).toMatchObject({ matched: 3, fired: [], warnings: [] });
  });
});

it("a tag set is silent only if all its devices are", async () => {
  expect(hostsOf((await run("root.p.** BY TAGS(host) WHEN SILENT(t)")).fired)).toBe("future");
  expect((await run("root.p.** BY TAGS() WHEN SILENT(t)")).fired).toEqual([]);
  expect((await run("root.a.* BY TAGS() WHEN SILENT(*)")).fired).toMatchObject([{ name: "all devices" }]);
});

it.each([
  ["2026-03-29T00:59:59Z", 1, 7],
  ["2026-03-29T01:00:00Z", 3, 7],
  ["2026-10-25T00:30:00Z", 2, 7],
  ["2026-10-25T01:30:00Z", 2, 7],
  ["2026-10-25T23:00:00Z", 0, 1],
])("a run at %s is in hour %i of day %i in Berlin", async (time, hour, day) => {
  const now = "now(), 'zone'='Europe/Berlin'";
  const rule = `root.p.m.host:hot WHEN SILENT(t) AND hour(${now}) = ${hour} AND day_of_week(${now}) = ${day}`;
  expect(hostsOf((await run(rule, { at: BigInt(Date.parse(time)) })).fired)).toBe("hot");
});

describe("CREATE ALERT", () => {
  const check = async (text: string) =>
    (await site.during(checkNewRule(options, parts, compile(text), session, request))).map(noteText);

  it("says how many instances match and would fire", async () => {
    expect(await check("root.p.m.* BY TAGS(host) WHEN SILENT(t)")).toEqual([
      "the alert matches 6 tag sets, and 6 would fire now: host=cool; host=future; host=half and 3 more",
      expect.stringMatching(/^warning: .* in the future for 1 device: root.p.m.host:future/),
    ]);
    expect(await check("root.p.m.host:hot WHEN max(t) > 1")).toEqual([
      "the alert matches 1 device, and 0 would fire now",
      expect.stringContaining("older than OVER for 1 device"),
    ]);
  });

  it.each([
    ["root.p.** WHEN SILENT(stat)", "has the measurement stat: did you mean state?"],
    ["root.p WHEN SILENT(*)", "write ON root.p.** for the devices below"],
    ["root.p.* WHEN SILENT(t)", "write ON root.p.*.** for the devices below"],
    ["root.p.m.host:hot.* WHEN SILENT(t)", "leaves out root.p.m.host:hot itself"],
    ["root.p.** BY TAGS(hosts) WHEN SILENT(t)", "did you mean host?"],
    ["root WHEN SILENT(t)", "write ON root.** for the devices below"],
    ["root.later.d WHEN SILENT(t)", "no device of root.later.d has the measurement t"],
  ])("warns about ON %s", async (text, warning) => {
    expect((await check(text))[1]).toContain(warning);
  });

  it.each([
    ["root.p.**.t WHEN max(t) > 1", "ON takes devices, not series: write ON root.p.**,"],
    ["root.p.m.host:hot.t WHEN SILENT(*)", "ON takes devices, not series"],
    ["root.p.** WHEN avg(state) > 1", "TEXT"],
    ["root.p.** WHEN last(t) = 'hot'", "last(t)"],
    ["root.p.** WHEN last(state)", "TEXT"],
  ])("refuses ON %s", async (text, message) => {
    expect(await refusal(check(text))).toContain(message);
  });

  it.each([
    ["WHEN last(t) > 90 FOR 9s", "a single reading can fire the alert"],
    ["WHERE TAGS(host) = 'hot' WHEN last(t) > last(p)", "WHERE excludes every series p"],
    ["WHEN SILENT(t) AND hour(now()) >= 22 OR hour(now()) < 6", "add parentheses"],
    ["WHEN max(t) < 1", "only a single reading: add FOR"],
    ["WHERE TAGS(hosts) != 'hot' WHEN SILENT(t)", "did you mean host?"],
    ["WHERE TAGS(hosts) = 'hot' WHEN SILENT(t)", "did you mean host?"],
    ["WHERE TAGS(host) != 'Warm' WHEN SILENT(t)", "did you mean 'warm'?"],
    ["WHEN SILENT(t) AND hour(now()) < 6", "in the time zone UTC"],
    ["WHEN SILENT(t) AND hour(now(), 'zone'='Asia/Tokyo') < 6", "in the time zone Asia/Tokyo"],
    ["WHEN SILENT(t) AND hour(now()) BETWEEN 22 AND 6", "at no hour of the week"],
    ["WHEN SILENT(t) AND day_of_week(now()) = 0", "at no hour of the week"],
  ])("explains %s", async (clauses, note) => {
    expect(String(await check(`root.p.m.* ${clauses}`))).toContain(note);
  });

  it.each([
    "WHEN max(t) < 1 FOR 10s",
    "WHERE TAGS(host) != 'hot' WHEN SILENT(t) FOR 1s",
    "WHEN SILENT(t) AND month(now()) = 7 AND hour(now()) = 23",
  ])("has no warning for %s", async (clauses) => {
    expect(String(await check(`root.p.m.host:hot, root.p.m.host:cool ${clauses}`))).not.toContain("warning");
  });

  it("refuses a window that is longer than a TTL", async () => {
    await site.sql("CREATE DATABASE root.brief WITH TTL=5000");
    expect(await refusal(check("root.** WHEN SILENT(t)"))).toContain("longer than the TTL of root.brief");
  });
});

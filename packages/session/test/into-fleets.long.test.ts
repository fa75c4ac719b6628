import { EPOCH_MS } from "@ringtide/testkit";
import { beforeAll, describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

/* A node with little query memory cannot list the series of this fleet. Its outcomes must equal those of one that can. */

const HOSTS = Array.from({ length: 300 }, (_, i) => `host:h${String(i).padStart(3, "0")}`);
const FIELDS = Array.from({ length: 10 }, (_, i) => `f${i}`);
/** Its targets are not in the first batch that is checked. */
const LAST = "cpu.host:h299";
const WINDOWS = "FROM root.raw.** GROUP BY ([0, 30), 10ms)";

async function start(flags: Record<string, string>) {
  const at = await backingUp({ nodes: 1, flags });
  await at.cluster.run(2000);
  const { session } = await at.during(at.cluster.connect({ zone: "UTC" }));
  const load = async (database: string, all: readonly number[]) => {
    const inserts = HOSTS.map((host, i) => {
      const fields = i % 70 === 0 ? FIELDS.slice(1) : FIELDS;
      // Some hosts have a gap, which FILL and the look-back must bridge.
      const times = i % 50 === 1 ? all.toSpliced(1, 1) : all;
      const rows = times.map((time, row) => `(${time}, ${fields.map((_, field) => i + field * row + 0.5)})`);
      return session.execute(`INSERT INTO root.${database}.cpu.${host}(time, ${fields}) VALUES ${rows}`);
    });
    await at.during(Promise.all(inserts));
  };
  await load("raw", [0, 2, 21]);
  await at.sql("INSERT INTO root.raw.disk.host:h001(time, free, label) VALUES (100, 1.5, 'no row in range')");
  const stored = async (path = "root.t") => ({
    series: await at.rows(`SHOW TIMESERIES ${path}`),
    points: await at.rows(`SELECT * FROM ${path}.** ALIGN BY DEVICE`),
  });
  return { ...at, session, load, stored };
}

type Node = Awaited<ReturnType<typeof start>>;
let small: Node;
let large: Node;

beforeAll(async () => {
  small = await start({ query_memory_bytes: String(2 ** 20) });
  // With the default memory, this node would also read the fleet device by device.
  large = await start({ query_memory_bytes: String(2 ** 30), memory_budget_bytes: String(2 ** 32) });
});

async function sameOnBoth<T>(act: (node: Node) => Promise<T>): Promise<T> {
  const outcomes: T[] = [];
  for (const node of [small, large]) {
    await node.sql("CREATE DATABASE root.t");
    outcomes.push(await act(node).finally(() => node.sql("DELETE DATABASE root.t")));
  }
  expect(outcomes[0]).toEqual(outcomes[1]);
  return outcomes[0] as T;
}

describe("SELECT INTO with more series than it can list", () => {
  it.each([
    `avg(*) INTO root.t.::(::) ${WINDOWS}`,
    `count(*) INTO root.t.\${3}.\${2}(n_\${4}) ${WINDOWS}`,
    `median(f*) INTO root.t.::(::) ${WINDOWS} FILL(7)`,
    `max_value(*) INTO root.t.::(::) FROM root.raw.** WHERE TAGS(host) != 'h005' GROUP BY ([0, 30), 1ms) FILL(previous)`,
    `* INTO ALIGNED root.t.::(::) FROM root.raw.** WHERE time > 1`,
    `sum(*) INTO root.t.\${3}(::) FROM root.raw.cpu.*`,
    `avg(*) INTO root.t.::(::) ${WINDOWS} ALIGN BY DEVICE`,
    `f* * 2 INTO root.t.::(${FIELDS}) FROM root.raw.cpu.* WHERE f1 > 1 ALIGN BY DEVICE`,
    `f1 * root.raw.${LAST}.f2 INTO root.t.::(x) FROM root.raw.cpu.* ALIGN BY DEVICE`,
    `avg(f2), sum(f0) INTO root.t.::(::) ${WINDOWS}`,
    `avg(*) INTO root.t.cpu(::) ${WINDOWS} ALIGN BY TAGS(host)`,
  ])("writes and reports the same: %s", async (text) => {
    const { points } = await sameOnBoth(async (node) => ({
      result: await node.during(node.session.execute(`SELECT ${text}`).then((result) => result.toArray())),
      ...(await node.stored()),
    }));
    expect(points.length).toBeGreaterThanOrEqual(HOSTS.length);
  });

  it("copies the tags of each source with WITH TAGS", async () => {
    const tagged = await sameOnBoth(async (node) => {
      await node.sql(
        `ALTER DEVICE root.raw.${LAST} UPSERT TAGS(rack=7)`,
        "SELECT * INTO root.t.::(::) FROM root.raw.** WITH TAGS",
        "ALTER DEVICE root.raw DROP TAGS(rack)",
      );
      return await node.rows("SHOW TIMESERIES WHERE rack = 7");
    });
    expect(tagged.map((row) => row.split(" ")[0])).toEqual(FIELDS.map((field) => `root.t.${LAST}.${field}`));
  });

  it("writes a target by its alias, and skips a source of another type", async () => {
    const { series } = await sameOnBoth(async (node) => {
      await node.sql(
        `CREATE TIMESERIES root.t.${LAST}.stored(f3) WITH DATATYPE=DOUBLE`,
        "INSERT INTO root.raw.cpu.odd(time, f1, f2) VALUES (1, 'text', 1.5)",
      );
      const result = await node.rows(`SELECT ${FIELDS.map((f) => `avg(${f})`)} INTO root.t.::(::) ${WINDOWS} FILL(0)`);
      await node.sql("DELETE TIMESERIES root.raw.cpu.odd.*");
      return { result, ...(await node.stored()) };
    });
    expect(series.join()).not.toMatch(/h299\.f3|odd\.f1/);
  });

  it.each([
    ["TYPE_MISMATCH", "root.t.::(::)", `root.t.${LAST}.f9 WITH DATATYPE=TEXT`],
    ["SQL_SEMANTIC: .*by its alias", "root.t.::(::)", `root.t.${LAST}.f8(f9) WITH DATATYPE=DOUBLE`],
    ["SQL_SEMANTIC: .*twice", `root.t.\${3}(::)`, "root.raw.other.host:h299.f9 WITH DATATYPE=DOUBLE"],
    ["SQL_SEMANTIC: .*not a level", `root.t.\${3}(::)`, "root.raw.shallow.f9 WITH DATATYPE=DOUBLE"],
    ["SQL_SEMANTIC: .*1 measurements", "root.t.::(mean)", "root.t.d.s WITH DATATYPE=DOUBLE"],
  ])("fails before the first write with %s", async (expected, target, series) => {
    const outcome = await sameOnBoth(async (node) => {
      await node.sql(`CREATE TIMESERIES ${series}`);
      const error = await refusal(node.sql(`SELECT avg(*) INTO ${target} ${WINDOWS}`));
      await node.sql(`DELETE TIMESERIES ${series.split(/[ (]/)[0]}`);
      return { error, ...(await node.stored()) };
    });
    expect(outcome).toEqual({ error: expect.stringMatching(expected), series: [], points: [] });
  });

  it("needs the privilege on all targets first, and reads only what its user may", async () => {
    const { error, before, result } = await sameOnBoth(async (node) => {
      await node.sql(
        "CREATE USER ann 'secret'",
        "GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.raw.cpu",
        "GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.raw.disk",
        "GRANT USER ann PRIVILEGES INSERT_TIMESERIES ON root.t.cpu",
      );
      const ann = await node.connect(node.cluster, { user: "ann", password: "secret" });
      const sql = `SELECT avg(*) INTO root.t.::(::) ${WINDOWS}`;
      const refused = { error: await refusal(ann.sql(sql)), before: await node.stored() };
      await node.sql("REVOKE USER ann PRIVILEGES READ_TIMESERIES ON root.raw.disk");
      return { ...refused, result: await ann.rows(sql) };
    });
    expect(error).toMatch(/^NO_PERMISSION.*root\.t\.disk/);
    expect(before.series).toEqual([]);
    expect(result.join()).not.toContain("disk");
  });

  it("writes beside its sources, but not to them", async () => {
    await sameOnBoth(async (node) => {
      await node.load("t", [1]);
      await node.sql(`SELECT f* INTO ::(copy_\${4}) FROM root.t.**`);
      return await node.stored();
    });
    expect(await refusal(small.sql(`SELECT avg(*) INTO ::(::) ${WINDOWS}`))).toMatch(/^QUERY_TOO_LARGE.*that it reads/);
  });

  it("still fails if reading device by device would change the outcome", async () => {
    const copy = "SELECT * INTO root.t.::(::) FROM root.raw.**";
    for (const clause of ["LIMIT 1", "WHERE f1 > 3", "FILL(previous)"])
      expect(await refusal(small.sql(`${copy} ${clause}`))).toMatch(/^QUERY_TOO_LARGE/);
    await small.sql("CREATE TIMESERIES root.raw.cpu.odd.f1 WITH DATATYPE=INT32");
    expect(await refusal(small.sql(copy))).toMatch(/^QUERY_TOO_LARGE.*types differ.*Add ALIGN BY DEVICE/);
    await small.sql("DELETE TIMESERIES root.raw.cpu.odd.f1");
  });
});

describe("SELECT INTO near the limit of its list", () => {
  async function load(node: Node, devices: number, seriesOf: (device: number) => readonly [string, string]) {
    const inserts = Array.from({ length: devices }, (_, i) => {
      const [name, value] = seriesOf(i);
      return node.session.execute(`INSERT INTO root.t.from.d${i}(time, ${name}) VALUES (1, ${value})`);
    });
    await node.during(Promise.all(inserts));
  }

  it("lists series of different types as long as they fit", async () => {
    const report = await sameOnBoth(async (node) => {
      await load(node, 345, (i) => ["s", i === 0 ? "true" : "1.5"]);
      return await node.rows(`SELECT last_value(s) INTO root.t.\${3}(::) FROM root.t.from.*`);
    });
    expect(report).toHaveLength(345);
  });

  it("reads by device if the list turns out not to fit", async () => {
    await sameOnBoth(async (node) => {
      await load(node, 330, (i) => ["s".repeat(1000), i === 0 ? "true" : "1.5"]);
      const select = `SELECT last_value(*) INTO root.t.\${3}(s) FROM root.t.from.* GROUP BY time(1h)`;
      const { notes } = await node.during(node.session.execute(`CREATE CQ wide BEGIN ${select} END`));
      await node.sql("DROP CQ wide");
      expect(notes.filter((note) => note.includes("fail"))).toEqual([]);
    });
  });

  it.each([
    "s INTO root.t.to.::(::) FROM root.t.from.d7, root.t.from.d1*, root.t.from.d2",
    "* INTO root.t.to.::(::) FROM root.t.from",
    "s INTO root.t.to.::(::) FROM root.t.from.d7, root.t.from.d1* ALIGN BY DEVICE",
  ])("reports in the same order: %s", async (text) => {
    await sameOnBoth(async (node) => {
      await load(node, 14, () => ["s, u", "1.5, 2.5"]);
      await node.sql("INSERT INTO root.t.from.d1.t(time, s) VALUES (2, 1.5)");
      const report = await node.during(node.session.execute(`SELECT ${text}`).then((result) => result.toArray()));
      return { report: report.map(({ values }) => values.join()), ...(await node.stored()) };
    });
  });
});

describe("a continuous query with more series than it can list", () => {
  it.each([
    ["plain", "max_value(*)", "FILL(previous)"],
    ["devices", "difference(avg(*))", "ALIGN BY DEVICE"],
  ])("looks back, and skips only a target that it cannot write: %s", async (name, item, clause) => {
    const nowMs = (node: Node) => EPOCH_MS + node.cluster.world.nowMs;
    const startMs = 10_000 * Math.ceil(Math.max(nowMs(small), nowMs(large)) / 10_000) + 10_000;
    const outcome = await sameOnBoth(async (node) => {
      await node.load(name, [startMs - 35_000, startMs + 5000, startMs + 15_000]);
      await node.sql(`SET TTL TO root.${name} 70000`, `CREATE TIMESERIES root.t.${LAST}.f9 WITH DATATYPE=TEXT`);
      await node.cluster.run(startMs + 1000 - nowMs(node));
      const select = `SELECT ${item} INTO root.t.::(::) FROM root.${name}.** GROUP BY time(10s) ${clause}`;
      const { notes } = await node.during(node.session.execute(`CREATE CQ q BEGIN ${select} END`));
      await node.cluster.run(startMs + 25_000 - nowMs(node));
      const shown = (await node.rows("SHOW CQS")).join();
      await node.sql("DROP CQ q");
      expect(shown).toContain("skipped values of 1 target series: TYPE_MISMATCH");
      return { notes, ...(await node.stored()) };
    });
    expect(outcome.points).toHaveLength(2 * HOSTS.length - (name === "plain" ? 0 : HOSTS.length / 50));
  });
});

import type { Session } from "@ringtide/client";
import { assert } from "@ringtide/common";
import { beforeAll, describe, expect, it } from "vitest";
import { backingUp, DEVICES, refusal } from "../../../test/support/backing-up.ts";

let at: Awaited<ReturnType<typeof backingUp>>;
let session: Session;

beforeAll(async () => {
  at = await backingUp();
  ({ session } = await at.during(at.cluster.connect({})));
});

async function run(sql: string, timeoutMs = 0): Promise<{ affected: number; notes: string }> {
  const result = await at.during(session.execute(sql, { timeoutMs }));
  await at.during(result.toArray());
  return { affected: result.affected, notes: result.notes.join("; ") };
}

/** Lists the series below the path, each with its tags and attributes. */
async function properties(path: string): Promise<string[]> {
  const rows = await at.during(session.execute(`SHOW TIMESERIES ${path}`).then((result) => result.toArray()));
  return rows.map(({ values }) =>
    [String(values[0]).slice(path.length + 1), values[6] ?? "-", values[7] ?? "-"].join(" ").replaceAll('"', ""),
  );
}

function insert(device: string, count = 1): Promise<void> {
  const numbers = Array.from({ length: count }, (_, i) => i);
  return at.sql(`INSERT INTO ${device}(time, s${numbers.join(", s")}) VALUES (1, ${numbers.join()})`);
}

describe("ALTER DEVICE", () => {
  it("tags the devices that SHOW DEVICES lists", async () => {
    for (const device of ["", ".m1", ".m1.motor", ".m10", ".n"]) await insert(`root.p${device}`);
    for (const [i, path] of ["root.p", "root.p.*", "root.p.**", "root.p.m1", "root.p.m*", "root.**.motor"].entries()) {
      const devices = await at.rows(`SHOW DEVICES ${path}`);
      expect((await run(`ALTER DEVICE ${path} UPSERT TAGS(k=${i})`)).affected).toBe(devices.length);
      expect(await at.rows(`SELECT count(s0) FROM root.p, root.p.** WHERE TAGS(k) = '${i}' ALIGN BY DEVICE`)).toEqual(
        devices.map((device) => `${device} 1`),
      );
    }
    for (const path of ["root.none.*", "root.p.n.s0"])
      expect(await refusal(run(`ALTER DEVICE ${path} UPSERT TAGS(k=1)`))).toMatch(/^PATH_NOT_FOUND/);
  });

  it("keeps other keys, and tells tags from attributes", async () => {
    await at.sql(
      "CREATE TIMESERIES root.k.d.s DOUBLE TAGS(unit=C) ATTRIBUTES(line=x)",
      "ALTER DEVICE root.k.d UPSERT TAGS(line=a) ATTRIBUTES(serial=7)",
    );
    expect(await properties("root.k")).toEqual(["d.s {line:a,unit:C} {line:x,serial:7}"]);
    expect(await refusal(run("ALTER DEVICE root.k.d DROP ATTRIBUTES(line)"))).toMatch(/^PROPERTY_INVALID/);
    await run("ALTER DEVICE root.k.d DROP TAGS(line)");
    expect((await run("ALTER DEVICE root.k.d DROP TAGS(line)")).notes).toContain("these stored tags: line");
    await run("ALTER DEVICE root.k.d DROP ATTRIBUTES(serial, unit)");
    expect(await properties("root.k")).toEqual(["d.s {unit:C} {line:x}"]);
  });

  it("tags the series of a template, and later series", async () => {
    const alter = "ALTER DEVICE root.t.d UPSERT TAGS(line=a)";
    await at.sql(
      "CREATE DATABASE root.t",
      "CREATE DEVICE TEMPLATE t (v DOUBLE)",
      "SET DEVICE TEMPLATE t TO root.t",
      "CREATE TIMESERIES USING DEVICE TEMPLATE ON root.t.d",
      alter,
    );
    await insert("root.t.d");
    expect(await properties("root.t.d")).toEqual(["s0 {line:a} -", "v {line:a} -"]);
    expect(await run(alter)).toEqual({ affected: 2, notes: expect.stringContaining("changed 0 of 2") });
    expect(await at.rows("SHOW DEVICES WHERE TEMPLATE = 't'")).toEqual(["root.t.d"]);
  });

  it("keeps the changes of a concurrent statement", async () => {
    await insert("root.c.d", 20);
    await at.during(Promise.all(["a", "b"].map((key) => session.execute(`ALTER DEVICE root.c UPSERT TAGS(${key}=1)`))));
    expect((await properties("root.c")).filter((row) => row.includes("{a:1,b:1}"))).toHaveLength(20);
  });

  it("reports its progress after a timeout, and continues from there", async () => {
    const devices = Array.from({ length: 2000 }, (_, i) => `root.w.d${i}`);
    for (let from = 0; from < devices.length; from += 100) {
      const some = devices.slice(from, from + 100);
      await at.during(
        Promise.all(some.map((device) => session.execute(`INSERT INTO ${device}(time, s) VALUES (1, 1)`))),
      );
    }
    const alter = "ALTER DEVICE root.w UPSERT TAGS(k=1)";
    const error = await refusal(run(alter, 30));
    const changed = Number(await at.rows("COUNT TIMESERIES root.w WHERE k = 1"));
    expect(error).toMatch(new RegExp(`^QUERY_TIMEOUT.*At least ${changed} series`));
    expect((await run(alter)).notes).toContain(`changed ${2000 - changed} of 2000`);
  });

  it("fails in read-only mode", async () => {
    await at.sql("SET SYSTEM TO READONLY");
    const error = await refusal(at.sql("ALTER DEVICE root.a UPSERT TAGS(k=1)"));
    await at.sql("SET SYSTEM TO WRITABLE");
    expect(error).toMatch(/^READ_ONLY/);
  });
});

describe("a later series of a tagged device", () => {
  let devices = 0;

  /** Runs the statements on a new device `$`, whose series `a` has a tag of its own. */
  async function after(...statements: string[]): Promise<string[]> {
    const device = `root.later.d${devices++}`;
    const setup = [
      "CREATE TIMESERIES $.a DOUBLE TAGS(unit=C)",
      "INSERT INTO $(time, a) VALUES (1, 1)",
      "ALTER DEVICE $ UPSERT TAGS(line=keep)",
    ];
    let undo = "";
    for (const sql of [...setup, ...statements]) {
      const { notes } = await run(sql === "UNDO" ? undo : sql.replaceAll("$", device));
      undo = /UNDO DELETION \d+/.exec(notes)?.[0] ?? undo;
    }
    return properties(device);
  }

  const A = "a {line:keep,unit:C} -";
  const INSERT = "INSERT INTO $(time, b) VALUES (1, 1)";

  it.each([
    INSERT,
    "INSERT INTO $(b) VALUES ('x')",
    "CREATE TIMESERIES $.b INT32",
    "CREATE ALIGNED TIMESERIES $(b INT32)",
    "SELECT a INTO $(b) FROM $",
  ])("inherits only the tags of the device: %s", async (sql) => {
    expect(await after(sql, "DELETE TIMESERIES $ WHERE TAGS(line) != 'keep'")).toEqual([A, "b {line:keep} -"]);
  });

  it.each([
    [["CREATE TIMESERIES $.b INT32 TAGS(line=own)"], [A, "b {line:own} -"]],
    [
      ["ALTER TIMESERIES $.a SET line=own", INSERT],
      ["a {line:own,unit:C} -", "b {line:keep} -"],
    ],
    [
      ["ALTER TIMESERIES $.a DROP line", "ALTER DEVICE $ DROP TAGS(line)", INSERT],
      ["a {unit:C} -", "b - -"],
    ],
    [
      ["ALTER DEVICE $ UPSERT TAGS(unit=C)", INSERT],
      [A, "b {line:keep,unit:C} -"],
    ],
    [
      ["ALTER DEVICE $ UPSERT TAGS(line=x) ATTRIBUTES(n=1) WITHOUT TIMESERIES", INSERT],
      [A, "b {line:x} {n:1}"],
    ],
    [["DELETE TIMESERIES $.a", INSERT], ["b - -"]],
    [
      ["DELETE TIMESERIES $.a", "UNDO", INSERT],
      [A, "b {line:keep} -"],
    ],
    [
      [INSERT, "DELETE TIMESERIES $.a", "ALTER DEVICE $ UPSERT TAGS(line=x)", "UNDO"],
      ["a {line:x,unit:C} -", "b {line:x} -"],
    ],
    [
      ["DELETE TIMESERIES $.a", INSERT, "UNDO"],
      [A, "b {line:keep} -"],
    ],
    [
      ["DELETE TIMESERIES $.a", "INSERT INTO $(time, a) VALUES (2, 2)", "UNDO", INSERT],
      [A, "b {line:keep} -"],
    ],
    [
      [INSERT, "DELETE TIMESERIES $.a", "ALTER DEVICE $ DROP TAGS(line)", "UNDO"],
      ["a {unit:C} -", "b - -"],
    ],
  ])("follows %j", async (statements, expected) => {
    expect(await after(...statements)).toEqual(expected);
  });

  it("inherits while the device is being tagged", async () => {
    await insert("root.race.d");
    const alter = session.execute("ALTER DEVICE root.race.d UPSERT TAGS(raced=1)");
    for (let i = 0; i < 10; i++) await at.sql(`CREATE TIMESERIES root.race.d.t${i} INT32`);
    await at.during(alter);
    expect(await at.rows("COUNT TIMESERIES root.race WHERE raced = 1")).toEqual(["11"]);
  });

  it("inherits after a split, and in a restored cluster", async () => {
    const node = await backingUp({ nodes: 1 });
    await node.sql("ALTER DEVICE root.a UPSERT TAGS(k=1)");
    const running = node.cluster.node(0).node?.cluster;
    assert(running !== undefined, "the node runs");
    const groups = running.metaState.table.groups.length;
    await node.during(running.coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 }));
    await node.cluster.runUntil(() => running.metaState.table.groups.length === 2 * groups, 60_000, "groups split");
    await node.backUp();
    for (const client of [node, await node.connect(await node.restored(1))]) {
      await client.sql(...DEVICES.map((device) => `INSERT INTO ${device}(time, later) VALUES (1, 1)`));
      expect(await client.rows("COUNT TIMESERIES root.a WHERE k = 1")).toEqual(["24"]);
    }
  });
});

describe("SELECT INTO … WITH TAGS", () => {
  const ALL = ["d.motor.s0 {line:a} -", "d.s0 {line:a,unit:C} {serial:7}"];
  let copies = 0;

  beforeAll(async () => {
    await at.sql(
      "CREATE TIMESERIES root.old.d.s0(temp) DOUBLE TAGS(unit=C) ATTRIBUTES(serial=7)",
      "CREATE TIMESERIES root.old.d.empty DOUBLE",
    );
    for (const device of ["root.old.d", "root.old.d.motor"]) await insert(device);
    await at.sql("ALTER DEVICE root.old UPSERT TAGS(line=a)");
  });

  it.each([
    ["** INTO NEW.::(::) FROM root.old WITH TAGS", ALL],
    ["* INTO NEW.d.::(::) FROM root.old.d WITH TAGS", ALL],
    ["* INTO NEW.::(::) FROM root.old.** ALIGN BY DEVICE WITH TAGS", ALL],
    ["temp INTO NEW.d(s0) FROM root.old.d WITH TAGS", ALL.slice(1)],
    ["s0 AS x INTO NEW.d.s0 FROM root.old.d WITH TAGS", ALL.slice(1)],
    ["temp AS x INTO NEW.d(s0) FROM root.old.d ALIGN BY DEVICE WITH TAGS", ALL.slice(1)],
    ["s0 INTO NEW.d(s0) FROM root.old.d", ["d.s0 - -"]],
  ])("SELECT %s", async (sql, expected) => {
    const target = `root.new${copies++}`;
    await run(`SELECT ${sql.replace("NEW", target)}`);
    expect(await properties(target)).toEqual(expected);
  });

  it("says what it has not copied", async () => {
    const { notes } = await run("SELECT ** INTO root.noted.::(::) FROM root.old WITH TAGS");
    expect(notes).toMatch(/to 2 series; 1 target received no points.*aliases of 1 series/);
  });
});

it("ALTER DEVICE completes when a node has just failed", async () => {
  at.cluster.node(0).kill();
  expect((await run("ALTER DEVICE root.a UPSERT TAGS(k=2)")).affected).toBe(12);
  expect(await at.rows("COUNT TIMESERIES root.a WHERE k = 2")).toEqual(["12"]);
});

it("both statements check ALTER_TIMESERIES before they write", async () => {
  const node = await backingUp({ nodes: 1 });
  await node.sql("ALTER USER root SET PASSWORD 'secret'");
  const root = await node.connect(node.cluster, { user: "root", password: "secret" });
  const grant = (privilege: string) => root.sql(`GRANT USER ann PRIVILEGES ${privilege}`);
  await root.sql("CREATE USER ann 'secret'");
  await grant("ALTER_TIMESERIES ON root.a.d1");
  const ann = await node.connect(node.cluster, { user: "ann", password: "secret" });
  expect(await refusal(ann.sql("ALTER DEVICE root.a.* UPSERT TAGS(k=1)"))).toMatch(/^NO_PERMISSION/);
  await ann.sql("ALTER DEVICE root.a.d1 UPSERT TAGS(k=1)");
  expect(await root.rows("COUNT TIMESERIES WHERE k = 1")).toEqual(["1"]);

  await root.sql("ALTER DEVICE root.a UPSERT TAGS(k=1)", "CREATE DATABASE root.b");
  await grant("READ_TIMESERIES ON root.a.d1");
  await grant("INSERT_TIMESERIES ON root.b");
  const copy = "SELECT ** INTO root.b.::(::) FROM root.a WITH TAGS";
  expect(await refusal(ann.sql(copy))).toMatch(/^NO_PERMISSION.*ALTER_TIMESERIES/);
  expect(await root.rows("COUNT TIMESERIES root.b")).toEqual(["0"]);
  await grant("ALTER_TIMESERIES ON root.b");
  await ann.sql(copy);
  expect(await root.rows("COUNT TIMESERIES root.b WHERE k = 1")).toEqual(["1"]);
});

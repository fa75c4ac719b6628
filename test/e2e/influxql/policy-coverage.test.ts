import { rmSync } from "node:fs";
import { join } from "node:path";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type DoctorReport, operate, type Session } from "@ringtide/client";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { type Finished, runScript, Script, temporaryDirectory } from "../../support/scripts.ts";
import { basic } from "../http/support.ts";
import { InfluxClient } from "./support.ts";

/* Whatever takes the path of a database covers its retention policies, or names those that it omits. */

const PASSWORD = "correct-horse-42";
const directory = temporaryDirectory();
let source: LocalClusterState;
let target: LocalClusterState;
let session: Session;
let address: string;

beforeAll(async () => {
  [source, target] = await Promise.all([startTestCluster({ nodes: 1 }), startTestCluster({ nodes: 1 })]);
  address = rpcAddresses(source).join();
  session = await connect({ addresses: [address] });
});
afterAll(async () => {
  await session.close();
  await Promise.all([source, target].map(endTestCluster));
  rmSync(directory, { recursive: true });
});

async function notesOf(sql: string): Promise<string> {
  const result = await session.execute(sql);
  await result.toArray();
  return result.notes.join("\n");
}

async function cellsOf(sql: string): Promise<readonly unknown[]> {
  return (await (await session.execute(sql)).toArray()).flatMap(({ values }) => values);
}

async function valuesOf(client: InfluxClient, from = "m"): Promise<readonly unknown[]> {
  return (await client.rows(`SELECT v FROM ${from}`)).map(([, v]) => v);
}

async function newDefault(client: InfluxClient, policy: string): Promise<string> {
  return (
    await client.ask(`CREATE RETENTION POLICY ${policy} ON ${client.database} DURATION INF REPLICATION 1 DEFAULT`)
  ).text;
}

/** Writes 1 to `autogen`, 2 to the default policy `month`, and 3 to `year`. */
async function threePolicies(database: string): Promise<InfluxClient> {
  const client = new InfluxClient(source, database);
  await client.write("m,host=a v=1 1");
  await newDefault(client, "month");
  await client.write("m,host=a v=2 2");
  await client.write("m,host=a v=3 3", { rp: "year" });
  return client;
}

function omission(database: string): string {
  return `root.${database} does not include the retention policies root.${database}/month (the default), root.${database}/year`;
}

async function userOf(database: string, name: string, path: string): Promise<InfluxClient> {
  await session.execute(`CREATE USER ${name} '${PASSWORD}'`);
  await session.execute(`GRANT READ_TIMESERIES, INSERT_TIMESERIES ON ${path} TO USER ${name}`);
  return new InfluxClient(source, database, basic(name, PASSWORD));
}

/** Runs statements as a user who may create alerts, and may read only these paths. */
async function asOwner(name: string, paths: readonly string[]): Promise<Session> {
  await session.execute(`CREATE USER ${name} '${PASSWORD}'`);
  for (const path of paths)
    await session.execute(`GRANT USER ${name} PRIVILEGES READ_TIMESERIES, CREATE_CONTINUOUS_QUERY ON ${path}`);
  const own = await connect({ addresses: [address], user: name, password: PASSWORD });
  onTestFinished(() => own.close());
  return own;
}

async function doctor(): Promise<string> {
  const { problems, remarks = [] } = await operate<DoctorReport>(addressOf(address), { do: "doctor" });
  return [...problems, ...remarks]
    .map(({ text }) => text)
    .filter((text) => text.includes("retention polic"))
    .join("\n");
}

/** The paths must follow. */
function syncFlags(): readonly string[] {
  return [
    "--data_dirs",
    source.nodes[0]?.dataDirectory ?? "",
    "--home",
    source.directory,
    "--server_port",
    String(addressOf(target.nodes[0]?.sync ?? "").port),
    "--sync_storage_groups",
  ];
}

function alertOn(name: string, paths: string): string {
  return `CREATE ALERT ${name} ON ${paths} WHEN last_value(v) > 90 OVER 5m EVERY 1m NOTIFY ops`;
}

it("statements name the policies that they omit, and do not reach them", async () => {
  const client = await threePolicies("s");
  const reader = await userOf("s", "narrow", "root.s");
  await session.execute("CREATE SCHEMA TEMPLATE pump (v DOUBLE)");
  expect(await notesOf("SELECT v FROM root.s.**, root.s/month.**")).toBe("");
  expect(await notesOf("SELECT v FROM root.s/year.**")).toBe("");
  for (const sql of [
    "SELECT v FROM root.s.**",
    "SHOW TIMESERIES root.s",
    "SELECT v INTO root.copy.d(v) FROM root.s.m.host:a",
    "GRANT DELETE_TIMESERIES ON root.s TO USER narrow",
    "EXPLAIN DELETE FROM root.s.** WHERE TAGS(host) = 'a'",
    "DELETE FROM root.s.** WHERE TAGS(host) = 'a'",
    "DELETE TIMESERIES root.s.m.**",
    "SET SCHEMA TEMPLATE pump TO root.s.pumps",
    "SET TTL TO root.s 1d",
    "DROP DATABASE root.s",
  ])
    expect.soft(await notesOf(sql), sql).toContain(omission("s"));
  await expect(session.execute("DROP DATABASE root.s")).rejects.toThrow(omission("s"));
  expect([await valuesOf(client), await valuesOf(client, "year.m")]).toEqual([[2], [3]]);
  await expect(reader.write("m v=1 1")).rejects.toThrow("403");
});

it("a change of the default names what it affects, and doctor does until that is corrected", async () => {
  const client = new InfluxClient(source, "c");
  const archive = (path: string) =>
    operate(addressOf(address), {
      do: "createExport",
      path,
      mode: "FULL",
      isArchive: true,
      destination: `file://${directory}/${path}`,
    });
  await client.write("m v=1 1");
  const owner = await asOwner("bert", ["root.c"]);
  await owner.execute(alertOn("hot", "root.c.**"));
  await session.execute("CREATE CQ means BEGIN SELECT avg(v) INTO root.means.m(v) FROM root.c.m GROUP BY (1h) END");
  await client.series("CREATE CONTINUOUS QUERY sums ON c BEGIN SELECT sum(v) INTO n FROM m GROUP BY time(1h) END");
  await userOf("c", "anna", "root.c");
  await userOf("c", "whole", "root.c");
  await client.series("GRANT ALL ON c TO whole");
  await archive("root.c");
  const names = ["alert hot", "continuous query means", "sums", "archive of root.c", "user anna"];
  for (const text of [await newDefault(client, "month"), await doctor()]) {
    for (const name of names) expect(text).toContain(name);
    expect(text).not.toContain("whole");
  }
  expect((await cellsOf("SHOW ALERTS")).join()).toContain("root.c/month (the default)");
  expect(await notesOf("SHOW CONTINUOUS QUERIES")).toContain("means misses new points");

  await session.execute("GRANT READ_TIMESERIES ON root.c/month TO USER bert");
  await session.execute("GRANT READ_TIMESERIES, INSERT_TIMESERIES ON root.c/month TO USER anna");
  await archive("root.c/month");
  expect(await doctor()).not.toMatch(/hot|anna|archive/);
  for (const text of [await newDefault(client, "week"), await doctor()]) expect(text).toContain("alert hot");
  for (const path of ["root.c", "root.c/month"]) await operate(addressOf(address), { do: "deleteExport", path });
});

it("an alert follows the default, as far as its owner and its readers may", async () => {
  const client = new InfluxClient(source, "w");
  const rule = (name: string, when: string): string => `CREATE ALERT ${name} ON root.w.** WHEN ${when} OVER 2s`;
  const HOT = "last_value(locf(v)) > 90";
  const firing = async (as = session, sql = "SHOW FIRING ALERTS"): Promise<string[]> =>
    (await (await as.execute(sql)).toArray())
      .map(({ values }) => `${values[0]} ${values[1]}`)
      .filter((row) => row.startsWith("w_"));
  await client.write(["oven v=95", "stayed v=20"]);
  const limited = await asOwner("w_limited", ["root.w"]);
  await session.execute("GRANT USER w_limited PRIVILEGES MONITOR ON root");
  await limited.execute(rule("w_limited", HOT));
  await session.execute(rule("w_hot", HOT));
  await session.execute(rule("w_quiet", "SILENT(v)"));
  const response = await newDefault(client, "month");
  expect(response).toContain("alert w_limited");
  expect(response).not.toMatch(/w_hot|w_quiet/);
  expect(await notesOf(rule("later", HOT))).toMatch(/^(?!.*does not include).*also watches.*root.w\/month.\*\*/s);

  const afterWrite = async (): Promise<string[]> => {
    await client.write("oven v=96");
    return await firing();
  };
  const expected = (policy: string) => [
    `w_hot root.w/${policy}.oven`,
    "w_limited root.w.oven",
    "w_quiet root.w.stayed",
  ];
  await expect.poll(afterWrite, { interval: 200 }).toEqual(expected("month"));
  expect(await firing(limited)).toEqual(["w_limited root.w.oven"]);

  await newDefault(client, "week");
  await expect.poll(afterWrite, { interval: 200 }).toEqual(expected("week"));
  await session.execute("GRANT READ_TIMESERIES ON root.w/week TO USER w_limited");
  await expect.poll(afterWrite, { interval: 200 }).toContain("w_limited root.w/week.oven");
  expect((await firing(limited, "SHOW ALERT HISTORY")).join()).not.toContain("month");
  for (const name of ["w_hot", "w_quiet", "w_limited", "later"]) await session.execute(`DROP ALERT ${name}`);
});

it("a tag set with values of a default policy is shown only to its readers, also after another default", async () => {
  const client = new InfluxClient(source, "t");
  await client.write("oven,site=early v=95");
  const owner = await asOwner("t_owner", ["root.t", "root.t/month"]);
  const reader = await asOwner("t_reader", ["root.t", "root.t/week"]);
  await session.execute("GRANT USER t_reader PRIVILEGES MONITOR ON root");
  const rule = "ON root.t.** BY TAGS(site) WHEN max_value(v) > 90 OVER 2s";
  await owner.execute(`CREATE ALERT t_hot ${rule} EVERY 1s`);
  await owner.execute(`CREATE ALERT t_slow ${rule} FOR 1h EVERY 1s`);
  const seenBy = async (as: Session): Promise<string> => {
    const lists = ["SHOW ALERT HISTORY", "SHOW FIRING ALERTS", "SHOW PENDING ALERTS"];
    const results = await Promise.all(lists.map(async (sql) => (await as.execute(sql)).toArray()));
    return results.flatMap((rows) => rows.map(({ values }) => values.join(" "))).join("\n");
  };
  const untilSeen = async (lines: readonly string[], ...patterns: RegExp[]): Promise<void> => {
    const isSeen = async (): Promise<boolean> => {
      await client.write(lines);
      const text = await seenBy(session);
      return patterns.every((pattern) => pattern.test(text));
    };
    await expect.poll(isSeen, { interval: 200 }).toBe(true);
  };
  await untilSeen(["oven,site=early v=95", "oven,site=kept v=96"], /t_hot site=early/, /t_hot site=kept/);
  await newDefault(client, "month");
  const lines = ["oven,site=early v=12.25", "oven,site=late v=97.25"];
  await untilSeen(lines, /t_hot site=early.*12\.25/, /t_hot site=late/, /t_slow site=late/);
  expect(await seenBy(owner)).toContain("97.25");

  await newDefault(client, "week");
  await session.execute("REVOKE READ_TIMESERIES ON root.t/month FROM USER t_owner");
  for (const as of [reader, owner]) {
    const text = await seenBy(as);
    expect(text).not.toMatch(/(12|97)\.25|site=late/);
    expect(text).toContain("t_hot site=kept");
  }
  for (const name of ["t_hot", "t_slow"]) await session.execute(`DROP ALERT ${name}`);
  expect(await seenBy(reader)).not.toMatch(/(12|97)\.25|site=late/);
});

it("doctor fails for rules on a former default only if their input has moved", async () => {
  const client = new InfluxClient(source, "f");
  await client.write(["m v=1 1", "rare v=1 1"]);
  const owner = await asOwner("fred", ["root.f"]);
  await owner.execute(alertOn("watching", "root.f.**"));
  await owner.execute(alertOn("unmoved", "root.f.rare"));
  await session.execute("CREATE CQ rollup BEGIN SELECT avg(v) INTO root.rollup.m(v) FROM root.f.m GROUP BY (1h) END");
  await newDefault(client, "month");
  const problems = async (): Promise<string> => {
    const report = await operate<DoctorReport>(addressOf(address), { do: "doctor" });
    expect(JSON.stringify(report)).toContain("alert watching");
    expect(JSON.stringify(report.remarks)).toContain("alert unmoved");
    expect(JSON.stringify(report)).not.toContain("not checked");
    return report.problems.flatMap(({ text }) => (text.startsWith("root.f ") ? text : [])).join();
  };
  expect(await problems()).toBe("");
  await client.write("m v=2 2");
  expect(await problems()).toMatch(/alert watching.*continuous query rollup/);
  await client.write("m v=3 3", { rp: "autogen" });
  await client.write("m v=4 4");
  expect(await problems()).toBe("");
});

it("exports name the policies that they omit", async () => {
  const client = await threePolicies("e");
  const parquet = await runScript("export-parquet.sh", [
    "-h",
    address,
    "--archive",
    "-t",
    "root.e",
    join(directory, "lake"),
  ]);
  expect.soft(parquet).toMatchObject({ code: 0, err: expect.stringContaining(omission("e")) });
  await client.series("ALTER RETENTION POLICY autogen ON e DEFAULT");
  const csv = await runScript("export-csv.sh", ["-h", address, "-t", directory, "-q", "SELECT v FROM root.e.**"]);
  expect(csv).toMatchObject({ code: 0, err: expect.stringContaining("policies root.e/month, root.e/year") });
  expect(await doctor()).toContain("the export of root.e does not include");
});

it("restore --into restores all policies and the default, but keeps a default that the target has chosen", async () => {
  await threePolicies("r");
  const store = join(directory, "backups");
  expect(await runScript("backup.sh", ["--to", store, "-h", address])).toMatchObject({ code: 0 });
  const restore = (...flags: string[]): Promise<Finished> =>
    runScript("restore.sh", ["--from", store, "--into", rpcAddresses(target).join(), "-sg", ...flags]);
  expect(await restore("root.r", "--as", "root.old")).toMatchObject({ code: 0 });
  const old = new InfluxClient(target, "old");
  expect(await valuesOf(old)).toEqual([2]);
  expect([await valuesOf(old, "autogen.m"), await valuesOf(old, "year.m")]).toEqual([[1], [3]]);

  const own = new InfluxClient(target, "r");
  await own.series("CREATE DATABASE r WITH NAME year");
  expect((await restore("root.r")).err).toContain("root.r/month was not copied");
  expect(await valuesOf(own)).toEqual([3]);
  expect((await restore("root.r", "--as", "root.deep.er")).err).toContain(omission("r"));
  expect((await restore("root.r/autogen", "--as", "root.one")).out).toMatch(/^wrote 1 point .* to root.one,.*\n$/);
});

it("sync carries the default until the target chooses its own, and names the policies that it omits", async () => {
  const client = await threePolicies("y");
  const copy = new InfluxClient(target, "y");
  const flags = syncFlags();
  const sync = async (): Promise<string> => {
    const { code, out, err } = await runScript("start-sync-client.sh", [...flags, "root.y,root.y/month", "--once"]);
    expect(code, err).toBe(0);
    return out + err;
  };
  expect.soft(await sync()).toContain("root.y does not include the retention policy root.y/year");
  expect(await valuesOf(copy)).toEqual([2]);
  await client.series("ALTER RETENTION POLICY autogen ON y DEFAULT");
  await sync();
  expect(await valuesOf(copy)).toEqual([1]);
  const verified = await runScript("start-sync-client.sh", [...flags, "root.y,root.y/month", "--verify", "root.y"]);
  expect(verified.err).toContain("root.y/month, root.y/year: only the named path is compared");
  await copy.series("ALTER RETENTION POLICY month ON y DEFAULT");
  expect(await sync()).toContain("root.y was not copied");
  expect(await valuesOf(copy)).toEqual([2]);

  expect((await client.ask("ALTER RETENTION POLICY year ON y DEFAULT")).text).toContain("sync_storage_groups");
  const running = new Script("start-sync-client.sh", [...flags, "root.y"]);
  onTestFinished(() => running.end());
  await expect.poll(doctor).toMatch(/sync client.*root.y\/year \(the default\)/);
  const { out } = await runScript("nodetool.sh", ["-h", address, "doctor"]);
  expect(out).toContain("note: the sync client");
  expect((await runScript("nodetool.sh", ["-h", address, "sync"])).out).not.toContain("cannot send");
});

describe("after CREATE DATABASE x WITH NAME raw", () => {
  it("SQL finds the points under both paths, and shows them as it was asked", async () => {
    const client = new InfluxClient(source, "x");
    await client.series("CREATE DATABASE x WITH NAME raw");
    await client.write(["m v=1 1", "m v=2 2", 't device="root.x/raw.m" 1']);
    for (const top of ["root.x/raw", "root.x"]) {
      const result = await session.execute(`SELECT sum(v) FROM ${top}.m WHERE ${top}.m.v > 0`);
      expect(await result.toArray()).toMatchObject([{ values: [3] }]);
      expect(result.columns).toMatchObject([{ name: `sum(${top}.m.v)` }]);
      expect(await cellsOf(`SELECT v FROM ${top}.** LIMIT 1 ALIGN BY DEVICE`)).toEqual([`${top}.m`, 1]);
      expect(await cellsOf(`SELECT device FROM ${top}.t ALIGN BY DEVICE`)).toEqual([`${top}.t`, "root.x/raw.m"]);
      expect(await cellsOf(`SELECT v*10 FROM ${top}.m WHERE ${top}.m.v-1 > 0`)).toEqual([20]);
      expect(await cellsOf(`SELECT LAST v FROM ${top}.m`)).toContain(`${top}.m.v`);
      expect(await cellsOf(`SHOW TIMESERIES ${top}.m`)).toContain(`${top}.m.v`);
    }
    await session.execute(alertOn("aliased", "root.x.**"));
    expect(await cellsOf("SHOW ALERTS")).toContain(alertOn("aliased", "root.x/raw.**"));
    await session.execute("CREATE SUBSCRIPTION aliased ON root.x.**");
    expect(await cellsOf("SHOW SUBSCRIPTIONS")).toContain("root.x/raw.**");
    await session.execute("DROP SUBSCRIPTION aliased");
    await session.execute("CREATE CQ hourly BEGIN SELECT avg(v) INTO root.hourly.m(v) FROM root.x.m GROUP BY (1h) END");
    expect((await cellsOf("SHOW CONTINUOUS QUERIES")).join()).toContain("FROM root.x/raw.m GROUP");
    expect(await notesOf("DELETE FROM root.x.m.v WHERE time = 1")).toContain(
      "stands for the retention policy root.x/raw",
    );
    expect(await valuesOf(client, "raw.m")).toEqual([2]);
    await client.write("m v=-127 3");
    await session.execute("DELETE FROM root.x.m WHERE v = -127");
    expect(await valuesOf(client)).toEqual([2]);
    await session.execute("FLUSH root.x");
    await session.execute("SET TTL TO root.x 5200w");
    expect(await client.rows("SHOW RETENTION POLICIES")).toEqual([["raw", "873600h0m0s", "168h0m0s", 1, true]]);

    await session.execute("INSERT INTO root.x.own(time, v) VALUES (1, 7)");
    expect([await cellsOf("SELECT v FROM root.x.own"), await cellsOf("SELECT v FROM root.x.m")]).toEqual([[7], [2]]);
    expect(await notesOf("DROP DATABASE root.x")).toContain("does not include the retention policy root.x/raw");
    expect(await valuesOf(client)).toEqual([2]);
  });

  it.each([
    ["d1", "DROP DATABASE root.d1"],
    ["d2", "DELETE TIMESERIES root.d2.**"],
    ["d3", "DELETE FROM root.d3.m.v WHERE time < 9"],
    ["d4", "SET TTL TO root.d4 1h"],
  ])("once %s has had autogen, %s never reaches raw", async (database, sql) => {
    const client = new InfluxClient(source, database);
    await client.series(`CREATE DATABASE ${database} WITH NAME raw`);
    await client.write("m v=1 1");
    await session.execute(`INSERT INTO root.${database}.own(time, v) VALUES (1, 7)`);
    for (const each of [sql, `DROP DATABASE root.${database}`, sql])
      expect(await notesOf(each).catch(String)).toContain(`does not include the retention policy root.${database}/raw`);
    expect(await cellsOf(`SELECT v FROM root.${database}.m`)).toEqual([1]);
  });

  it("queries and doctor name raw if an insert hides it, even under another default", async () => {
    const client = new InfluxClient(source, "h");
    await client.series("CREATE DATABASE h WITH NAME raw");
    await client.write("m v=1 1");
    await session.execute("INSERT INTO root.h.m(time, v) VALUES (2, 7)");
    for (const policy of ["raw", "autogen"]) {
      await client.series(`ALTER RETENTION POLICY ${policy} ON h DEFAULT`);
      expect.soft(await notesOf("SELECT v FROM root.h.m"), policy).toContain("root.h/raw");
    }
    expect(await doctor()).toContain("hide those of the retention policy root.h/raw");
  });

  it("an insert into root.x says that InfluxQL reads another policy", async () => {
    const client = new InfluxClient(source, "i");
    await client.series("CREATE DATABASE i WITH NAME raw");
    expect(await notesOf("INSERT INTO root.i.m(time, v) VALUES (1, 1)")).toContain("insert into root.i/raw.m");
    expect(await notesOf("INSERT INTO root.i/raw.m(time, v) VALUES (2, 2)")).toBe("");
    expect([await valuesOf(client, "autogen.m"), await valuesOf(client)]).toEqual([[1], [2]]);
  });

  it("restore --into and sync say that they do not copy the alias", async () => {
    const client = new InfluxClient(source, "a");
    await client.series("CREATE DATABASE a WITH NAME raw");
    await client.write("m v=1 1");
    const store = join(directory, "aliased");
    expect(await runScript("backup.sh", ["--to", store, "-h", address])).toMatchObject({ code: 0 });
    const into = rpcAddresses(target).join();
    const restored = await runScript("restore.sh", [
      "--from",
      store,
      "--into",
      into,
      "-sg",
      "root.a",
      "--as",
      "root.b",
    ]);
    expect.soft(restored.err).toContain("the alias root.b of the retention policy root.b/raw is not copied");
    const synced = await runScript("start-sync-client.sh", [...syncFlags(), "root.a/raw", "--once"]);
    expect(synced.err).toContain("the alias root.a of the retention policy root.a/raw is not copied");
    for (const copy of ["a", "b"]) expect(await valuesOf(new InfluxClient(target, copy))).toEqual([1]);
  });

  it("a grant on root.x covers that policy, but no later default", async () => {
    const client = new InfluxClient(source, "g");
    const whole = await userOf("g", "early", "root.g");
    expect.soft((await client.ask("CREATE DATABASE g WITH NAME raw")).text).toContain("grants on root.g also apply");
    const part = await userOf("g", "partial", "root.g.m");
    await whole.write(["m v=1 1", "hidden v=9 1"]);
    expect(await valuesOf(part, "/.*/")).toEqual([1]);
    await expect(part.write("hidden v=1 1")).rejects.toThrow("403");
    const own = await connect({ addresses: [address], user: "partial", password: PASSWORD });
    onTestFinished(() => own.close());
    expect(await (await own.execute("SELECT v FROM root.g.**")).toArray()).toMatchObject([{ values: [1] }]);
    expect(await newDefault(client, "month")).toContain("user early");
    await expect(whole.write("m v=2 2")).rejects.toThrow("403");
    await session.execute("REVOKE INSERT_TIMESERIES ON root.g FROM USER early");
    await expect(whole.write("m v=2 2", { rp: "raw" })).rejects.toThrow("403");
  });
});

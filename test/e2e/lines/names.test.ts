/** The names that senders choose: odd ones, long ones, and the advice on deleting them. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session, sql } from "@ringtide/client";
import { splitSeries, withQuotedEnd } from "@ringtide/common";
import { amount } from "@ringtide/testkit/testing";
import fc from "fast-check";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { succeeded } from "../../support/backups.ts";
import { NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { ODD_NAME } from "../../support/odd-names.ts";
import { runScript } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { sendWithRetries, urlOf } from "../http/support.ts";

let cluster: LocalClusterState;
let session: Session;

beforeAll(async () => {
  cluster = await sharedCluster();
  session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
});
afterAll(() => session.close());

async function post(target: string, body: string): Promise<string> {
  const { status, text } = await sendWithRetries(`${urlOf(cluster)}${target}`, body);
  return `${status} ${text}`;
}

async function write(database: string, lines: readonly string[]): Promise<void> {
  expect(await post(`/write?db=${database}&precision=ms`, lines.join("\n"))).toBe("204 ");
}

async function rows(...statement: Parameters<Session["execute"]>): Promise<string[][]> {
  return (await (await session.execute(...statement)).toArray()).map(({ values }) => values.map(String));
}

const influxql = (database: string, query: string) => post(`/query?db=${database}&q=${encodeURIComponent(query)}`, "");
const tool = (script: string, ...flags: string[]) =>
  succeeded(runScript(script, ["-p", rpcAddresses(cluster)[0]?.split(":")[1] ?? "", ...flags]));

it("a deletion of d:a--b leaves d:a alone", async () => {
  await write("db", ["x,d=a v=1 1", "x,d=a v=1 9", "x,d=a--b v=1 1", "x,d=a--b v=1 9"]);
  expect(await post("/sql", "DELETE FROM root.db.x.d:a--b.v WHERE time < 5")).toMatch(/^200/);
  expect(await rows("SELECT count(v) FROM root.db.x.* ALIGN BY DEVICE")).toEqual([
    ["root.db.x.d:a", "2"],
    ["root.db.x.d:a--b", "1"],
  ]);
});

it("every printed path selects, copies and deletes only itself", async () => {
  const names = [...new Set(["a", "a--", "a\u00a0", ...fc.sample(ODD_NAME, amount(15, 300))])];
  const escaped = names.map((name) => name.replaceAll(/[, ]/g, "\\$&"));
  await write(
    "odd",
    escaped.flatMap((name, n) => [1, 9].map((time) => `x,d=${name} v${name.replaceAll('"', "")}=${n}i ${time}`)),
  );
  const printed = await rows("SELECT LAST * FROM root.odd");
  expect(printed).toHaveLength(names.length);
  for (const [path = "", value] of printed) {
    const { device, measurement } = splitSeries(path);
    expect((await rows(`SHOW TIMESERIES ${path}`)).map(([found]) => found)).toEqual([path]);
    expect(await rows(`SELECT * FROM ${device} WHERE time > ?`, { parameters: [5] }), path).toEqual([[value]]);
    expect(await rows(sql`SELECT ${sql.path(measurement)} FROM ${sql.path(device)} LIMIT 1`), path).toEqual([[value]]);
    await session.execute(`SELECT * INTO ${device.replace("odd", "copy")}(::) FROM ${device}`);
  }
  const copies = await rows("SELECT LAST * FROM root.copy");
  expect(copies.map(([path = "", ...rest]) => [path.replace("copy", "odd"), ...rest])).toEqual(printed);
  const deletions = printed.flatMap(([path = ""], n) =>
    n % 2 === 0 ? [] : `DELETE FROM ${withQuotedEnd(path)} WHERE time < 5`,
  );
  await tool("start-cli.sh", "-e", deletions.join("; "));
  expect(await rows("SELECT count(*) FROM root.odd")).toEqual([printed.map((_, n) => (n % 2 === 0 ? "2" : "1"))]);
});

it("a name that was meant otherwise is explained", async () => {
  await write("mixed", ["m a=true,b=false,r&&d=7i 1"]);
  expect(await rows("SELECT a && b FROM root.mixed.m -- comment")).toEqual([["false"]]);
  expect(await rows("SELECT r&&d FROM root.mixed.m")).toEqual([["7"]]);
  for (const statement of [
    "SELECT a&&b FROM root.mixed.m",
    "SELECT a FROM root.mixed.m--comment",
    "SELECT a FROM root.mixed.m--my comment",
    "DELETE FROM root.mixed.m.a--comment\nWHERE time < 5",
    "DELETE FROM root.mixed.m.a--old rows",
  ])
    await expect(rows(statement), statement).rejects.toThrow("put an ordinary space before a comment");
  expect((await session.execute("DELETE FROM root.*.m--comment")).notes.join()).toContain("was read as one path");
  expect(await rows("SELECT count(a) FROM root.mixed.m")).toEqual([["1"]]);
});

it("the deletion of a missing device with dashes leaves the device with the shorter name", async () => {
  await write("spare", ["pump v=1,w=2 1"]);
  await expect(session.execute("DELETE FROM root.spare.pump--old")).rejects.toThrow("was read as one path");
  await expect(session.execute("DELETE TIMESERIES root.spare.pump--new")).rejects.toThrow("was read as one path");
  expect(await rows("SELECT * FROM root.spare.pump")).toEqual([["1", "2"]]);
});

it("ALTER, grants and TTLs never reach the path before the dashes", async () => {
  await write("noted", ["m v=1,v--b=2 1"]);
  await session.execute("CREATE ROLE noted");
  const future = "ROLE noted PRIVILEGES READ_TIMESERIES ON root.noted--future";
  await session.execute(`GRANT ${future}`);
  expect((await rows("LIST PRIVILEGES OF ROLE noted")).join()).toContain("root.noted--future");
  await session.execute(`REVOKE ${future}`);
  await session.execute("DROP ROLE noted");
  for (const statement of [
    "DELETE FROM root.noted.m.v--b c",
    "DROP DATABASE root.noted--b c",
    "SET TTL TO root.noted--b c\n1000",
    "GRANT ROLE noted PRIVILEGES READ_TIMESERIES ON root.noted--night shift",
  ])
    await expect(session.execute(statement)).rejects.toMatchObject({ code: "SQL_SYNTAX" });
  for (const statement of [
    "ALTER TIMESERIES root.noted.m.v--unit\nADD TAGS unit=bar",
    "DROP DATABASE root.noted--tmp",
    "DELETE FROM root.noted--tmp",
  ])
    await expect(session.execute(statement)).rejects.toThrow("--");
  expect(await rows("SELECT * FROM root.noted.m")).toEqual([["1", "2"]]);
});

it("long tags are stored, queried, exported and imported", async () => {
  const labels = Array.from({ length: 22 }, (_, n) => `com.docker.compose.label${n}=${"x".repeat(25)}`).join();
  const values = [
    "y".repeat(2000),
    "表".repeat(16_000),
    ...Array.from({ length: amount(80, 1200) }, (_, n) => `${n}`.padEnd(16_000, "z")),
  ];
  const lines = [`docker,${labels} v=1 1`, ...values.map((value) => `m,t=${value} v=1 1`)];
  await write("long", lines);
  for (const query of [
    "SHOW TIMESERIES root.long",
    "SELECT LAST * FROM root.long",
    "SELECT v FROM root.long.** ALIGN BY DEVICE",
  ])
    expect((await rows(query)).length, query).toBe(lines.length);
  expect(await rows("SELECT sum(v) FROM root.long.m.** ALIGN BY TAGS(t)")).toHaveLength(values.length);
  for (const query of ["SHOW SERIES", "SHOW TAG VALUES WITH KEY = t", "SELECT sum(v) FROM m GROUP BY *"])
    expect((await influxql("long", query)).includes("表".repeat(16_000)), query).toBe(true);
  const conflicts = values.slice(0, 8).map((value) => `m,t=${value} v="text",w=1 2`);
  expect(await post("/write?db=long&precision=ms", conflicts.join("\n"))).toMatch(/^400 .*8 points were written/);

  const folder = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const before = await rows("SELECT LAST v FROM root.long.**");
  await tool("export-csv.sh", "-td", folder, "-q", "SELECT v FROM root.long.** ALIGN BY DEVICE");
  await session.execute("DELETE TIMESERIES root.long.**");
  await tool("import-csv.sh", "-f", folder);
  expect((await rows("SELECT LAST v FROM root.long.**")).join() === before.join()).toBe(true);
});

it("the advice for DROP SHARD has no wildcard or example name", async () => {
  expect(await influxql("db", "DROP SHARD 1")).toMatch(/^(?!.*(?:\.\*|root\.db|30d)).*is not supported in InfluxQL/s);
});

it("DROP SERIES deletes only the chosen host", async () => {
  await write("hosts", ["m,host=a v=1 1", "m,dc=x,host=a v=1 1", "m,host=b v=1 1", "n,host=a v=1 1"]);
  await influxql("hosts", "DROP SERIES FROM m WHERE host='a'");
  expect(await rows("SHOW DEVICES root.hosts")).toEqual([["root.hosts.m.host:b"], ["root.hosts.n.host:a"]]);
});

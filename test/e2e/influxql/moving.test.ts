import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import { beforeAll, expect, it } from "vitest";
import { startInflux } from "../../support/influxdb.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { send, urlOf } from "../http/support.ts";

/** Follows docs/moving-from-influxdb.md. */

const hasInflux = spawnSync("influxd", ["version"]).status === 0 && spawnSync("influx", ["-version"]).status === 0;
if (!hasInflux && process.env["INFLUXDB"] === "required") throw new Error("influxd and influx are not on the PATH");
if (!hasInflux) console.warn("SKIPPED: moving with InfluxDB's shell; it needs influxd and influx 1.6 on the PATH");

const DAY_START_S = Date.parse("2026-12-01T00:00:00Z") / 1000;

/** As in an export, each value has its own line, and the lines of a series are consecutive. */
function series(key: string, field: string, count: number, stepS: number, value: (i: number) => string): string[] {
  return Array.from({ length: count }, (_, i) => `${key} ${field}=${value(i)} ${DAY_START_S + i * stepS}000000000`);
}

const RAW = [
  ...["cpu,cpu=0,host=web1", "cpu,cpu=1,host=web1", "cpu,cpu=0,host=db\\ 1.local", "cpu"].flatMap((key, n) => [
    ...series(key, "idle", 30, 600 + 3000 * Number(n === 2), (i) => `${(i * 7 + n) % 11}.5`),
    ...series(key, "ticks", 30, 600, (i) => `${i + n}i`),
  ]),
  ...series("disk\\ io,path=/var", "used\\ %", 5, 60, (i) => `1e+0${i}`),
  ...series("log,host=web1", "text", 2, 60, (i) => `"a \\"b\\", ${i}"`),
  ...series("log,host=web1", "ok", 2, 60, () => "true"),
];
const YEAR = [
  ...series("cpu,host=web1", "idle", 3, -3600, (i) => `${i}`),
  ...series("cpu,host=web1", "ticks", 3, -3600, (i) => `${i}i`),
];

type Part = readonly [database: string, policy: string, lines: readonly string[]];

/** Builds a file in the format of `influx_inspect export`. */
function exported(...parts: readonly Part[]): string {
  const quoted = (name: string) => (/^\w+$/.test(name) ? name : `"${name}"`);
  return [
    "# INFLUXDB EXPORT: 1677-09-21T00:12:43Z - 2262-04-11T23:47:16Z",
    "# DDL",
    ...parts.map(([database, policy]) => `CREATE DATABASE ${quoted(database)} WITH NAME ${quoted(policy)}`),
    "# DML",
    ...parts.flatMap(([database, policy, lines]) => [
      `# CONTEXT-DATABASE:${database}`,
      `# CONTEXT-RETENTION-POLICY:${policy}`,
      "# writing tsm data",
      ...lines,
    ]),
    "",
  ].join("\n");
}

const withTwoPolicies = (database: string) => exported([database, "year", YEAR], [database, "autogen", RAW]);

let ringtide: string;

beforeAll(async () => {
  ringtide = urlOf(await sharedCluster({ nodes: 1 }), "influx");
});

async function ask(url: string, database: string, statement: string): Promise<unknown[][]> {
  const { text } = await send(`${url}/query?${new URLSearchParams({ db: database, q: statement, epoch: "s" })}`, "");
  const { results } = JSON.parse(text) as { results?: { error?: string; series?: Record<string, unknown>[] }[] };
  expect(
    results?.map(({ error }) => error),
    text,
  ).toEqual([undefined]);
  return (results?.[0]?.series ?? []).map(({ name, tags, columns, values }) => [name, tags, columns, values]);
}

async function countOf(database: string, policy: string): Promise<unknown> {
  const [[, , , values] = []] = await ask(ringtide, database, `SELECT count(idle) FROM "${policy}".cpu`);
  return (values as unknown[][] | undefined)?.[0]?.[1];
}

/** Repeats the request after 503, as the guide says. */
async function load(parameters: string, body: string | Uint8Array, headers = {}): Promise<string> {
  let answer = "";
  await expect
    .poll(async () => {
      const { status, text } = await send(`${ringtide}/write?${parameters}`, body, headers);
      answer = `${status} ${text}`;
      return status;
    })
    .not.toBe(503);
  return answer;
}

it("a posted export, plain or compressed, keeps its policies apart in the database of the request", async () => {
  const file = withTwoPolicies("old.name");
  expect(await load("db=plain", file)).toBe("204 ");
  expect(await load("db=packed", gzipSync(file), { "content-encoding": "gzip" })).toBe("204 ");
  for (const database of ["plain", "packed"])
    expect([await countOf(database, "autogen"), await countOf(database, "year")]).toEqual([120, 3]);
});

it("rp renames the only policy of an export", async () => {
  expect(await load("db=renamed&rp=autogen", exported(["telegraf", "two_weeks", RAW]))).toBe("204 ");
  expect(await countOf("renamed", "autogen")).toBe(120);
});

it("an export whose databases or policies would be mixed is refused before anything is written", async () => {
  const databases = exported(["a", "autogen", RAW], ["b.c", "autogen", RAW]);
  expect(await load("db=mixed", databases)).toMatch(/^400 .*line 4: the export has the databases .*a.* and .*b\.c/);
  expect(await load("db=mixed&rp=year", withTwoPolicies("a"))).toMatch(/^400 .*remove the policy from the URL;/);
  expect(JSON.stringify(await ask(ringtide, "", "SHOW DATABASES"))).not.toContain("mixed");
  const withoutHeader = databases.slice(databases.indexOf("# CONTEXT"));
  expect(await load("db=partly", withoutHeader)).toMatch(/^400 .*Lines before it may have been written/);
});

it("other statements in the header of an export are refused by line", async () => {
  const file = "# DDL\nCREATE RETENTION POLICY p ON d DURATION 1d REPLICATION 1\n# DML\ncpu idle=1 1\n";
  expect(await load("db=header", file)).toMatch(
    /^400 .*1 point was written: line 2: unable to parse 'CREATE RETENTION/,
  );
});

async function importWithShell(url: string, file: string | Uint8Array): Promise<void> {
  const home = mkdtempSync(join(tmpdir(), "import-"));
  const path = join(home, "export");
  writeFileSync(path, file);
  const { hostname, port } = new URL(url);
  const flags = ["-host", hostname, "-port", port, "-import", "-path", path];
  if (typeof file !== "string") flags.push("-compressed");
  // The shell does not retry after 503. It prints errors of the header without failing.
  const errors = () =>
    promisify(execFile)("influx", flags, { env: { PATH: process.env["PATH"], HOME: home } }).then(
      ({ stderr }) => stderr,
      (error: unknown) => String(error),
    );
  await expect.poll(errors).toBe("");
}

it.skipIf(!hasInflux)("after influx -import and the guide's INTO, both databases have the same points", async () => {
  const influx = await startInflux();
  // In InfluxDB, GROUP BY * also has the keys that only another policy has.
  const expectEqual = async (database: string) => {
    for (const policy of ["autogen", "year"])
      for (const statement of [
        `SELECT count(*) FROM ${policy}./.*/`,
        `SELECT * FROM ${policy}./.*/ GROUP BY cpu, host, path`,
      ]) {
        const expected = await ask(influx, "telegraf", statement);
        expect(expected).not.toEqual([]);
        expect(await ask(ringtide, database, statement), statement).toEqual(expected);
      }
  };
  for (const url of [influx, ringtide]) {
    await ask(url, "", "CREATE DATABASE telegraf");
    await ask(url, "", "CREATE RETENTION POLICY year ON telegraf DURATION INF REPLICATION 1");
  }
  // InfluxDB refuses the header's statement for a database that exists with another default policy.
  await importWithShell(influx, withTwoPolicies("telegraf").replace(/^CREATE .*\n/gm, ""));
  await importWithShell(ringtide, withTwoPolicies("telegraf"));
  await importWithShell(ringtide, gzipSync(withTwoPolicies("zipped")));
  for (const database of ["telegraf", "zipped"]) await expectEqual(database);

  const guide = readFileSync(join(import.meta.dirname, "../../../docs/moving-from-influxdb.md"), "utf8");
  const [, backfill = ""] = /```text\n(SELECT.*?)```/s.exec(guide) ?? [];
  for (const url of [influx, ringtide]) await ask(url, "telegraf", backfill);
  await expectEqual("telegraf");
});

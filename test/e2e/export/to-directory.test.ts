import { existsSync, globSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createCertificate } from "@ringtide/certs";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, operate, type Session } from "@ringtide/client";
import type { ExportsReport } from "@ringtide/proto";
import { eventually } from "@ringtide/testkit/testing";
import { parquetMetadata } from "hyparquet";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { columnOf, ExportPrograms } from "../../support/export/programs.ts";
import { type Finished, runScript, Script, temporaryDirectory } from "../../support/scripts.ts";
import { authority, CertificateDirectory, LOCAL } from "../../support/tls.ts";

const cwd = temporaryDirectory();
let state: LocalClusterState;
let session: Session;
let address: string;
beforeAll(async () => {
  // Without compaction, a data file disappears only when it expires.
  state = await startTestCluster({
    nodes: 1,
    flags: { undo_hours: "0", expiry_interval_ms: "200", compaction_files: "64" },
  });
  session = await connect({ addresses: rpcAddresses(state) });
  address = rpcAddresses(state).join();
});
afterAll(async () => {
  await session?.close();
  await endTestCluster(state);
  rmSync(cwd, { recursive: true });
});

/** Omits the progress lines, which appear on a slow machine. */
async function exportTo(...words: string[]): Promise<Finished> {
  const finished = await runScript("export-parquet.sh", ["-h", address, ...words], { cwd });
  return { ...finished, err: finished.err.replace(/^(?:writing tables;|waiting:) .*\n/gm, "") };
}

const report = () => operate<ExportsReport>(addressOf(address), { do: "exports" });
const valuesOf = async (lake: string, table: string) => (await columnOf(join(cwd, lake), table, "s")).toSorted();

/** Counts the rows that a reader finds if it ignores the Delta log. */
function plainRowsOf(table: string): number {
  const files = globSync("month=*/*", { cwd: join(cwd, table) }).map((name) => readFileSync(join(cwd, table, name)));
  return files.reduce((rows, bytes) => rows + Number(parquetMetadata(Uint8Array.from(bytes).buffer).num_rows), 0);
}

it("exports all rows, then only the changes, and starts over if the directory is removed", async () => {
  const lake = "2026 #1 50%";
  await session.execute("INSERT INTO root.plant.a(time, s) VALUES (1, 1), (2, 2), (3, 3)");
  await session.execute("INSERT INTO root.office.a(time, s) VALUES (1, 9)");
  const first = await exportTo(`${lake}/`);
  expect(first).toMatchObject({ code: 0, err: "" });
  expect(first.out).toMatch(/^exported 4 new or changed rows of root\..* for 7 days/s);
  expect(first.out).toContain(`\n  ${lake}/root.plant: 3 rows in 1 file, `);
  expect(readdirSync(join(cwd, lake))).toEqual(["root.office", "root.plant"]);

  await session.execute("INSERT INTO root.plant.a(time, s) VALUES (3, 5), (4, 4)");
  await session.execute("DELETE FROM root.plant.a.s WHERE time = 1");
  expect(await exportTo(join(cwd, lake))).toMatchObject({
    code: 0,
    err: "",
    out: expect.stringMatching(/^exported 2 new or changed rows of root, and removed 1 value because of DELETE FROM\./),
  });
  expect([await valuesOf(lake, "root.plant"), plainRowsOf(`${lake}/root.plant`)]).toEqual([[2, 4, 5], 3]);
  expect((await exportTo(lake)).out).toMatch(/^exported 0 new or changed rows of root\..*root\.plant: 3 rows/s);

  // The table of properties loses a value too, but not through DELETE FROM.
  for (const change of ["ADD TAGS unit=m", "DROP unit"]) {
    await session.execute(`ALTER TIMESERIES root.plant.a.s ${change}`);
    expect((await exportTo(lake)).out).toMatch(/^exported 0 new or changed rows of root\./);
  }

  rmSync(join(cwd, lake), { recursive: true });
  expect(await exportTo(lake)).toMatchObject({ code: 0, err: expect.stringContaining("is missing") });
  expect([await valuesOf(lake, "root.plant"), await valuesOf(lake, "root.office")]).toEqual([[2, 4, 5], [9]]);

  expect(await report()).toMatchObject({ tasks: [], tools: [] });
  const linked = globSync("sync-client/**/*.tsfile", { cwd: state.nodes[0]?.dataDirectory ?? "" });
  expect(linked).toEqual([]);
  // The program may run as root, so it must create nothing in the node's directory.
  expect(readdirSync(state.nodes[0]?.dataDirectory ?? "")).not.toContain("export");
  expect(await exportTo(lake, "-t", "root.plant")).toMatchObject({
    code: 1,
    err: expect.stringMatching(/^EXPORT_REFUSED: .*has the table of another task, which exports root:/),
  });
  expect((await report()).tasks).toEqual([]);
});

it("warns when a run without --keep-removed-days deletes the versions that an earlier run kept", async () => {
  const words = ["versions", "-t", "root.versions"];
  const overwriteAndExport = async (value: number, ...flags: string[]): Promise<string> => {
    await session.execute(`INSERT INTO root.versions.d(time, s) VALUES (1, ${value})`);
    return (await exportTo(...words, ...flags)).err;
  };
  for (const value of [1, 2]) expect(await overwriteAndExport(value, "--keep-removed-days", "7")).toBe("");
  expect(await overwriteAndExport(3)).toMatch(/^warning: deleted the earlier versions .*root\.versions\n$/);
  expect([await overwriteAndExport(4), plainRowsOf("versions/root.versions")]).toEqual(["", 1]);
});

it("writes a table per measurement if a database has more than 1,000 field names, or on request", async () => {
  for (const measurement of ["cpu", "mem"]) {
    const names = ["s", ...Array.from({ length: 500 }, (_, i) => `${measurement}${i}`)];
    const columns = names.map((name) => ({ name, type: "DOUBLE", values: [1, 2] }) as const);
    await session.insert({ device: `root.wide.${measurement}.host:a`, times: [1, 2], columns });
  }
  const archive = ["wide", "-t", "root.wide", "--archive"];
  const first = await exportTo(...archive);
  expect(first).toMatchObject({ code: 0, err: "" });
  expect(first.out).toMatch(/^exported 4 new .*its own table\n {2}wide\/root\.wide\.cpu: 2 rows/s);

  await session.execute("DELETE FROM root.wide.cpu.** WHERE time = 1");
  await session.execute("INSERT INTO root.wide.disk(time, s) VALUES (1, 7)");
  expect((await exportTo(...archive)).out).toMatch(/^exported 1 new or changed row of root.wide, and removed 501 /);
  const tables = ["cpu", "mem", "disk"].map((name) => valuesOf("wide", `root.wide.${name}`));
  expect(await Promise.all(tables)).toEqual([[2], [1, 2], [7]]);
  await operate(addressOf(address), { do: "deleteExport", path: "root.wide" });

  await exportTo("narrow", "-t", "root.wide.*.*.s");
  expect((await exportTo("narrow", "-t", "root.wide.*.*.s", "--table-per-measurement")).err).toContain("is not split");
  expect(readdirSync(join(cwd, "narrow"))).toEqual(["root.wide"]);
  await exportTo("asked", "-t", "root.wide.disk", "--table-per-measurement");
  expect(readdirSync(join(cwd, "asked"))).toEqual(["root.wide", "root.wide.disk"]);
  await session.execute("DELETE DATABASE root.wide");
});

it("with --archive, keeps expired rows through a DELETE FROM, and refuses a run without the flag", async () => {
  const words = ["archive", "-t", "root.kept"];
  await session.execute("CREATE DATABASE root.kept WITH TTL=86400000");
  expect(await exportTo(...words, "--archive")).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^exported nothing.*keeps expired rows for the next run/s),
  });
  await session.execute("INSERT INTO root.kept.a(time, s) VALUES (1, 1), (now(), 2)");
  expect((await exportTo(...words, "--archive")).out).toMatch(/^exported 2 /);
  await session.execute("DELETE FROM root.kept.a.s");
  expect(await exportTo(...words)).toMatchObject({ code: 1, err: expect.stringContaining("add --archive") });
  expect((await exportTo(...words, "--archive")).out).toContain("removed 1 value");
  expect(await valuesOf("archive", "root.kept")).toEqual([1]);

  const programs = await ExportPrograms.of(state);
  expect((await programs.helper("status")).out).toContain("is waiting for export-parquet");
  expect(await programs.helper("delete", "-t", "root.kept")).toMatchObject({ code: 0 });
  expect(await report()).toMatchObject({ tasks: [], pausedArchives: [] });
  await session.execute("DROP DATABASE root.kept");
});

it("takes over a task of mode 0, such as a killed run leaves, and does not touch other tasks", async () => {
  await session.execute("INSERT INTO root.left.a(time, s) VALUES (1, 1)");
  const programs = await ExportPrograms.of(state);
  const create = (mode: string, lake: string) =>
    programs.helper("create", "-t", "root.left", "-m", mode, "-d", `file://${encodeURI(join(cwd, lake))}`);
  expect([await create("0", "left"), await create("2", "continuous")]).toMatchObject([{ code: 0 }, { code: 0 }]);
  expect(await exportTo("left", "-t", "root.left.**")).toMatchObject({ code: 0 });
  expect([await valuesOf("left", "root.left"), existsSync(join(cwd, "continuous"))]).toEqual([[1], false]);
  expect((await exportTo("continuous", "-t", "root.left")).err).toContain("a continuous task already exports");
  expect((await report()).tasks).toMatchObject([{ mode: "FULL_AND_CONTINUOUS" }]);
  await programs.helper("delete", "-t", "root.left");
});

it("deletes its task when it is interrupted, and rejects a second run into the same directory", async () => {
  await session.execute("INSERT INTO root.stopped.a(time, s) VALUES (1, 1)");
  const words = ["stopped", "-t", "root.stopped"];
  const script = new Script("export-parquet.sh", ["-h", address, ...words], { cwd });
  onTestFinished(() => script.end());
  // The program needs another second after it has created the task. On a slow machine, it may finish nevertheless.
  await eventually("the task exists", async () => script.out !== "" || (await report()).tasks.length > 0);
  script.child.kill("SIGSTOP");
  if (existsSync(join(cwd, "stopped/.export-parquet/lock")))
    expect((await exportTo(...words)).err).toMatch(/^DATA_DIR_IN_USE: process \d+ is already exporting/);
  script.child.kill("SIGINT");
  script.child.kill("SIGCONT");
  expect([0, 130]).toContain((await script.finished()).code);
  expect(await report()).toMatchObject({ tasks: [], tools: [] });
  expect(await exportTo(...words)).toMatchObject({ code: 0 });
  expect([await valuesOf("stopped", "root.stopped"), readdirSync(join(cwd, "stopped"))]).toEqual([
    [1],
    ["root.stopped"],
  ]);
});

it("reports once that rows expired between two runs", async () => {
  const words = ["expiring", "-t", "root.expiring"];
  const dataFiles = () => globSync("groups/**/*.tsfile", { cwd: state.nodes[0]?.dataDirectory ?? "" });
  await session.execute("INSERT INTO root.expiring.a(time, s) VALUES (now(), 1)");
  expect(await exportTo(...words)).toMatchObject({ code: 0, err: "" });
  const before = dataFiles();
  await session.execute("INSERT INTO root.expiring.a(time, s) VALUES (1000, 2)");
  await session.execute("FLUSH");
  const added = dataFiles().filter((name) => !before.includes(name));
  expect(added).toHaveLength(1);
  await session.execute("SET TTL TO root.expiring 30d");
  await eventually("the expired file is deleted", () => !dataFiles().includes(added[0] ?? ""));
  expect((await exportTo(...words)).err).toMatch(/^note: points from 1970-.* expired before they were exported\n$/);
  expect(await exportTo(...words)).toMatchObject({ code: 0, err: "" });
  expect(await valuesOf("expiring", "root.expiring")).toEqual([1]);
});

it("says that a path has no rows, and suggests the closest one", async () => {
  await session.execute("INSERT INTO root.boiler.a(time, s) VALUES (1, 1)");
  expect(await exportTo("typo", "-t", "root.boilre")).toMatchObject({
    code: 0,
    out: "exported nothing: root.boilre has no rows\n",
    err: expect.stringContaining("root.boiler"),
  });
});

it.each([
  [[], "specify the output directory"],
  [[""], "specify the output directory"],
  [["bad", "root.plant"], "use -t PATH"],
  [["s3://bucket/bad"], "not a URL"],
  [["bad", "-t", "plant"], "PATH_INVALID"],
  [["bad", "--retry-seconds", "soon"], "--retry-seconds must be an integer"],
  [["a file"], "is a file"],
])("rejects %j, and creates nothing", async (words, text) => {
  writeFileSync(join(cwd, "a file"), "");
  const before = readdirSync(cwd);
  expect(await exportTo(...words)).toMatchObject({ code: 1, out: "", err: expect.stringContaining(text) });
  expect(readdirSync(cwd)).toEqual(before);
});

it("removes the rows of a deletion by tag", async () => {
  await session.execute("INSERT INTO root.fleet.m.host:a(time, s) VALUES (1, 1), (2, 2)");
  await session.execute("INSERT INTO root.fleet.m.host:b(time, s) VALUES (1, 3)");
  await exportTo("tagged");
  expect(await valuesOf("tagged", "root.fleet")).toEqual([1, 2, 3]);
  await session.execute("DELETE FROM root.fleet WHERE TAGS(host) = 'a' AND time < 2");
  await exportTo("tagged");
  expect(await valuesOf("tagged", "root.fleet")).toEqual([2, 3]);
});

it("names the permanent SyncTool that keeps it from running", async () => {
  const programs = await ExportPrograms.of(state);
  onTestFinished(() => programs.end());
  const tool = programs.tool(0);
  await eventually("the SyncTool runs", async () => (await report()).tools.length > 0);
  expect((await exportTo("refused")).err).toContain(`the SyncTool at 127.0.0.1:${programs.port(0)} runs all exports`);
  tool.child.kill("SIGTERM");
  await tool.finished();
});

it("exports the groups of several nodes, with TLS and a password", async () => {
  const certificates = new CertificateDirectory();
  certificates.write(await createCertificate(authority, LOCAL, { fromMs: Date.now() - 1000, days: 1 }));
  const secured = await startTestCluster({ nodes: 2, replicas: 1, flags: { tls: "required", ...certificates.files } });
  onTestFinished(() => endTestCluster(secured));
  const tls = { authorities: authority.certificate };
  const root = await connect({ addresses: rpcAddresses(secured), tls, user: "root", password: "root" });
  onTestFinished(() => root.close());
  const values = [1, 2, 3, 4, 5, 6, 7, 8];
  for (const value of values) await root.execute(`INSERT INTO root.a.d${value}(time, s) VALUES (1, ${value})`);
  await root.execute("ALTER USER root SET PASSWORD 'hunter2'");
  const words = ["secured", "-h", rpcAddresses(secured).join(), "--tls-ca", certificates.files.tls_authorities];
  expect((await runScript("export-parquet.sh", words, { cwd })).err).toMatch(/^UNAUTHENTICATED: .* -u NAME/);
  expect(existsSync(join(cwd, "secured"))).toBe(false);
  expect(await runScript("export-parquet.sh", words, { cwd, env: { RINGTIDE_PASSWORD: "hunter2" } })).toMatchObject({
    code: 0,
  });
  expect(await valuesOf("secured", "root.a")).toEqual(values);
});

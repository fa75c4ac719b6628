import { cpSync, existsSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { differences, expectedIn, FIXTURES, type Series } from "@ringtide/iotdb-files/test/expected";
import { amount, eventually, letTimePass } from "@ringtide/testkit/testing";
import { blobText, parseDate } from "@ringtide/tsfile";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, onTestFinished } from "vitest";
import { rpcAddresses } from "../../support/cluster.ts";
import { runScript, Script, temporaryDirectory } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

const WRITERS = `${FIXTURES}/writers`;
const SERVERS = `${FIXTURES}/servers`;
let state: LocalClusterState;
let session: Session;
let cwd: string;

beforeAll(async () => {
  state = await sharedCluster({ nodes: amount(1, 3) });
  session = await connect({ addresses: rpcAddresses(state) });
});
afterAll(() => session.close());
beforeEach(() => {
  cwd = temporaryDirectory();
});
afterEach(async () => {
  rmSync(cwd, { recursive: true });
  for (const group of await column("SHOW STORAGE GROUP")) await session.execute(`DELETE STORAGE GROUP ${group}`);
});

function flags(...words: readonly string[]): readonly string[] {
  const { host, port } = addressOf(rpcAddresses(state)[0] ?? "");
  return ["-h", host, "-p", String(port), ...words];
}

const load = (...words: readonly string[]) => runScript("load-tsfile.sh", flags(...words), { cwd });

async function column(statement: string, place = 0): Promise<readonly string[]> {
  return (await (await session.execute(statement)).toArray()).map(({ values }) => String(values[place]));
}

/** Returns all points in the cluster. */
async function stored(): Promise<Series> {
  const series: Series = new Map();
  const result = await session.execute("SELECT ** FROM root");
  for await (const { time, values } of result)
    for (const [i, value] of values.entries()) {
      const { name: path = "", type } = result.columns[i] ?? {};
      if (value === null) continue;
      const day = type === "DATE" ? parseDate(String(value)) : undefined;
      const asInFile = value instanceof Uint8Array ? blobText(value) : (day ?? value);
      series.set(path, (series.get(path) ?? new Map()).set(BigInt(time ?? 0), asInFile));
    }
  return series;
}

const expected = (name: string) => expectedIn(`${WRITERS}/${name}.expected.zst`);
/** Copies a fixture from `WRITERS` into the directory `in`. */
function put(name: string, as: string): string {
  cpSync(`${WRITERS}/${name}.tsfile`, `${cwd}/in/${as}`);
  return `${cwd}/in/${as}`;
}

it.each(readdirSync(SERVERS).filter((name) => existsSync(`${SERVERS}/${name}/data`) && !name.endsWith("-us")))(
  "returns the same results as IoTDB %s after loading its data directory",
  async (release) => {
    const { code, out, err } = await load(`${SERVERS}/${release}/data`);
    expect(code, out + err).toBe(0);
    expect(err).not.toContain("warning");
    expect(differences(await stored(), expectedIn(`${SERVERS}/${release}/expected.zst`))).toEqual([]);
    expect(readdirSync(cwd)).toEqual([]);
  },
);

it("loads the types, aliases, tags, attributes and aligned devices of a data directory", async () => {
  const { out } = await load(`${SERVERS}/2.0.1-beta-properties/data`);
  expect(out).toContain("aliases, tags or attributes of 4 series");
  const rows = await (await session.execute("SHOW TIMESERIES root.plant")).toArray();
  expect(
    rows.map(({ values: [path, alias, , type, , , tags, attributes] }) => [path, alias, type, tags, attributes]),
  ).toEqual([
    ["root.plant.again.v", null, "DOUBLE", null, null],
    ["root.plant.pump.heat", "temperature", "DOUBLE", '{"unit":"C"}', null],
    ["root.plant.pump.late", null, "TEXT", null, '{"note":"温度"}'],
    ["root.plant.pump.plain", null, "BOOLEAN", null, null],
    ["root.plant.pump.speed", "rpm", "INT32", '{"hall":"seven","unit":"perMinute"}', '{"maker":"x"}'],
    ["root.plant.truck.born", "birthday", "DATE", '{"kind":"day1"}', null],
    ["root.plant.truck.raw", null, "BLOB", null, null],
  ]);
  expect(await column("SHOW DEVICES DETAILS root.plant", 1)).toEqual(["false", "false", "true"]);
});

it("warns of an unfinished compaction and of tags that are newer than the snapshot, and still loads", async () => {
  cpSync(`${SERVERS}/2.0.1-beta-properties/data`, `${cwd}/data`, { recursive: true });
  const [file = ""] = globSync(`${cwd}/data/**/*.tsfile`);
  writeFileSync(`${file}.inner-compaction.log`, "");
  const tags = `${cwd}/data/datanode/system/schema/root.plant/0/tlog.txt`;
  writeFileSync(tags, readFileSync(tags, "latin1").replace("seven", "eight"), "latin1");
  const { code, out, err } = await load("data");
  expect(err).toContain(`warning: ${file}.inner-compaction.log belongs to an unfinished compaction`);
  expect(err).toMatch(/warning: \S+root\.plant\/0: tags or attributes have changed since the schema snapshot/);
  expect([code, out]).toEqual([0, expect.stringContaining("aliases, tags or attributes of 4 series")]);
});

it.each(["0.13.4-encodings", "2.5.0-aligned", "2.5.0-names", "2.5.0-table"])(
  "stores the points of %s",
  async (name) => {
    const { out } = await load("--database", "db", "-s", `${WRITERS}/${name}.tsfile`);
    const wanted = expected(name);
    const points = Array.from(wanted.values()).reduce((sum, { size }) => sum + size, 0);
    expect(out).toContain(`loaded ${points.toLocaleString("en-US")} points of 1 file`);
    expect(differences(await stored(), wanted)).toEqual([]);
  },
);

it("names each file that it cannot read with the cause, and loads the others", async () => {
  const whole = readFileSync(put("0.12.6-pages", "9-9-0.tsfile"));
  put("0.12.6-open", "open.tsfile");
  put("0.11.4", "old.tsfile");
  put("2.5.0-table", "table.tsfile");
  writeFileSync(`${cwd}/in/cut.tsfile`, whole.subarray(0, 1000));
  writeFileSync(`${cwd}/in/damaged.tsfile`, Buffer.from(whole).fill(0xff, 40, 50));
  writeFileSync(`${cwd}/in/empty.tsfile`, "");
  writeFileSync(`${cwd}/in/text.tsfile`, "Time,root.a.d.s\n1,2\n");
  writeFileSync(`${put("0.12.6-compressions", "deletions.tsfile")}.mods`, "nonsense\n");
  const { code, out, err } = await load("in");
  for (const cause of [
    /cut\.tsfile: TSFILE_UNREADABLE: the file has no footer.* run FLUSH.*--recover/,
    /open\.tsfile: .* the file has no footer/,
    /old\.tsfile: .* the file has format version 1 or 2/,
    /damaged\.tsfile: .* the file is damaged .*at byte \d+/,
    /empty\.tsfile: .* the file is empty/,
    /text\.tsfile: .* the file is not an IoTDB TsFile/,
    /table\.tsfile: .* pass --database/,
    /deletions\.tsfile: .* the \.mods deletion file is damaged: line 1/,
  ])
    expect(err).toMatch(cause);
  expect([code, out]).toEqual([1, expect.stringContaining("of 9 files; incomplete: 8 files")]);
  expect(differences(await stored(), expected("0.12.6-pages"))).toEqual([]);

  expect(await load("--recover", "in/open.tsfile")).toMatchObject({
    code: 1,
    err: expect.stringContaining("partly skipped"),
  });
  expect(await column("SHOW DEVICES root.small.**")).toEqual(["root.small.a", "root.small.b"]);
});

it("widens values for a series of another type where that is lossless, and reports the others", async () => {
  const wanted = expected("2.5.0-aligned");
  const device = "root.aligned.nulls";
  const types = {
    INT32_RLE_SNAPPY: "INT64",
    FLOAT_GORILLA_SNAPPY: "DOUBLE",
    INT64_TS_2DIFF_SNAPPY: "DOUBLE",
    DOUBLE_GORILLA_SNAPPY: "BOOLEAN",
  };
  for (const [name, type] of Object.entries(types))
    await session.execute(`CREATE TIMESERIES ${device}.${name} ${type}`);
  const { code, err } = await load(`${WRITERS}/2.5.0-aligned.tsfile`);
  expect(err.match(/^skipped: .*TYPE_MISMATCH.*/gm)).toEqual([
    `skipped: ${device}.DOUBLE_GORILLA_SNAPPY: TYPE_MISMATCH: the series is BOOLEAN in the cluster but DOUBLE in the file`,
  ]);
  expect(code).toBe(1);
  const exact = wanted.get(`${device}.INT64_TS_2DIFF_SNAPPY`) ?? new Map();
  for (const [time, value] of exact) exact.set(time, Number(value));
  wanted.delete(`${device}.DOUBLE_GORILLA_SNAPPY`);
  const widened = wanted.get(`${device}.INT32_RLE_SNAPPY`) ?? new Map();
  for (const [time, value] of widened) widened.set(time, BigInt(value));
  expect(differences(await stored(), wanted)).toEqual([]);
});

it("rejects timestamps that would lose precision, and creates storage groups at the requested level", async () => {
  const file = `${WRITERS}/0.12.6-pages.tsfile`;
  const { code, err } = await load("-tp", "us", file);
  expect([code, err]).toEqual([1, expect.stringMatching(/timestamps in us do not fit the cluster's precision of ms/)]);
  await load(`${SERVERS}/2.0.1-beta-us/data`);
  const whole = Array.from(expectedIn(`${SERVERS}/2.0.1-beta-us/expected.zst`), ([path, points]) => {
    const fitting = Array.from(points).filter(([time]) => time % 1000n === 0n);
    return [path, new Map(fitting.map(([time, value]) => [time / 1000n, value]))] as const;
  });
  const found = await stored();
  expect(whole.some(([, { size }]) => size > 0)).toBe(true);
  expect(differences(new Map(whole.map(([path]) => [path, found.get(path) ?? new Map()])), new Map(whole))).toEqual([]);
  for (const group of await column("SHOW STORAGE GROUP")) await session.execute(`DELETE STORAGE GROUP ${group}`);
  rmSync(`${cwd}/load-tsfile.json`);
  expect(await load("--sgLevel", "2", "--verify", "false", "-f", file)).toMatchObject({ code: 0 });
  for (const group of await column("SHOW STORAGE GROUP")) expect(group.split(".")).toHaveLength(3);
});

it("resumes after kill -9, but never past a file that has failed", async () => {
  for (let version = 1; version <= 30; version++) put("0.12.6-compressions", `1-${version}-0.tsfile`);
  const last = put("0.12.6-open", "1-31-0.tsfile");
  const script = new Script("load-tsfile.sh", flags("in"), { cwd });
  await eventually("it has begun", async () => script.err.includes("31 files"));
  // Progress is saved every 2 s.
  script.child.kill("SIGSTOP");
  await letTimePass(2100);
  script.child.kill("SIGCONT");
  await eventually("it has noted its progress", async () => existsSync(`${cwd}/load-tsfile.json`));
  await script.end();
  expect(await load("in")).toMatchObject({ code: 1, err: expect.stringMatching(/resuming after .*not loaded/s) });
  expect(differences(await stored(), expected("0.12.6-compressions"))).toEqual([]);
  for (const group of await column("SHOW STORAGE GROUP")) await session.execute(`DELETE STORAGE GROUP ${group}`);
  expect((await load("in")).err).toContain("has been deleted: loading from scratch");
  expect(differences(await stored(), expected("0.12.6-compressions"))).toEqual([]);
  cpSync(`${WRITERS}/0.12.6-compressions.tsfile`, last);
  expect(await load("in")).toMatchObject({ code: 0 });
  expect(existsSync(`${cwd}/load-tsfile.json`)).toBe(false);
});

it("moves and deletes files as IoTDB's script does, but none that has to be loaded again", async () => {
  mkdirSync(`${cwd}/in/below`, { recursive: true });
  writeFileSync(`${put("0.12.6-compressions", "below/1-1-0.tsfile")}.resource`, "");
  put("0.12.6-open", "1-2-0.tsfile");
  put("0.12.6-pages", "1-3-0.tsfile");
  const left = () =>
    readdirSync(cwd, { recursive: true, encoding: "utf8" })
      .filter((name) => name.includes(".tsfile"))
      .sort();
  await load("-s", "in", "-os", "mv", "-sd", "done", "-of", "none", "-tn", "4");
  const done = ["done/below/1-1-0.tsfile", "done/below/1-1-0.tsfile.resource"];
  expect(left()).toEqual([...done, "in/1-2-0.tsfile", "in/1-3-0.tsfile"]);
  await load("--source", "in", "--on_success", "delete", "--on_fail", "mv");
  expect(left()).toEqual([...done, "fail/1-2-0.tsfile", "in/1-3-0.tsfile"]);
  writeFileSync(`${put("0.12.6-compressions", "below/1-1-0.tsfile")}.mods`, "");
  const { code, err } = await load("-s", "in", "-s", "in/1-3-0.tsfile", "-os", "mv", "-sd", "done");
  expect([code, err]).toEqual([1, expect.stringMatching(/1-1-0\.tsfile was left in place.*moved to done: 1 file/s)]);
  await load("in", "-os", "delete");
  expect(left()).toEqual(["done/1-3-0.tsfile", ...done, "fail/1-2-0.tsfile"]);
  expect(await load("fail", "-of", "delete")).toMatchObject({ code: 1, err: expect.stringContaining("use mv") });
});

/** Creates the user `mover`, and returns a `load` that runs as that user. */
async function loadOfUser(privileges: string) {
  await session.execute("CREATE USER mover 'secret'");
  onTestFinished(async () => void (await session.execute("DROP USER mover")));
  await session.execute(`GRANT USER mover PRIVILEGES ${privileges}`);
  const env = { RINGTIDE_USER: "mover", RINGTIDE_PASSWORD: "secret" };
  return (...words: readonly string[]) => runScript("load-tsfile.sh", flags(...words), { cwd, env });
}

it("refuses a user who may not insert, names the privilege, and neither moves nor deletes a file", async () => {
  const loadAsUser = await loadOfUser("READ_TIMESERIES, CREATE_TIMESERIES, SET_STORAGE_GROUP ON root");
  writeFileSync(`${put("0.12.6-pages", "1-1-0.tsfile")}.resource`, "");
  for (const action of ["mv", "delete"]) {
    const { code, out, err } = await loadAsUser("in", "-os", action, "-of", "mv");
    expect(err).toMatch(/^NO_PERMISSION: user mover needs the privilege INSERT_TIMESERIES on root\.\S+$/m);
    expect([code, out]).toEqual([1, ""]);
    expect(readdirSync(cwd, { recursive: true }).sort()).toEqual(["in", "in/1-1-0.tsfile", "in/1-1-0.tsfile.resource"]);
  }
  expect(await column("SHOW TIMESERIES")).toEqual([]);
});

it("needs only INSERT_TIMESERIES, and SET_STORAGE_GROUP to choose the storage groups", async () => {
  const loadAsUser = await loadOfUser("INSERT_TIMESERIES ON root.values");
  const levelsAfterLoad = async (warnings: number) => {
    const { code, err } = await loadAsUser("--sg-level", "2", `${WRITERS}/0.12.6-pages.tsfile`);
    const said = err.match(/^warning: cannot create the database root\.values\..* SET_STORAGE_GROUP/gm) ?? [];
    expect([code, said.length], err).toEqual([0, warnings]);
    expect(differences(await stored(), expected("0.12.6-pages"))).toEqual([]);
    return new Set((await column("SHOW STORAGE GROUP")).map((group) => group.split(".").length - 1));
  };
  expect(await levelsAfterLoad(1)).toEqual(new Set([1]));
  await session.execute("DELETE STORAGE GROUP root.values");
  await session.execute("GRANT USER mover PRIVILEGES SET_STORAGE_GROUP ON root.values");
  expect(await levelsAfterLoad(0)).toEqual(new Set([2]));
});

it("warns a user who may not list databases that a resumed load cannot notice their deletion", async () => {
  const loadAsUser = await loadOfUser("INSERT_TIMESERIES ON root");
  put("0.12.6-pages", "1-1-0.tsfile");
  put("0.12.6-open", "1-2-0.tsfile");
  expect((await loadAsUser("in")).err).not.toContain("warning");
  expect((await loadAsUser("in")).err).toMatch(/warning: without READ_TIMESERIES.* remove \S*load-tsfile\.json/);
});

it("reports missing input before it loads anything", async () => {
  expect(await load()).toMatchObject({ code: 1, err: expect.stringContaining("specify a TsFile or a directory") });
  expect(await load("none")).toMatchObject({ code: 1, err: "DISK_NOT_FOUND: none does not exist\n" });
  expect(await load(".")).toMatchObject({ code: 1, err: expect.stringContaining("contains no .tsfile files") });
});

import { globSync, readFileSync, renameSync } from "node:fs";
import { basename, dirname } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { addressOf, type LocalClusterState, type LocalNode, startCluster } from "@ringtide/cli";
import { connect, operate, type Session, type SyncReport } from "@ringtide/client";
import { holdingClock } from "@ringtide/common/node";
import { DeltaTable } from "@ringtide/delta";
import { openStore } from "@ringtide/object-store";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { restoreCluster, succeeded } from "../support/backups.ts";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses } from "../support/cluster.ts";
import { columnOf, ExportPrograms, STORE_PORTS } from "../support/export/programs.ts";
import { portsFor } from "../support/ports.ts";
import { runScript } from "../support/scripts.ts";
import {
  ALL_ROWS,
  AT_TARGET,
  DELETED_AT_TARGET,
  DELETED_ROWS,
  DESTINATION,
  DEVICES,
  FIRST_ROWS,
  lineRows,
  type PipelineFacts,
  readLine,
  STORAGE_GROUP,
  syncFlags,
  valueOfSecond,
} from "./dataset/pipelines.ts";
import { answerOf, firstColumn } from "./support/answers.ts";
import { nodesOfRelease } from "./support/released-nodes.ts";
import { ReleasedPrograms } from "./support/released-programs.ts";
import { SINGLE_NODE } from "./support/row-sender.ts";
import { copyOf, VERSIONS } from "./support/versions.ts";

const WITH_PIPELINES = globSync(`${VERSIONS}/*/pipelines`).map((path) => basename(dirname(path)));

interface Site {
  readonly state: LocalClusterState;
  readonly node: LocalNode;
  readonly session: Session;
}

async function startSite(directory: string): Promise<Site> {
  const state = await startCluster({
    directory,
    nodes: undefined,
    replicas: undefined,
    basePort: undefined,
    flags: {},
  });
  return { state, node: state.nodes[0] as LocalNode, session: await connect({ addresses: rpcAddresses(state) }) };
}

async function endSite({ session, state }: Site): Promise<void> {
  await session.close();
  await endTestCluster(state);
}

/** The sync client's directory is named after the port that the target had in the release. Returns the client's flags. */
function resumeSync(source: Site, target: Site, { syncClient }: PipelineFacts): string[] {
  const { port } = addressOf(target.node.sync ?? "");
  const clients = `${source.node.dataDirectory}/sync-client`;
  renameSync(`${clients}/${syncClient}`, `${clients}/127.0.0.1-${port}`);
  return [...syncFlags(source.state.directory, port), "--once"];
}

/** The change feeds for which a table has recorded positions. A task that restarts from scratch gets a new feed. */
async function feedsOf(lake: string): Promise<Set<string>> {
  const store = await openStore(lake, { ...STORE_PORTS, environment: {} });
  const { state } = await DeltaTable.open({ store, folder: STORAGE_GROUP, clock: holdingClock });
  return new Set(state.transactions.keys().flatMap((appId) => /^ringtide:\d+:/.exec(appId) ?? []));
}

const syncReportOf = ({ node }: Site) => operate<SyncReport>(addressOf(node.rpc), { do: "sync" });
const ascending = (values: readonly unknown[]) => Float64Array.from(values, Number).sort();

describe.each(WITH_PIPELINES)("the work that version %s was doing when it was killed", (version) => {
  const released = `${VERSIONS}/${version}/pipelines`;
  const facts = JSON.parse(readFileSync(`${released}/facts.json`, "utf8")) as PipelineFacts;
  const opened: Site[] = [];
  let source: Site;
  let targetCluster: Site;

  async function open(name: string): Promise<Site> {
    const site = await startSite(copyOf({ archive: `${released}/${name}.tar.br` }, await portsFor(1)));
    opened.push(site);
    return site;
  }

  beforeAll(async () => {
    [source, targetCluster] = [await open("edge"), await open("centre")];
    expect(await readLine(source.session, STORAGE_GROUP)).toHaveLength(DEVICES.length * ALL_ROWS - DELETED_ROWS);
  });

  afterAll(async () => {
    for (const site of opened) await endSite(site);
  });

  it("resumes: continuous queries start at their saved position, and skip no window", async () => {
    // Otherwise `sums` would keep the node busy computing every window since the release.
    onTestFinished(async () => void (await source.session.execute("DROP CQ sums")));
    const startedMs = Date.now();
    const rowsOf = async (target: string) => (await answerOf(source.session, `SELECT * FROM root.runs.${target}`)).rows;
    const reaches = (target: string, timeMs: number) =>
      eventually(`${target} reaches ${timeMs}`, async () => Number((await rowsOf(target)).at(-1)?.[0]) >= timeMs);

    await reaches("sums", facts.stoppedMs + 10_000);
    const sums = await rowsOf("sums");
    const windows = sums.map((_, i) => facts.deletedWindowMs + (i + 1) * 1000);
    expect(sums).toEqual(windows.map((timeMs) => [timeMs, valueOfSecond(timeMs)]));
    await reaches("newest", startedMs);
  });

  it("resumes: sync sends the rest of the backlog and new rows, each once", async () => {
    const write = `INSERT INTO ${AT_TARGET}.m0(time, v) VALUES (-1, 1)`;
    await expect(targetCluster.session.execute(write)).rejects.toMatchObject({ code: "READ_ONLY" });
    await targetCluster.session.execute("SET SYSTEM TO WRITABLE");
    const flags = resumeSync(source, targetCluster, facts);
    const identities = async () => ({
      targets: (await syncReportOf(source)).copies
        .filter(({ settings }) => settings.kind === "sync")
        .map(({ id }) => id),
      sources: (await syncReportOf(targetCluster)).sources.map(({ id }) => id),
    });
    const before = await identities();
    expect(before).toEqual({ targets: [expect.any(String)], sources: [expect.any(String)] });

    /** Runs one sync round, and returns how many rows the target was missing. */
    const round = async (): Promise<number> => {
      const expected = (await readLine(source.session, STORAGE_GROUP)).filter(({ time }) => time !== DELETED_AT_TARGET);
      const present = new Set((await readLine(targetCluster.session, AT_TARGET)).map(({ value }) => value));
      const missing = expected.filter(({ value }) => !present.has(value)).length;
      const { err } = await succeeded(runScript("start-sync-client.sh", flags));
      expect(err).toContain(` ${missing.toLocaleString("en")} rows`);
      expect(err).not.toContain("warning");
      const arrived = await readLine(targetCluster.session, AT_TARGET);
      expect(arrived).toHaveLength(expected.length);
      expect(arrived.find((row, i) => !isDeepStrictEqual(row, expected[i]))).toBeUndefined();
      return missing;
    };
    expect(await round()).toBeGreaterThan(0);
    await source.session.insert(DEVICES.map((device) => lineRows(device, ALL_ROWS, ALL_ROWS + 5)));
    expect(await round()).toBe(5 * DEVICES.length);
    expect(await identities()).toEqual(before);
    expect(firstColumn(await answerOf(targetCluster.session, "SHOW TIMESERIES WHERE hall = '7'"))).toEqual([
      `${AT_TARGET}.m0.v`,
    ]);
  });

  it("resumes: the export continues the tables of the release", async () => {
    const programs = await ExportPrograms.of(source.state);
    onTestFinished(() => programs.end());
    const feeds = await feedsOf(programs.lake);
    expect(feeds.size).toBe(1);
    await source.session.execute(`ALTER TIMESERIES ${STORAGE_GROUP}.m0.v ADD TAGS unit='rpm'`);
    await source.session.insert(lineRows(0, 2 * ALL_ROWS, 2 * ALL_ROWS + 5));
    const expected = ascending((await readLine(source.session, STORAGE_GROUP)).map(({ value }) => value));

    programs.collector(0, "--data_dirs", source.node.dataDirectory);
    programs.tool(1, { destinations: DESTINATION }, { cwd: source.state.directory });
    const exported = () => columnOf(programs.lake, STORAGE_GROUP, "v");
    await eventually("the table has the newest row", async () => (await exported()).includes(expected.at(-1)));
    await eventually(
      "the table has as many rows as the cluster",
      async () => (await exported()).length === expected.length,
    );
    expect(ascending(await exported())).toEqual(expected);
    const series = () => columnOf(programs.lake, `series.${STORAGE_GROUP}`, "v");
    await eventually("the table of series has the new tag", async () => (await series()).join().includes("rpm"));
    const tagged = (await series()).filter((text) => text !== null).map((text) => JSON.parse(String(text)).tags);
    expect(tagged).toEqual([{ hall: "7", unit: "rpm" }]);
    expect(await feedsOf(programs.lake)).toEqual(feeds);
  });

  it("resumes: the release's store takes a new backup, and its old backup restores continuous queries", async () => {
    const store = `${source.state.directory}/backups`;
    await succeeded(runScript("backup.sh", ["--to", store, "-h", source.node.rpc]));
    await succeeded(runScript("backup.sh", ["verify", "--deep", "--from", store]));
    const restored = await restoreCluster({ nodes: 1, words: ["--from", store, "--backup", "1"] });
    onTestFinished(() => endTestCluster(restored));
    const session = await connect({ addresses: rpcAddresses(restored) });
    onTestFinished(() => session.close());
    expect(firstColumn(await answerOf(session, "SHOW CONTINUOUS QUERIES")).sort()).toEqual(["newest", "sums"]);
    expect(await readLine(session, STORAGE_GROUP)).toHaveLength(DEVICES.length * FIRST_ROWS);
  });
});

it("sync holds back and reports a deletion that 0.3.0 has logged without saying which rows were visible", async () => {
  const released = `${VERSIONS}/7e4ced9c/pipelines`;
  const programs = new ReleasedPrograms("7e4ced9c");
  onTestFinished(() => programs.remove());
  const ports = await portsFor(1);
  const directory = copyOf({ archive: `${released}/edge.tar.br` }, ports);
  const [node] = nodesOfRelease(programs, directory, ports) as [NodeProcess];
  onTestFinished(() => node.kill());
  await node.startAs("released", [...SINGLE_NODE, "--cluster_name", "edge"]);
  const session = await (await programs.client()).connect({ addresses: [node.rpc], ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  for (const sql of ["DROP CQ sums", `SET TTL TO ${STORAGE_GROUP} 86400000`, `DELETE FROM ${STORAGE_GROUP}.m2.v`])
    await session.execute(sql);
  await session.close();
  await node.stop();

  const source = await startSite(directory);
  onTestFinished(() => endSite(source));
  const target = await startSite(copyOf({ archive: `${released}/centre.tar.br` }, await portsFor(1)));
  onTestFinished(() => endSite(target));
  await target.session.execute("SET SYSTEM TO WRITABLE");
  const flags = resumeSync(source, target, JSON.parse(readFileSync(`${released}/facts.json`, "utf8")));
  expect((await succeeded(runScript("start-sync-client.sh", flags))).err).toContain("deletions held back in 1 series");
  const { rows } = await answerOf(target.session, `SELECT v FROM ${AT_TARGET}.m2 WHERE time < ${FIRST_ROWS}`);
  expect(rows, "all but the row that the target has deleted").toHaveLength(FIRST_ROWS - 1);
});

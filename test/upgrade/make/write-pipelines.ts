import { spawn } from "node:child_process";
import { once } from "node:events";
import { globSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { parseAddress, type Session } from "@ringtide/client";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { columnOf } from "../../support/export/programs.ts";
import type { LocalCluster } from "../../support/local-cluster.ts";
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
  STORAGE_GROUP,
  syncFlags,
  valueOfSecond,
} from "../dataset/pipelines.ts";
import { answerOf } from "../support/answers.ts";
import type { Client } from "../support/released-programs.ts";
import { killAll, pack, startRelease } from "./clusters.ts";

const SOURCE_SECONDS = 600;
/**
 * A node saves the progress of its continuous queries every 10 s. After this many runs, the saved position is past the
 * first window.
 */
const SAVED_RUNS = 25;
/** Slow enough to kill the sync client while it sends the backlog. */
const SYNC_BYTES_PER_SECOND = 20_000;

interface Site {
  readonly cluster: LocalCluster;
  readonly session: Session;
}

/** Runs a program of the release in the cluster's directory, and kills it when `work` is done. */
async function whileRunning(site: Site, script: string, flags: readonly string[], work: () => Promise<void>) {
  const child = spawn(`${site.cluster.checkout}/sbin/${script}`, flags, {
    cwd: site.cluster.directory,
    stdio: "inherit",
  });
  const ended = once(child, "exit");
  try {
    await work();
  } finally {
    child.kill("SIGKILL");
    await ended;
  }
}

async function createContinuousQueries({ session }: Site): Promise<void> {
  const firstMs = Math.floor(Date.now() / 1000) * 1000 - 10_000;
  const times = Array.from({ length: SOURCE_SECONDS }, (_, i) => firstMs + i * 1000);
  const columns = [{ name: "s", type: "DOUBLE" as const, values: times.map(valueOfSecond) }];
  await session.insert({ device: "root.runs.source", times, columns });
  await session.execute(
    "CREATE CQ sums BEGIN SELECT sum(s) INTO root.runs.sums(s) FROM root.runs.source GROUP BY (1s) END",
  );
  await session.execute(
    "CREATE CQ newest TIMEOUT POLICY DISCARD BEGIN SELECT count(s) INTO root.runs.newest(n) FROM root.runs.source GROUP BY (1s) END",
  );
}

/** Returns the time of the deleted window. */
async function deleteFirstWindow({ session }: Site): Promise<number> {
  const windows = async () => (await answerOf(session, "SELECT * FROM root.runs.sums")).rows;
  await eventually("the continuous query has saved its progress", async () => (await windows()).length >= SAVED_RUNS);
  const firstMs = Number((await windows())[0]?.[0]);
  await session.execute(`DELETE FROM root.runs.sums.s WHERE time = ${firstMs}`);
  return firstMs;
}

async function exportFirstRows(source: Site): Promise<void> {
  const { directory, addresses } = source.cluster;
  const collector = ["--home", directory, "--data_dirs", directory, "--endpoint", `127.0.0.1:${await freePort()}`];
  const tool = [
    ...["--home", directory, "--nodes", addresses.join(), "--server.port", `${await freePort()}`],
    ...["--destinations", DESTINATION, "--commit_interval_ms", "500"],
  ];
  const rowsOf = async (table: string) => (await columnOf(`${directory}/lake`, table, "v")).length;
  await whileRunning(source, "start-data-collector.sh", collector, () =>
    whileRunning(source, "start-synctool.sh", tool, async () => {
      const task = ["-t", `${STORAGE_GROUP}.**`, "-m", "2", "-d", DESTINATION];
      await source.cluster.script("synctool-helper.sh", "-h", addresses.join(), "create", ...task);
      await eventually(
        "the table has all rows",
        async () => (await rowsOf(STORAGE_GROUP)) === DEVICES.length * FIRST_ROWS,
      );
      await eventually("the table of series has the tag", async () => (await rowsOf(`series.${STORAGE_GROUP}`)) > 0);
    }),
  );
}

async function syncPartOfBacklog(source: Site, targetCluster: Site, flags: readonly string[]): Promise<void> {
  const arrived = async () => {
    const [counts = []] = (await answerOf(targetCluster.session, `SELECT count(v) FROM ${AT_TARGET}.*`)).rows;
    return counts.reduce((sum: number, count) => sum + Number(count), 0);
  };
  const logs = () => globSync(`${source.cluster.directory}/node-1/data/sync-client/*/sync.log`);
  await whileRunning(
    source,
    "start-sync-client.sh",
    [...flags, "--max_bytes_per_second", `${SYNC_BYTES_PER_SECOND}`],
    () =>
      eventually("the sync client has saved a position within the backlog", async () => {
        const hasArrived = (await arrived()) > DEVICES.length * FIRST_ROWS;
        return hasArrived && logs().some((log) => readFileSync(log, "utf8").includes("place"));
      }),
  );
  if ((await arrived()) > (DEVICES.length - 1) * ALL_ROWS) throw new Error("the sync client was killed too late");
}

async function write(source: Site, targetCluster: Site): Promise<Omit<PipelineFacts, "stoppedMs">> {
  const { directory, addresses } = source.cluster;
  const flags = syncFlags(directory, parseAddress(targetCluster.cluster.node(1).sync ?? "").port);
  await createContinuousQueries(source);
  await source.session.execute(`CREATE TIMESERIES ${STORAGE_GROUP}.m0.v WITH DATATYPE=DOUBLE TAGS(hall='7')`);
  await source.session.insert(DEVICES.map((device) => lineRows(device, 0, FIRST_ROWS)));
  await source.cluster.script("start-sync-client.sh", ...flags, "--once");
  await targetCluster.session.execute(`DELETE FROM ${AT_TARGET}.*.* WHERE time = ${DELETED_AT_TARGET}`);
  await exportFirstRows(source);
  await source.cluster.script("backup.sh", "--to", `${directory}/backups`, "-h", addresses.join());
  // These leave digests in the log and a job state on disk.
  for (const depth of ["--advanced", "--deep"])
    await source.cluster.script("nodetool.sh", "-h", addresses.join(), "verify", depth);

  await source.session.insert(DEVICES.map((device) => lineRows(device, FIRST_ROWS, ALL_ROWS)));
  await source.session.execute(`DELETE FROM ${STORAGE_GROUP}.m1.* WHERE time >= 10 AND time < ${10 + DELETED_ROWS}`);
  await syncPartOfBacklog(source, targetCluster, flags);
  await targetCluster.session.execute("SET SYSTEM TO READONLY");
  const [syncClient = ""] = readdirSync(`${directory}/node-1/data/sync-client`);
  return { syncClient, deletedWindowMs: await deleteFirstWindow(source) };
}

/** Runs continuous queries, sync, an export and a backup on the release. Then kills it all and packs both clusters. */
export async function writePipelines(checkout: string, temporary: string, target: string): Promise<void> {
  const { connect } = (await import(`${checkout}/packages/client/src/index.ts`)) as Client;
  const clusters = new Map<string, LocalCluster>();
  const start = async (name: string): Promise<Site> => {
    const cluster = await startRelease(checkout, `${temporary}/${name}`, 1, [`cluster_name=${name}`]);
    clusters.set(name, cluster);
    return { cluster, session: await connect({ addresses: cluster.addresses }) };
  };
  let facts: Omit<PipelineFacts, "stoppedMs">;
  try {
    const [source, targetCluster] = [await start("edge"), await start("centre")];
    facts = await write(source, targetCluster).finally(() =>
      Promise.all([source.session.close(), targetCluster.session.close()]),
    );
  } finally {
    for (const cluster of clusters.values()) await killAll(cluster);
  }
  mkdirSync(target, { recursive: true });
  writeFileSync(`${target}/facts.json`, `${JSON.stringify({ ...facts, stoppedMs: Date.now() }, null, 2)}\n`);
  for (const [name, cluster] of clusters) pack(cluster, `${target}/${name}.tar.br`);
}

import { createHash } from "node:crypto";
import { createReadStream, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { addressOf, killNode, type LocalClusterState, type LocalNode, restartNode } from "@ringtide/cli";
import { connect, fetchRing } from "@ringtide/client";
import { amount, eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import {
  caughtUp,
  endTestCluster,
  ledAtHome,
  NO_TIMEOUTS,
  rpcAddresses,
  startTestCluster,
  statusWhen,
} from "../../support/cluster.ts";
import { digestOfResult, groupOfDevice, writeRandomRows } from "../../support/long-results.ts";
import { Script, temporaryDirectory } from "../../support/scripts.ts";

/** The short result has more columns, so that the rows between two kills still exceed the network's buffers. */
const SIZE = { rows: amount(2_000_000, 20_000_000), columns: amount(4, 1) };
const DEVICES = 2;
/**
 * The shares of the result after which its replica is killed. A resumed read by device asks the leader again for the next
 * device. The second device therefore begins while the first victim is down, and cannot have taken the leadership back.
 * The second kill comes just after that device begins.
 */
const KILLS = [0.05, 0.51, 0.75];

let cluster: LocalClusterState;
/** All devices are in one group. Of the four nodes, the one without a replica of it runs the queries. */
const devices: string[] = [];
let asked: LocalNode;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 4, replicas: 3 });
  const addresses = rpcAddresses(cluster);
  await ledAtHome(addresses);
  const groupOf = (number: number) => groupOfDevice(addresses[0] as string, `root.long.d${number}`);
  const { name, members } = await groupOf(0);
  for (let number = 0; devices.length < DEVICES; number++)
    if ((await groupOf(number)).name === name) devices.push(`root.long.d${number}`);
  asked = cluster.nodes.find(({ rpc }) => !members.includes(rpc)) as LocalNode;
  await writeRandomRows(addresses, devices, SIZE);
  await caughtUp(addresses);
});
afterAll(() => endTestCluster(cluster));

/** The resumptions that the node of the queries has logged. */
function resumptions(): { from: number; to: number }[] {
  const lines = readFileSync(asked.logFile, "utf8").split("\n");
  return lines
    .filter((line) => line.includes("read resumed after its replica failed"))
    .map((line) => ({ from: Number(/from\W+(\d+)/.exec(line)?.[1]), to: Number(/\bto\W+(\d+)/.exec(line)?.[1]) }));
}

async function countedResumptions(): Promise<number> {
  const metrics = await (await fetch(`http://${asked.http}/metrics`)).text();
  return Number(/^ringtide_read_resumptions_total\S* (\d+)/m.exec(metrics)?.[1] ?? 0);
}

/** Kills the replica that serves one query: first the leader, and then each time the one where the query has resumed. */
async function replicaKiller() {
  const { nodes, groups } = await fetchRing(addressOf(asked.rpc));
  const { name } = await groupOfDevice(asked.rpc, devices[0] as string);
  const header = groups.find(({ group }) => group === name)?.header ?? 0;
  // The status asks the replicas. A node without one knows only the leader that it last talked to.
  const preferredLeaderLeads = () =>
    statusWhen([asked.rpc], "the preferred leader leads", (status) =>
      status.groups.some(({ group, leader }) => group === name && leader === header),
    );
  await preferredLeaderLeads();
  const addressOfId = (id: number) => `127.0.0.1:${nodes.find(({ node }) => node === id)?.clientPort}`;
  const [logged, counted] = [resumptions().length, await countedResumptions()];
  const killed: LocalNode[] = [];
  const moves = () => resumptions().slice(logged);
  const expectEachKillInterrupted = () =>
    expect(moves().map(({ from }) => addressOfId(from))).toEqual(killed.map(({ rpc }) => rpc));
  const restartLast = async () => {
    for (const { number } of killed.slice(-1)) await restartNode(cluster.directory, number);
    await caughtUp(rpcAddresses(cluster));
  };
  return {
    isDue: (share: number) => share >= (KILLS[killed.length] ?? Number.POSITIVE_INFINITY),
    async kill(): Promise<void> {
      expectEachKillInterrupted();
      await restartLast();
      // A read can resume with several requests, and the log names only the replica of the first. Wait for the
      // leadership transfer now, so that it cannot happen between them.
      await preferredLeaderLeads();
      const move = moves().at(-1);
      const serving = addressOfId(move?.to ?? header);
      const node = cluster.nodes.find(({ rpc }) => rpc === serving) as LocalNode;
      await killNode(cluster.directory, node.number);
      killed.push(node);
    },
    async finish(what: string): Promise<void> {
      await restartLast();
      expect(killed).toHaveLength(KILLS.length);
      expectEachKillInterrupted();
      expect((await countedResumptions()) - counted).toBe(KILLS.length);
      console.log(
        `${what}; resumed ${moves()
          .map(({ from, to }) => `from node ${from} at ${to}`)
          .join(", ")}`,
      );
    },
  };
}

it.each([
  ["raw rows", "SELECT * FROM root.long.*"],
  [
    "aggregates by device",
    `SELECT avg(*) FROM root.long.* GROUP BY ([0, ${SIZE.rows}), 4ms, ${DEVICES}ms) ALIGN BY DEVICE`,
  ],
])("%s equal the undisturbed result although their replica is killed three times", async (what, sql) => {
  const undisturbed = await digestOfResult(asked.rpc, sql);
  expect(undisturbed).toMatchObject({ rows: SIZE.rows, served: "leader" });
  const killer = await replicaKiller();
  const disturbed = await digestOfResult(asked.rpc, sql, async (rows) => {
    if (killer.isDue(rows / SIZE.rows)) await killer.kill();
  });
  expect(disturbed).toEqual(undisturbed);
  await killer.finish(`${what}: ${disturbed.rows} rows, digest ${disturbed.digest}`);
});

/** Called with the number of bytes that were read so far. */
type AfterBytes = (bytes: number) => Promise<void>;

async function digestOf(chunks: AsyncIterable<Uint8Array>, after?: AfterBytes) {
  const hash = createHash("sha1");
  let bytes = 0;
  for await (const chunk of chunks) {
    hash.update(chunk);
    bytes += chunk.length;
    await after?.(bytes);
  }
  return { bytes, digest: hash.digest("hex") };
}

async function download(target: string, after?: AfterBytes) {
  const { status, body } = await fetch(`http://${asked.http}${target}`);
  expect(status).toBe(200);
  return await digestOf(body as AsyncIterable<Uint8Array>, after);
}

it.each([
  ["SQL over HTTP", "/sql?time_format=ms&q=SELECT * FROM root.long.* ORDER BY TIME DESC OFFSET 7"],
  ["InfluxQL", "/query?db=long&epoch=ms&chunked=true&q=SELECT * FROM /^d/"],
])("%s returns the undisturbed response although the replica is killed three times", async (what, target) => {
  const undisturbed = await download(target);
  // A value has about 18 digits.
  expect(undisturbed.bytes).toBeGreaterThan(15 * SIZE.rows * SIZE.columns);
  const killer = await replicaKiller();
  const disturbed = await download(target, async (bytes) => {
    if (killer.isDue(bytes / undisturbed.bytes)) await killer.kill();
  });
  expect(disturbed).toEqual(undisturbed);
  await killer.finish(`${what}: ${disturbed.bytes} bytes, digest ${disturbed.digest}`);
});

function startExport(...more: string[]) {
  const directory = temporaryDirectory();
  const { host, port } = addressOf(asked.rpc);
  const flags = ["-h", host, "-p", `${port}`, "-td", directory, "-tf", "long", "-timeout", `${10 * HANG_LIMIT_MS}`];
  const sql = "SELECT * FROM root.long.* ALIGN BY DEVICE";
  return { directory, script: new Script("export-csv.sh", [...flags, ...more, "-q", sql], { input: "" }) };
}

/** Exports all rows. `disturb` runs concurrently, and can stop the export once it has written some bytes. */
async function exportCsv(disturb?: (at: (bytes: number, act: () => Promise<void>) => Promise<void>) => Promise<void>) {
  const { directory, script } = startExport();
  const sizes = () => readdirSync(directory).map((name) => statSync(`${directory}/${name}`).size);
  try {
    await disturb?.(async (bytes, act) => {
      await eventually(
        `${bytes} bytes are exported`,
        () => sizes().some((size) => size >= bytes) || script.child.exitCode !== null,
      );
      script.child.kill("SIGSTOP");
      await act();
      script.child.kill("SIGCONT");
    });
    const { code, out, err } = await script.finished();
    expect([code, out.replaceAll(",", "")], err).toEqual([0, expect.stringContaining(`exported ${SIZE.rows} rows`)]);
    expect(readdirSync(directory)).toEqual(["dump0.csv"]);
    const digest = await digestOf(createReadStream(`${directory}/dump0.csv`));
    return { ...digest, restarts: err.split("starts again").length - 1 };
  } finally {
    await script.end();
    rmSync(directory, { recursive: true });
  }
}

describe("a CSV export", () => {
  let undisturbed: Awaited<ReturnType<typeof exportCsv>>;
  beforeAll(async () => {
    undisturbed = await exportCsv();
  });

  it("continues when its replica is killed three times", async () => {
    const killer = await replicaKiller();
    const disturbed = await exportCsv(async (at) => {
      for (const share of KILLS) await at(share * undisturbed.bytes, killer.kill);
    });
    expect(disturbed).toEqual({ ...undisturbed, restarts: 0 });
    await killer.finish(`CSV export: ${disturbed.bytes} bytes, digest ${disturbed.digest}`);
  });

  it("starts again when its own node is killed", async () => {
    const killOwnNode = async () => void (await killNode(cluster.directory, asked.number));
    expect(await exportCsv((at) => at(undisturbed.bytes / 20, killOwnNode))).toEqual({ ...undisturbed, restarts: 1 });
  });

  it("leaves no part of the first attempt behind if the second result is shorter", async () => {
    await restartNode(cluster.directory, asked.number);
    const { directory, script } = startExport("-lpf", `${SIZE.rows / 100}`);
    onTestFinished(() => script.end());
    await eventually("three parts are exported", () => readdirSync(directory).includes("dump0_2.csv"));
    script.child.kill("SIGSTOP");
    await killNode(cluster.directory, asked.number);
    const session = await connect({ addresses: [...rpcAddresses(cluster)], ...NO_TIMEOUTS });
    await session.execute("DELETE FROM root.long.*.* WHERE time >= 10").finally(() => session.close());
    script.child.kill("SIGCONT");
    const { code, out, err } = await script.finished();
    expect([code, out], err).toEqual([0, expect.stringContaining("exported 10 rows")]);
    expect(readdirSync(directory)).toEqual(["dump0_0.csv"]);
  });
});

import { cpSync, rmSync } from "node:fs";
import { addressOf, killNode, type LocalClusterState, type LocalNode, restartNode } from "@ringtide/cli";
import { connect, type DoctorReport, operate, parseAddress, type Session } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster, statusOf } from "../../support/cluster.ts";
import { PROJECT, Script, temporaryDirectory } from "../../support/scripts.ts";

const ROWS = 100;

async function write(session: Session, from: number): Promise<void> {
  for (let row = from; row < from + ROWS; row++)
    await session.execute(`INSERT INTO root.g.d(time, s) VALUES (${row}, ${row})`);
  await session.execute("FLUSH");
}

async function rowsAt(address: string): Promise<number> {
  const session = await connect({ addresses: [address] });
  try {
    const [row] = await (await session.execute("SELECT COUNT(s) FROM root.g.d")).toArray();
    return Number(row?.values[0]);
  } finally {
    await session.close();
  }
}

/** Starts a node on its data directory with the given script, as if on a separate machine. */
function startBy(name: string, { nodes }: LocalClusterState, node: LocalNode, ...more: readonly string[]): Script {
  const home = temporaryDirectory();
  const { host, port } = addressOf(node.rpc);
  const flags = Object.entries({
    conf: `${PROJECT}/conf`,
    home,
    cluster_rpc_ip: host,
    internal_meta_port: addressOf(node.meta).port,
    internal_data_port: addressOf(node.data).port,
    cluster_rpc_port: port,
    http_port: 0,
    seed_nodes: nodes.map(({ meta, data, rpc }) => `${meta}:${addressOf(data).port}:${addressOf(rpc).port}`).join(),
    data_dirs: node.dataDirectory,
  }).flatMap(([key, value]) => [`--${key}`, `${value}`]);
  const script = new Script(name, [...flags, ...more]);
  onTestFinished(async () => {
    await script.end();
    rmSync(home, { recursive: true, force: true });
  });
  return script;
}

it("a stale copy of a data directory is rejected, and add-node.sh --replace restores all replicas", async () => {
  const state = await startTestCluster();
  onTestFinished(() => endTestCluster(state));
  const [first, , third] = state.nodes;
  if (first === undefined || third === undefined) throw new Error("not three nodes");
  const session = await connect({ addresses: [first.rpc] });
  onTestFinished(() => session.close());
  const copy = `${third.dataDirectory}-copy`;

  await write(session, 0);
  await caughtUp(rpcAddresses(state));
  await killNode(state.directory, 3);
  cpSync(third.dataDirectory, copy, { recursive: true });
  await restartNode(state.directory, 3);
  await write(session, ROWS);
  await caughtUp(rpcAddresses(state));
  await killNode(state.directory, 3);
  rmSync(third.dataDirectory, { recursive: true });
  cpSync(copy, third.dataDirectory, { recursive: true });

  const refused = await startBy("start-node.sh", state, third).finished();
  expect(refused).toMatchObject({ code: 1, err: expect.stringMatching(/^DATA_DIR_STALE: .*add-node\.sh --replace/m) });

  const { problems } = await operate<DoctorReport>(parseAddress(first.rpc), { do: "doctor" });
  expect(problems.find(({ problem }) => problem === "node-stale")).toMatchObject({
    text: "node 3 cannot start: its data directory is a stale copy (DATA_DIR_STALE)",
    advice: expect.stringContaining("add-node.sh --replace"),
  });

  const replacing = startBy("add-node.sh", state, third, "--replace");
  await eventually("the new node is ready", async () => replacing.err.includes("ready: "), { limitMs: 60_000 });
  await eventually(
    "it has all replicas of the old one",
    async () => {
      const { nodes, groups } = await statusOf([first.rpc]);
      return nodes.map(({ node }) => node).join() === "1,2,4" && groups.every(({ replicas }) => replicas.length === 3);
    },
    { limitMs: 60_000 },
  );
  expect(await rowsAt(third.rpc)).toBe(2 * ROWS);
});

import { appendFileSync, readFileSync, rmSync } from "node:fs";
import { addNode, type LocalClusterState } from "@ringtide/cli";
import { eventually } from "@ringtide/testkit/testing";
import { afterEach, expect, it } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster, statusOf } from "../../support/cluster.ts";
import { portsFor } from "../../support/ports.ts";
import { PROJECT, runScript, Script, temporaryDirectory } from "../../support/scripts.ts";

let state: LocalClusterState | undefined;
const scripts: Script[] = [];
const directories: string[] = [];

afterEach(async () => {
  for (const script of scripts.splice(0)) await script.end();
  await endTestCluster(state);
  state = undefined;
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
});

function start(name: string, args: readonly string[]): Script {
  const script = new Script(name, args);
  scripts.push(script);
  return script;
}

const isReady = (node: Script) => eventually(`ready: ${node.err}`, () => Promise.resolve(node.err.includes("ready: ")));

it("add-node.sh adds a node, either script restarts it, and remove-node.sh removes it permanently", async () => {
  state = await startTestCluster({ nodes: 1 });
  const [seed] = state.nodes;
  const [ports] = await portsFor(1);
  if (seed === undefined || ports === undefined) throw new Error("no node or no ports");
  const home = temporaryDirectory();
  directories.push(home);
  const [host, clientPort] = seed.rpc.split(":") as [string, string];
  const flags = Object.entries({
    conf: `${PROJECT}/conf`,
    home,
    internal_meta_port: ports.meta,
    internal_data_port: ports.data,
    cluster_rpc_port: ports.rpc,
    seed_nodes: `${seed.meta}:${seed.data.split(":")[1]}:${clientPort}`,
    http_port: 0,
    rpc_port: 0,
  }).flatMap(([key, value]) => [`--${key}`, `${value}`]);

  for (const name of ["add-node.sh", "start-node.sh"]) {
    const node = start(name, flags);
    await isReady(node);
    node.child.kill("SIGTERM");
    expect((await node.finished()).code).toBe(0);
  }
  const last = start("add-node.sh", flags);
  await isReady(last);
  const remove = (metaPort: number | string) =>
    runScript("remove-node.sh", ["-h", host, "-p", clientPort, host, `${metaPort}`]);
  expect(await remove(1)).toMatchObject({ code: 1, out: "not found\n" });
  expect(await remove(ports.meta)).toMatchObject({ code: 0, out: "removed\n" });
  const { code, err } = await last.finished();
  expect(err).toMatch(/\nthis node was removed from the cluster and is stopping\n$/);
  expect(code).toBe(0);
  const again = await start("start-node.sh", flags).finished();
  expect(again).toMatchObject({ code: 1, err: expect.stringMatching(/^NODE_REMOVED: /m) });
  expect(await remove(seed.meta.split(":")[1] ?? "")).toMatchObject({ code: 1, out: "cluster too small\n" });
});

it("local-cluster.sh add returns when the new node has replicas, also in a one-node cluster", async () => {
  state = await startTestCluster({ nodes: 1, replicas: 1 });
  state = await addNode(state.directory);
  const { nodes } = await statusOf(rpcAddresses(state));
  expect(nodes.map(({ replicas }) => replicas)).toEqual([3, 3]);
});

it("local-cluster.sh restart says so if the node has been removed", async () => {
  state = await startTestCluster({ nodes: 1, replicas: 1 });
  state = await addNode(state.directory);
  const [seed, added] = state.nodes;
  if (seed === undefined || added === undefined) throw new Error("the cluster has fewer than two nodes");
  const [host, clientPort] = seed.rpc.split(":") as [string, string];
  const removal = await runScript("remove-node.sh", ["-h", host, "-p", clientPort, ...added.meta.split(":")]);
  expect(removal).toMatchObject({ code: 0, out: "removed\n" });
  await eventually("node 2 stops", async () => readFileSync(added.logFile, "utf8").includes("this node was removed"));
  // A stopping node may log a warning for each of its groups after it has said why it stops.
  const warnings = setInterval(() => appendFileSync(added.logFile, '{"level":"warn"}\n'.repeat(100)), 5);
  const restart = runScript("local-cluster.sh", ["restart", "2", "--dir", state.directory]);
  expect(await restart.finally(() => clearInterval(warnings))).toMatchObject({
    code: 1,
    err: expect.stringMatching(/^NODE_REMOVED: node 2 was removed from the cluster/),
  });
});

import { readdirSync, readFileSync } from "node:fs";
import { addressOf, type NodePorts } from "@ringtide/cli";
import { type ConnectOptions, type JobReport, operate, type RingReport, type StatusReport } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { Load } from "../../smoke/support/load.ts";
import { caughtUp, filesEverywhere } from "../../support/cluster.ts";
import { dataFilesIn, flip, partsOf } from "../../support/damage.ts";
import { portsFor } from "../../support/ports.ts";
import { Sql } from "../../support/sql.ts";
import { ArchiveNode, clusterOf, FETCHED } from "./support/nodes.ts";
import { hasWine } from "./support/prerequisites.ts";
import { Windows } from "./support/windows.ts";

describe.runIf(hasWine("a cluster on Windows"))("three nodes under Wine, started by start-node.bat", () => {
  let windows: Windows;
  let nodes: readonly [ArchiveNode, ArchiveNode, ArchiveNode];

  const cluster = {
    get addresses(): string[] {
      return nodes.map(({ rpc }) => rpc);
    },
    connect: (options?: Partial<ConnectOptions>) => Sql.connect({ addresses: cluster.addresses, ...options }),
  };
  const nodetool = (...args: string[]) => windows.outputOf("nodetool", ["-h", nodes[0].rpc, ...args]);
  const startAll = () => Promise.all(nodes.map((node) => node.start()));
  const killAll = () => Promise.all(nodes.map((node) => node.kill()));

  async function leaderOf(path: string): Promise<ArchiveNode> {
    const leader = async () => (await operate(addressOf(nodes[0].rpc), { do: "holders", path })).groups[0]?.leader ?? 0;
    let found: ArchiveNode | undefined;
    await eventually(`the group of ${path} has a leader`, async () => {
      found = nodes[(await leader()) - 1];
      return found !== undefined;
    });
    return found as ArchiveNode;
  }

  beforeAll(async () => {
    windows = await Windows.shared();
    nodes = await clusterOf([windows, windows, windows]);
    await startAll();
    return killAll;
  });

  it("form a cluster, which nodetool.bat shows with status and ring", async () => {
    await nodetool("wait");
    const status = await nodetool("status");
    for (const { ports } of nodes) expect(status).toMatch(new RegExp(`:${ports.rpc}\\b.* up `));
    const ring = JSON.parse(await nodetool("--json", "ring")) as RingReport;
    expect(ring.nodes.map(({ clientPort }) => clientPort).sort()).toEqual(nodes.map(({ ports }) => ports.rpc));
    expect(ring.groups.reduce((sum, { slots }) => sum + slots, 0)).toBe(ring.slotStrategy.slotCount);
    for (const { members } of ring.groups) expect(members.toSorted()).toEqual([1, 2, 3]);
  });

  it("lose no acknowledged write when a leader is killed, and then all nodes at once", async () => {
    const load = await Load.start(cluster, "root.killed");
    const leader = await leaderOf("root.killed.d0");
    await leader.kill();
    await load.progresses();
    await leader.start();
    // After the flush, the nodes recover from both data files and the log.
    await (await cluster.connect()).run("FLUSH");
    await load.progresses();
    await killAll();
    await startAll();
    await load.stopAndVerify();
  });

  it("repair a damaged data file that a node has open", async () => {
    const [db, node] = [await cluster.connect(), nodes[1]];
    const earlier = dataFilesIn(node.dataDirectory);
    const times = Array.from({ length: 5000 }, (_, time) => time);
    // These values do not compress, so they fill most of the largest new file.
    const columns = [{ name: "v", type: "DOUBLE", values: times.map(Math.sin) }] as const;
    await db.session.insert({ device: "root.damaged.d", times, columns });
    await db.run("FLUSH");
    await caughtUp(cluster.addresses);
    await filesEverywhere(cluster.addresses);
    const name = dataFilesIn(node.dataDirectory).find((file) => !earlier.includes(file));
    const path = `${node.dataDirectory}/groups/${name}`;
    const intact = readFileSync(path);
    flip(path, partsOf(intact).index >> 1);

    await nodetool("repair");
    const { job } = JSON.parse(await nodetool("--json", "repair", "--status")) as { job: JobReport };
    expect(job).toMatchObject({ state: "done", damages: [{ node: 2, isMended: true }] });
    expect(readFileSync(path).equals(intact)).toBe(true);
    expect(node.log).toContain(FETCHED.blocks);
    const atNode = await cluster.connect({ addresses: [node.rpc] });
    const rows = await atNode.rows("SELECT v FROM root.damaged.d", { consistency: "weak" });
    expect(rows).toEqual(times.map((time) => [time, Math.sin(time)]));
  });

  it("move replicas to a node that add-node.bat starts, and back after remove-node.bat", async () => {
    const [ports] = (await portsFor(1)) as [NodePorts];
    const added = new ArchiveNode(windows, ports, { seed_nodes: nodes[0].seed });
    onTestFinished(() => added.kill());
    const load = await Load.start(cluster, "root.growing");
    await (await cluster.connect()).run("FLUSH");
    await added.start("add-node");
    await load.stopAndVerify();
    await nodetool("wait");
    const status = JSON.parse(await nodetool("--json", "status")) as StatusReport;
    expect(status.nodes.map(({ node }) => node)).toEqual([1, 2, 3, 4]);
    expect(status.nodes[3]?.replicas).toBeGreaterThan(0);
    expect(added.log).toContain(FETCHED.snapshot);
    expect(dataFilesIn(added.dataDirectory)).not.toEqual([]);

    const select = "SELECT count(v), sum(v) FROM root.** ALIGN BY DEVICE";
    const rows = await (await cluster.connect({ addresses: [added.rpc] })).rows(select);
    const removal = ["-h", nodes[0].rpc, "127.0.0.1", String(ports.meta)];
    expect(await windows.outputOf("remove-node", removal)).toBe("removed\n");
    expect(await added.program.finished()).toMatchObject({ code: 0 });
    expect(await (await cluster.connect()).rows(select)).toEqual(rows);
  });

  it("stop cleanly on stop-node.bat", async () => {
    for (const node of nodes) {
      expect(await windows.outputOf("stop-node", ["--home", windows.pathOf(node.home)])).toMatch(
        /^stopped node \d+\n$/,
      );
      expect(node.program.pidsOf("node.exe")).toEqual([]);
      expect(await node.program.finished()).toMatchObject({ code: 0 });
      expect(node.program.output).toContain('"stopping"');
      expect(readdirSync(`${node.home}/run`)).toEqual([]);
    }
  });
});

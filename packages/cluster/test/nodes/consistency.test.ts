import { type ClusterNode, type ClusterOptions, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { afterEach, expect, it, vi } from "vitest";
import { confirms } from "../../src/coordinator/witness.ts";
import { Cuts } from "../support/cut-net.ts";
import {
  chooseAddresses,
  eventually,
  nodeOptions,
  replicaOf,
  startNode,
  temporaryDirectory,
} from "../support/nodes.ts";
import { GROUP, read, readLast, write } from "../support/reads.ts";

let nodes: ClusterNode[] = [];
let directory: { readonly path: string; remove(): void } | undefined;
let cuts = new Cuts();
afterEach(async () => {
  cuts.heal();
  for (const node of nodes.splice(0)) await node.close();
  directory?.remove();
});

/** Three nodes; node 1 leads group 16. */
async function startThree(changes: (index: number) => Partial<ClusterOptions> = () => ({})) {
  cuts = new Cuts();
  directory = temporaryDirectory();
  const { path } = directory;
  const seeds = await chooseAddresses(3);
  const starts = seeds.map((_, i) => {
    const options = nodeOptions(path, seeds, i, { runFragment: readLast, ...changes(i) });
    return startNode({ ...options, ports: { ...options.ports, net: cuts.net(options.ports.net, seeds, i) } });
  });
  nodes = await Promise.all(starts);
  const [one, two, three] = nodes as [ClusterNode, ClusterNode, ClusterNode];
  await eventually("node 1 leads its group", () => statusOf(one)?.leaderReady === true);
  // A mid read asks no leader where none is known.
  await eventually("all nodes know it", () => nodes.every((node) => statusOf(node)?.leader === 1));
  return [one, two, three] as const;
}

const statusOf = (node: ClusterNode, group = GROUP) => node.cluster.replica(group)?.raft.status();

it("strong and mid reads at every node see a write that was just acknowledged at any node", async () => {
  // Heartbeats come late on a busy machine, and a mid read passes a silent leader over.
  const all = await startThree(() => ({ heartbeatMs: 200 }));
  for (let time = 1; time <= 30; time++) {
    await write(all[time % 3] as ClusterNode, time);
    const answers = all.flatMap((node) => [read(node, "strong"), read(node, "mid")]);
    for (const answer of await Promise.all(answers)) expect(answer).toEqual({ value: String(time), served: "leader" });
  }
});

it("strong reads see what the former leader acknowledged, right after a new leader was elected", async () => {
  const all = await startThree();
  for (let time = 1; time <= 8; time++) {
    await write(all[time % 3] as ClusterNode, time);
    const leader = all.find((node) => statusOf(node)?.role === "leader");
    if (time % 2 === 0) leader?.cluster.replica(GROUP)?.raft.stepDown();
    else leader?.cluster.replica(GROUP)?.raft.transferLeadership((leader.cluster.self % 3) + 1);
    const answers = await Promise.all(all.map((node) => read(node, "strong")));
    for (const answer of answers) expect(answer).toEqual({ value: String(time), served: "leader" });
  }
});

it("a leader that was cut off without noticing answers no strong read; mid and weak reads report local data", async () => {
  // Node 1 needs long to notice that nobody answers it.
  const [one, two, three] = await startThree((index) => (index === 0 ? { electionMaxMs: 8000 } : {}));
  await write(one, 1);
  cuts.cutOff(0);
  await eventually("another node leads", () => [two, three].some((node) => statusOf(node)?.leaderReady === true));
  await write(two, 2);
  expect(statusOf(one)?.role).toBe("leader");
  await expect(read(one, "strong", 1500)).rejects.toMatchObject({
    code: "CONSISTENCY_UNAVAILABLE",
    message: expect.stringMatching(/node 1: CONSISTENCY_UNAVAILABLE/),
  });
  expect(await read(one, "mid", 2000)).toEqual({ value: "1", served: "local" });
  expect(await read(one, "weak")).toEqual({ value: "1", served: "local" });
  for (const node of [two, three]) expect(await read(node, "strong")).toEqual({ value: "2", served: "leader" });
  const asked = read(one, "strong", 15_000);
  cuts.heal();
  expect(await asked).toEqual({ value: "2", served: "leader" });
});

it("a leader needs no heartbeats for the read of a voter that is in its term, and does for any other", async () => {
  const [one, two, three] = await startThree((index) => (index === 0 ? { electionMaxMs: 8000 } : {}));
  await write(one, 1);
  const term = statusOf(one)?.term ?? 0;
  cuts.cutOff(0);
  const serve = async (witness: { node: number; term: number }) => {
    const asked = { group: GROUP, epoch: 0, fragment: new Uint8Array([1]), confirmWithinMs: 200 };
    const messages = await Array.fromAsync(
      one.cluster.coordinator.reader.serve(asked, witness, new AbortController().signal),
    );
    return messages.map((message) => new TextDecoder().decode(message)).join("");
  };
  expect(await serve({ node: 2, term })).toBe("1");
  await eventually("another node leads", () => [two, three].some((node) => statusOf(node)?.leaderReady === true));
  await write(two, 2);
  const others = [
    { node: 2, term: statusOf(two)?.term ?? 0 },
    { node: 2, term: 0 },
    { node: 1, term },
    { node: 9, term },
  ];
  for (const witness of others) await expect(serve(witness)).rejects.toMatchObject({ code: "CONSISTENCY_UNAVAILABLE" });
});

it("a follower confirms the leader of its read, but not one that lacks what is committed or needs more votes", async () => {
  const [one, two] = await startThree();
  await write(one, 1);
  const { raft } = replicaOf(one, GROUP);
  await eventually("node 2 serves", () => replicaOf(two, GROUP).raft.serves);
  await eventually("it uses what is new", () => two.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
  const rounds = vi.spyOn(raft, "readIndex");
  expect(await read(two, "strong")).toEqual({ value: "1", served: "leader" });
  expect(rounds).not.toHaveBeenCalled();

  const status = raft.status();
  const five = { ...status.configuration, voters: [1, 2, 3, 4, 5] };
  const changes = [{}, { leaderReady: false }, { commit: status.applied + 1 }, { configuration: five }];
  const verdicts = changes.map((change) => confirms({ node: 2, term: status.term }, { ...status, ...change }));
  expect(verdicts).toEqual([true, false, false, false]);
});

it("ends reads of all groups within one time-out when two of three nodes are down", async () => {
  const [one, two, three] = await startThree();
  await write(one, 1);
  const groups = [16, 32, 48];
  await eventually("node 1 serves", () => groups.every((group) => one.cluster.replica(group)?.raft.serves === true));
  await two.close();
  await three.close();
  nodes = [one];
  const timeoutMs = 2000;
  const startedMs = performance.now();
  const strong = groups.map((group) => read(one, "strong", timeoutMs, group));
  for (const outcome of await Promise.allSettled(strong)) {
    expect(outcome).toMatchObject({ status: "rejected", reason: { code: "CONSISTENCY_UNAVAILABLE" } });
  }
  expect(performance.now() - startedMs).toBeLessThan(timeoutMs + 1000);
  const fallenBackMs = performance.now();
  const answers = await Promise.all(groups.map((group) => read(one, "mid", timeoutMs, group)));
  expect(answers.map(({ served }) => served)).toEqual(["local", "local", "local"]);
  expect(answers[0]?.value).toBe("1");
  expect(performance.now() - fallenBackMs).toBeLessThan(timeoutMs);
});

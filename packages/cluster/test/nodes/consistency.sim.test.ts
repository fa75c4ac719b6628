import { type ClusterNode, type ClusterOptions, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { expect, it, vi } from "vitest";
import { confirms } from "../../src/coordinator/follower-confirmation.ts";
import { GROUP, replicaOf } from "../support/nodes.ts";
import { read, readLast, write } from "../support/reads.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

/** Three nodes; node 1 leads group 16. */
async function startThree(nodes: VirtualNodes, changesOfFirst: Partial<ClusterOptions> = {}) {
  await nodes.form(3, { runFragment: readLast }, (id) => (id === 1 ? { changes: changesOfFirst } : {}));
  await nodes.untilNode1Leads();
  await nodes.until("all nodes know it", () => nodes.all.every((node) => statusOf(node)?.leader === 1));
  return [nodes.node(1), nodes.node(2), nodes.node(3)] as const;
}

const statusOf = (node: ClusterNode, group = GROUP) => node.cluster.replica(group)?.raft.status();

it("strong and mid reads at every node see a write that was just acknowledged at any node", () =>
  simulate(async (nodes) => {
    const all = await startThree(nodes);
    for (let time = 1; time <= 30; time++) {
      await write(all[time % 3] as ClusterNode, time);
      const answers = all.flatMap((node) => [read(nodes.clock, node, "strong"), read(nodes.clock, node, "mid")]);
      for (const answer of await Promise.all(answers))
        expect(answer).toEqual({ value: String(time), served: "leader" });
    }
  }));

it("strong reads see what the former leader acknowledged, right after a new leader was elected", () =>
  simulate(async (nodes) => {
    const all = await startThree(nodes);
    for (let time = 1; time <= 8; time++) {
      await write(all[time % 3] as ClusterNode, time);
      const leader = all.find((node) => statusOf(node)?.role === "leader");
      if (time % 2 === 0) leader?.cluster.replica(GROUP)?.raft.stepDown();
      else leader?.cluster.replica(GROUP)?.raft.transferLeadership((leader.cluster.self % 3) + 1);
      const answers = await Promise.all(all.map((node) => read(nodes.clock, node, "strong")));
      for (const answer of answers) expect(answer).toEqual({ value: String(time), served: "leader" });
    }
  }));

it("a leader that is partitioned without noticing serves no strong read; mid and weak reads report local data", () =>
  simulate(async (nodes) => {
    // Node 1 takes a long time to notice that it gets no responses.
    const [one, two, three] = await startThree(nodes, { electionMaxMs: 8000 });
    await write(one, 1);
    nodes.world.network.partition(["n1"], ["n2", "n3"]);
    await nodes.until("another node leads", () => [two, three].some((node) => statusOf(node)?.leaderReady === true));
    await write(two, 2);
    expect(statusOf(one)?.role).toBe("leader");
    await expect(read(nodes.clock, one, "strong", 1500)).rejects.toMatchObject({
      code: "CONSISTENCY_UNAVAILABLE",
      message: expect.stringMatching(/node 1: CONSISTENCY_UNAVAILABLE/),
    });
    expect(await read(nodes.clock, one, "mid", 2000)).toEqual({ value: "1", served: "local" });
    expect(await read(nodes.clock, one, "weak")).toEqual({ value: "1", served: "local" });
    for (const node of [two, three])
      expect(await read(nodes.clock, node, "strong")).toEqual({ value: "2", served: "leader" });
    const asked = read(nodes.clock, one, "strong", 15_000);
    nodes.world.network.healAll();
    expect(await asked).toEqual({ value: "2", served: "leader" });
  }));

it("a leader needs no heartbeats for a read from a voter in its term, but does for any other", () =>
  simulate(async (nodes) => {
    const [one, two, three] = await startThree(nodes, { electionMaxMs: 8000 });
    await write(one, 1);
    const term = statusOf(one)?.term ?? 0;
    nodes.world.network.partition(["n1"], ["n2", "n3"]);
    const serve = async (confirmation: { node: number; term: number }) => {
      const asked = { group: GROUP, epoch: 0, fragment: new Uint8Array([1]), confirmWithinMs: 200, query: 0 };
      const messages = await Array.fromAsync(
        one.cluster.coordinator.reader.serve(asked, confirmation, new AbortController().signal),
      );
      return messages.map((message) => new TextDecoder().decode(message)).join("");
    };
    expect(await serve({ node: 2, term })).toBe("1");
    await nodes.until("another node leads", () => [two, three].some((node) => statusOf(node)?.leaderReady === true));
    await write(two, 2);
    const others = [
      { node: 2, term: statusOf(two)?.term ?? 0 },
      { node: 2, term: 0 },
      { node: 1, term },
      { node: 9, term },
    ];
    for (const confirmation of others)
      await expect(serve(confirmation)).rejects.toMatchObject({ code: "CONSISTENCY_UNAVAILABLE" });
  }));

it("a follower confirms the leader of its read, unless that is missing committed entries or needs more votes", () =>
  simulate(async (nodes) => {
    const [one, two] = await startThree(nodes);
    await write(one, 1);
    const { raft } = replicaOf(one, GROUP);
    await nodes.until("node 2 serves", () => replicaOf(two, GROUP).raft.serves);
    await nodes.until("it uses what is new", () => two.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
    const rounds = vi.spyOn(raft, "readIndex");
    expect(await read(nodes.clock, two, "strong")).toEqual({ value: "1", served: "leader" });
    expect(rounds).not.toHaveBeenCalled();

    const status = raft.status();
    const five = { ...status.configuration, voters: [1, 2, 3, 4, 5] };
    const changes = [{}, { leaderReady: false }, { commit: status.applied + 1 }, { configuration: five }];
    const verdicts = changes.map((change) => confirms({ node: 2, term: status.term }, { ...status, ...change }));
    expect(verdicts).toEqual([true, false, false, false]);
  }));

it("ends reads of all groups within one timeout when two of three nodes are down", () =>
  simulate(async (nodes) => {
    const [one] = await startThree(nodes);
    await write(one, 1);
    const groups = [16, 32, 48];
    await nodes.until("node 1 serves", () => groups.every((group) => one.cluster.replica(group)?.raft.serves === true));
    await nodes.stop(2);
    await nodes.stop(3);
    const timeoutMs = 2000;
    const startedMs = nodes.world.nowMs;
    const strong = groups.map((group) => read(nodes.clock, one, "strong", timeoutMs, group));
    for (const outcome of await Promise.allSettled(strong)) {
      expect(outcome).toMatchObject({ status: "rejected", reason: { code: "CONSISTENCY_UNAVAILABLE" } });
    }
    expect(nodes.world.nowMs - startedMs).toBeLessThan(timeoutMs + 1000);
    const fallenBackMs = nodes.world.nowMs;
    const answers = await Promise.all(groups.map((group) => read(nodes.clock, one, "mid", timeoutMs, group)));
    expect(answers.map(({ served }) => served)).toEqual(["local", "local", "local"]);
    expect(answers[0]?.value).toBe("1");
    expect(nodes.world.nowMs - fallenBackMs).toBeLessThan(timeoutMs);
  }));

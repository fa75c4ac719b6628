import { META_GROUP } from "@ringtide/common";
import type { Message } from "@ringtide/raft";
import { expect, it } from "vitest";
import { GROUP } from "../support/nodes.ts";
import { formSmall, range, timesAt, writeLarge } from "../support/small-logs.ts";
import { simulate } from "../support/virtual-nodes.ts";

it("a replica is closed and opened again while its node runs, and catches up", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3);
    await writeLarge(nodes.node(1), 0);
    const { cluster } = nodes.node(3);
    const groups = () => cluster.localStatus().replicas.map(({ group }) => group);
    const others = groups().filter((group) => group !== GROUP);
    await cluster.closeReplica(GROUP);
    expect(groups()).toEqual(others);
    expect(cluster.replica(META_GROUP)?.raft.stopped).toBeUndefined();

    for (let time = 1; time < 10; time++) await writeLarge(nodes.node(1), time);
    await cluster.openReplica(GROUP);
    const { commit } = nodes.replica(1).raft.status();
    await nodes.until("it has caught up", () => nodes.replica(3).raft.status().applied >= commit);
    await nodes.until("it serves", () => nodes.replica(3).raft.serves);
    expect(await timesAt(nodes.node(3))).toEqual(range(10));
  }));

it("a quiescent group gets a new leader when the replica that led it is closed", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3, { quiesceAfterMs: 200 });
    await writeLarge(nodes.node(1), 0);
    await nodes.until("the group is quiescent", () => [1, 2, 3].every((id) => nodes.replica(id).raft.isQuiet));
    await nodes.node(1).cluster.closeReplica(GROUP);
    expect([2, 3].some((id) => nodes.replica(id).raft.status().role === "leader")).toBe(true);
    await writeLarge(nodes.node(1), 1);
    const commit = Math.max(...[2, 3].map((id) => nodes.replica(id).raft.status().commit));
    await nodes.until("the others have the row", () =>
      [2, 3].every((id) => nodes.replica(id).raft.status().applied >= commit),
    );
    expect(await timesAt(nodes.node(2))).toEqual(range(2));
  }));

it("replicas are closed and opened one at a time, even on concurrent requests", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3);
    await writeLarge(nodes.node(1), 0);
    const { cluster } = nodes.node(3);
    await Promise.all([cluster.closeReplica(GROUP), cluster.closeReplica(GROUP), cluster.openReplica(GROUP)]);
    await writeLarge(nodes.node(1), 1);
    const { commit } = nodes.replica(1).raft.status();
    await nodes.until("it has both rows", () => nodes.replica(3).raft.status().applied >= commit);
    expect(await timesAt(nodes.node(3))).toEqual(range(2));
  }));

it("a node that stops waits for replicas that are being closed or opened, and opens no other", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3);
    await writeLarge(nodes.node(1), 0);
    const { cluster } = nodes.node(3);
    const closing = cluster.closeReplica(GROUP);
    const opening = Promise.allSettled([cluster.openReplica(GROUP)]);
    await nodes.stop(3);
    await closing;
    await opening;
    await expect(cluster.openReplica(GROUP)).rejects.toMatchObject({ code: "SHUTTING_DOWN" });
    await nodes.start(3);
    const { commit } = nodes.replica(1).raft.status();
    await nodes.until("it has caught up", () => nodes.replica(3).raft.status().applied >= commit);
    expect(await timesAt(nodes.node(3))).toEqual(range(1));
  }));

it("a replica serves reads when the first message from its leader makes the group quiescent", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3, { quiesceAfterMs: 200 });
    const { raft } = nodes.replica(3);
    const step = raft.step.bind(raft);
    const heard: Message[] = [];
    raft.step = (message) => {
      heard.push(message);
      step(message);
    };
    await writeLarge(nodes.node(1), 0);
    // After a flush the reopened replica has no entries to apply.
    await nodes.node(1).cluster.coordinator.flush(GROUP);
    await nodes.until("the group is quiescent", () => [1, 2, 3].every((id) => nodes.replica(id).raft.isQuiet));
    const last = heard.at(-1) as Message;

    nodes.world.network.partition(["n1", "n2"], ["n3"]);
    await nodes.node(3).cluster.closeReplica(GROUP);
    await nodes.node(3).cluster.openReplica(GROUP);
    const reopened = nodes.replica(3).raft;
    await nodes.pass(1);
    expect(reopened.serves).toBe(false);
    reopened.step(last);
    expect(reopened.isQuiet, "it gets no more ticks").toBe(true);
    expect(reopened.serves).toBe(true);
  }));

import { expect, it } from "vitest";
import { GROUP } from "../support/nodes.ts";
import { formSmall, leaveBehind, range, SHORT, timesAt, writeLarge } from "../support/small-logs.ts";
import { simulate } from "../support/virtual-nodes.ts";

it("recovers a replica whose next entries the others have truncated, from a snapshot and the log after it", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3, SHORT);
    await writeLarge(nodes.node(1), 0);
    await leaveBehind(nodes, 1, 40);

    await nodes.start(3);
    for (let time = 80; time < 100; time++) await writeLarge(nodes.node(1), time);
    const { commit } = nodes.replica(1).raft.status();
    await nodes.until("the stopped node catches up", () => nodes.replica(3).raft.status().applied >= commit);
    await nodes.until("it has installed a snapshot", () => nodes.hasInstalledSnapshot(3));
    expect(nodes.replica(3).raft.status().firstIndex).toBeGreaterThan(40);
    expect(await timesAt(nodes.node(3))).toEqual(range(100));

    await nodes.node(1).cluster.coordinator.flush(GROUP);
    await nodes.until("all replicas close the same file", () =>
      [2, 3].every((id) => nodes.replica(id).storage.checkpointIndex === nodes.replica(1).storage.checkpointIndex),
    );
    for (const id of [2, 3]) expect(nodes.replica(id).storage.files()).toEqual(nodes.replica(1).storage.files());

    await nodes.stop(3);
    await nodes.start(3);
    await nodes.until("it comes back once more, from its own disk", () => nodes.replica(3).raft.serves);
    expect(await timesAt(nodes.node(3))).toEqual(range(100));
  }));

it("installs a snapshot although a file of the replica was damaged while the node was down", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3, SHORT);
    for (let time = 0; time < 20; time++) await writeLarge(nodes.node(1), time);
    await nodes.node(1).cluster.coordinator.flush(GROUP);
    await nodes.until("the stopped node has files", () => nodes.replica(3).storage.files().length > 0);
    await leaveBehind(nodes, 20, 50);
    const [first] = nodes.files(3).list(`groups/${GROUP}`);
    nodes.files(3).flipBit(`groups/${GROUP}/${first}`);

    await nodes.start(3);
    const { commit } = nodes.replica(1).raft.status();
    await nodes.until("the stopped node catches up", () => nodes.replica(3).raft.status().applied >= commit);
    await nodes.until("it has installed a snapshot", () => nodes.hasInstalledSnapshot(3));
    expect(nodes.replica(3).raft.stopped).toBeUndefined();
    expect(await timesAt(nodes.node(3))).toEqual(range(80));
  }));

it("recovers a replica although a file of the leader is damaged: the leader first fetches it from the third node", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3, SHORT);
    await writeLarge(nodes.node(1), 0);
    await leaveBehind(nodes, 1, 50);
    const files = nodes.replica(1).storage.files();
    const rotten = `groups/${GROUP}/${files[0]?.name}`;
    const sound = nodes.files(1).read(rotten);
    nodes.files(1).flipBit(rotten);

    await nodes.start(3);
    const { commit } = nodes.replica(1).raft.status();
    await nodes.until("the stopped node catches up", () => nodes.replica(3).raft.status().applied >= commit, 30_000);
    await nodes.until("it has installed a snapshot", () => nodes.hasInstalledSnapshot(3));
    expect(await timesAt(nodes.node(3))).toEqual(range(80));
    await nodes.until("the file is intact again", () => nodes.files(1).read(rotten).equals(sound));
  }));

import { addressText, type ClusterNode, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { hasCode, META_GROUP, type Net } from "@ringtide/common";
import { BeatBatch, encodeMessage, RaftMessageType } from "@ringtide/proto";
import { expect, it } from "vitest";
import { newRequest, SECRET } from "../support/nodes.ts";
import { keysOf } from "../support/secrets.ts";
import { addressesOf, simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const IDS = [1, 2, 3];

async function codeOf(attempt: Promise<ClusterNode>): Promise<string> {
  try {
    await attempt;
    return "started";
  } catch (error) {
    return hasCode(error, "INTERNAL") ? String(error) : (error as { code: string }).code;
  }
}

/** How long a stream has to stay open to count as accepted. */
const OPEN_MS = 2000;

function metaReplica(node: ClusterNode) {
  return node.cluster.localStatus().replicas.find((replica) => replica.group === META_GROUP);
}

/** Groups that this node leads. */
function leadersAt(node: ClusterNode): number[] {
  const { replicas } = node.cluster.localStatus();
  return replicas.filter((replica) => replica.role === "leader").map((replica) => replica.group);
}

/**
 * Sends the node the votes that node 3 would send in the meta group if it had this UUID: a pre-vote for the next term,
 * and a vote in it. Resolves with the error code that closes the stream, or with "kept open".
 */
async function sendVotes(nodes: VirtualNodes, net: Net, node: ClusterNode, uuid: string): Promise<string> {
  const { record, self } = node.cluster;
  const metadata = {
    "ringtide-cluster": record.clusterUuid,
    "ringtide-node": "3",
    "ringtide-uuid": uuid,
    "ringtide-receiver": record.members[self - 1]?.uuid ?? "",
  };
  const address = addressesOf(self);
  const connection = net.connect(
    { host: address.host, port: address.metaPort + 1 },
    { service: "ringtide.v1.Beat", metadata, maxMessageBytes: 1 << 20, connectTimeoutMs: 2000, keys: keysOf(SECRET) },
  );
  const term = (metaReplica(node)?.term ?? 0) + 1;
  const envelope = { group: META_GROUP, from: 3, to: self, term };
  const vote = { type: RaftMessageType.VOTE_RESPONSE, ...envelope, logTerm: term, granted: true };
  try {
    const stream = connection.duplex("Beats");
    const closed = new Promise<string>((resolve) => {
      stream.onMessage(() => undefined);
      stream.onClose((error) => resolve(hasCode(error, "NODE_MISMATCH") ? error.code : String(error)));
    });
    const messages = [true, false].map((preVote) => ({ ...vote, preVote }));
    stream.write(encodeMessage(BeatBatch, { messages }));
    return await Promise.race([closed, nodes.pass(OPEN_MS).then(() => "kept open")]);
  } finally {
    connection.close();
  }
}

it("a new cluster supports all features of its nodes once they have started", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    for (const { cluster } of nodes.all) expect(cluster.metaState.clusterVersion).toBe(NEWEST_CLUSTER_VERSION);
  }));

it("forms from three seeds, elects leaders and spreads them over the nodes", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    const uuids = new Set(nodes.all.map((node) => node.cluster.record.clusterUuid));
    expect(uuids.size).toBe(1);
    expect(nodes.all.map((node) => node.cluster.self)).toEqual([1, 2, 3]);
    await nodes.until("each node leads the group that it heads", () =>
      nodes.all.every((node) => node.cluster.replica(node.cluster.self * 16)?.raft.status().leaderReady === true),
    );
  }));

it("replicates a write of the meta group to every node", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    for (const [i, node] of nodes.all.entries()) {
      await node.cluster.coordinator.writeMeta(newRequest(), { kind: "createStorageGroup", path: `root.sg${i}` });
    }
    await nodes.until("all nodes have all storage groups", () =>
      nodes.all.every((node) => node.cluster.metaState.storageGroups.join() === "root.sg0,root.sg1,root.sg2"),
    );
  }));

it("does not let two wiped seeds of three form a second cluster", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    for (const id of IDS) await nodes.stop(id);
    for (const id of [1, 2]) nodes.files(id).remove("");
    const wiped = [1, 2].map((id) => codeOf(nodes.start(id)));
    await nodes.start(3);
    expect(await Promise.all(wiped)).toEqual(["ALREADY_FORMED", "ALREADY_FORMED"]);
  }));

it("does not form while a seed is missing", () =>
  simulate(async (nodes) => {
    const stop = new AbortController();
    const starts = [1, 2].map((id) => codeOf(nodes.start(id, { signal: stop.signal })));
    await nodes.pass(1500);
    stop.abort(Object.assign(new Error("stopped"), { code: "stopped" }));
    expect(await Promise.all(starts)).toEqual(["stopped", "stopped"]);
  }));

it("does not form with a seed that was started to join a cluster, and says so", () =>
  simulate(async (nodes) => {
    const stop = new AbortController();
    const joining = codeOf(
      nodes.start(2, { changes: { join: { replace: false }, agreement: {} }, signal: stop.signal }),
    );
    await expect(nodes.start(1)).rejects.toMatchObject({
      code: "ALREADY_FORMED",
      message: expect.stringContaining(`seed ${addressText(addressesOf(2))} was started to join an existing cluster`),
    });
    stop.abort(Object.assign(new Error("stopped"), { code: "stopped" }));
    await joining;
  }));

it("refuses a seed whose configuration differs, naming the key", () =>
  simulate(async (nodes) => {
    const stop = new AbortController();
    const start = (id: number, replicas: string) => {
      const changes = { seeds: [1, 2].map(addressesOf), replicas: 2, agreement: { default_replica_num: replicas } };
      return nodes.start(id, { changes, signal: stop.signal });
    };
    const [other, mine] = [start(1, "2"), start(2, "3")];
    await expect(Promise.race([other, mine])).rejects.toThrow(/default_replica_num/);
    stop.abort(Object.assign(new Error("stopped"), { code: "stopped" }));
    await Promise.allSettled([other, mine]);
  }));

it("restarts from its own directory without the others, and refuses the directory of another cluster", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    for (const id of IDS) await nodes.stop(id);
    const alone = await nodes.start(1);
    expect(alone.cluster.self).toBe(1);
    expect(await codeOf(nodes.start(2, { changes: { clusterName: "other" } }))).toBe("DATA_DIR_FOREIGN");
    expect(await codeOf(nodes.startIn(nodes.machine(1).startBeside(), 1))).toBe("DATA_DIR_IN_USE");
  }));

it("ignores the votes of a wiped node: with only those, one survivor of three is not elected", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    for (const id of IDS) await nodes.stop(id);
    nodes.files(3).remove("");
    const survivor = await nodes.start(2);
    expect(await codeOf(nodes.start(3))).toBe("ALREADY_FORMED");
    const { net } = nodes.machine(3).startBeside();
    const asks = () => metaReplica(survivor)?.role === "preCandidate";
    // The wiped node has given up. If it had continued and voted for the survivor in each election, its votes would not
    // count either.
    for (let election = 0; election < 5; election++) {
      await nodes.until("the survivor asks for votes", asks);
      expect(await sendVotes(nodes, net, survivor, `00000000-0000-4000-8000-00000000000${election}`)).toBe(
        "NODE_MISMATCH",
      );
      await nodes.pass(500);
      expect(leadersAt(survivor)).toEqual([]);
    }
    // The same votes with the UUID that node 3 had are counted, so only the UUID kept the others out.
    const uuid = survivor.cluster.record.members.find((member) => member.id === 3)?.uuid ?? "";
    await nodes.until("the survivor asks for votes", asks);
    const [outcome] = await Promise.all([
      sendVotes(nodes, net, survivor, uuid),
      // Only for a short time: a leader resigns when no follower answers.
      nodes.until("the survivor leads", () => leadersAt(survivor).includes(META_GROUP)),
    ]);
    expect(outcome).toBe("kept open");
  }));

it("keeps acknowledged metadata when all nodes restart from their directories", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    await nodes.node(1).cluster.coordinator.writeMeta(newRequest(), {
      kind: "createStorageGroup",
      path: "root.kept",
    });
    for (const id of IDS) await nodes.stop(id);
    await Promise.all(IDS.map((id) => nodes.start(id)));
    await nodes.until("all nodes have the storage group", () =>
      nodes.all.every((node) => node.cluster.metaState.storageGroups.join() === "root.kept"),
    );
  }));

it("refuses to start when its log is lost: it could vote twice or forget entries", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    for (const id of IDS) await nodes.stop(id);
    nodes.files(1).remove("log");
    expect(await codeOf(nodes.start(1))).toBe("DISK_CORRUPT");
    // The log of the node has everything that was in the key-value store, but only a majority can confirm it.
    nodes.files(2).remove("kv");
    await Promise.all([nodes.start(2), nodes.start(3)]);
    await nodes.stop(3);
    nodes.files(3).remove("identity.json");
    expect(await codeOf(nodes.start(3))).toBe("DATA_DIR_FOREIGN");
  }));

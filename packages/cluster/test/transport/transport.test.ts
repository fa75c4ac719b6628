import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { META_GROUP, nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { encodeMessage, RaftBatch } from "@ringtide/proto";
import { EntryKind, type Message } from "@ringtide/raft";
import { createNet } from "@ringtide/rpc";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { Peers } from "../../src/health/peers.ts";
import { toWire } from "../../src/transport/raft-wire.ts";
import { isForLaggard, Transport } from "../../src/transport/transport.ts";
import { netOnLoopback } from "../support/net.ts";

const GROUP = 16;
const PEER = 2;
const EMPTY = new Uint8Array(0);

function acknowledgement(index: number): Uint8Array {
  const answer = { type: "appendResponse", group: GROUP, from: PEER, to: 1, term: 3, reject: false } as const;
  const message: Message = { ...answer, index, hintTerm: 0, rejectedPrevIndex: 0 };
  return encodeMessage(RaftBatch, { messages: [toWire(message)] });
}

it("ignores acknowledgments from a process that was replaced by a newer one", async () => {
  const heard: number[] = [];
  const metrics = createMetrics();
  const transport = new Transport({
    self: 1,
    metadata: {},
    net: createNet({ logger: nullLogger, metrics, clock: systemClock }),
    clock: systemClock,
    logger: nullLogger,
    metrics,
    connectTimeoutMs: 1000,
    maxMessageBytes: 100_000,
    maxQueuedBytesPerPeer: 100_000,
    peers: new Peers({
      self: 1,
      clock: systemClock,
      logger: nullLogger,
      heartbeatMs: 100,
      electionMinMs: 1000,
      diskStallLimitMs: 1000,
      loopStallLimitMs: 1000,
    }),
    generations: { own: 0, mayTakePart: true, heardOf: () => 0, exchange: () => undefined },
    livenessReport: () => ({
      oldestPendingSyncMs: 0,
      longestTurnMs: 0,
      diskLevel: 0,
      encoderVersion: 2,
      clusterVersion: NEWEST_CLUSTER_VERSION,
      drains: false,
    }),
    onWallTime: () => undefined,
    onMessage: (message) => {
      if (message.type === "appendResponse") heard.push(message.index);
    },
    onLoss: () => undefined,
    onRefusal: () => undefined,
    onRemoved: () => undefined,
  });
  const net = netOnLoopback();
  const listener = await net.listen({
    duplex: { Raft: (stream, caller) => transport.acceptRaft(stream, PEER, caller, "data") },
  });
  const connections = [net.connect(listener), net.connect(listener)] as const;
  try {
    const [earlier, later] = connections.map((connection) => connection.duplex("Raft"));
    const closed = new Promise<Error | undefined>((resolve) => earlier?.onClose(resolve));
    later?.onClose(() => undefined);
    earlier?.write(acknowledgement(5));
    await eventually("the first process is heard", () => heard.includes(5));
    later?.write(acknowledgement(3));
    await eventually("the second process is heard", () => heard.includes(3));
    earlier?.write(acknowledgement(7));
    expect(await closed).toMatchObject({ code: "NET_CLOSED" });
    later?.write(acknowledgement(4));
    await eventually("the second process is heard on", () => heard.includes(4));
    expect(heard).toEqual([5, 3, 4]);
  } finally {
    for (const connection of connections) connection.close();
    await listener.close(0);
    transport.close();
  }
});

it("delays entries only for a follower of a data group that is known to be behind the commit", () => {
  const entries = [{ index: 10, term: 3, kind: EntryKind.EMPTY_CONTENT, session: 0, sequence: 0, payload: EMPTY }];
  const append = { type: "append", group: GROUP, from: 1, to: PEER, term: 3, prevIndex: 9, prevTerm: 2 } as const;
  const behind = { ...append, entries, commit: 9, acknowledged: 8 };
  expect(isForLaggard(behind)).toBe(true);
  expect(isForLaggard({ ...behind, acknowledged: 9 })).toBe(false);
  expect(isForLaggard({ ...behind, acknowledged: 0 }), "a new leader has not heard it yet").toBe(false);
  expect(isForLaggard({ ...behind, entries: [] })).toBe(false);
  expect(isForLaggard({ ...behind, group: META_GROUP })).toBe(false);
});

import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { tabletFromArrays } from "@ringtide/client";
import { type Connection, type MessageStream, nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import {
  CLIENT_PROTOCOL,
  CLIENT_SERVICE,
  decodeMessage,
  encodeMessage,
  InsertRequests,
  type InsertResponse,
  InsertResponses,
  OpenSessionRequest,
  OpenSessionResponse,
} from "@ringtide/proto";
import { createNet } from "@ringtide/rpc";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { newSessionId } from "../../support/bad-input/raw-client.ts";
import { ledAtHome, rpcAddresses, statusWhen } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

/** Enough devices for every group to own some. */
const DEVICES = Array.from({ length: 12 }, (_, i) => `root.redirect.d${i}`);

let state: LocalClusterState;
const connections: Connection[] = [];
const streams: MessageStream[] = [];
beforeAll(async () => {
  state = await sharedCluster();
});
afterAll(() => {
  for (const stream of streams) stream.close();
  for (const connection of connections) connection.close();
});

const session = newSessionId();
let lastSequence = 0;

/** Opens a session at one node, with a stream that sends one insert at a time. */
async function openAt(address: string) {
  const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });
  const connection = net.connect(addressOf(address), {
    service: CLIENT_SERVICE,
    metadata: {},
    maxMessageBytes: 1024 * 1024,
    connectTimeoutMs: HANG_LIMIT_MS,
  });
  connections.push(connection);
  const request = encodeMessage(OpenSessionRequest, {
    session,
    clientName: "test",
    protocolMin: CLIENT_PROTOCOL.min,
    protocolMax: CLIENT_PROTOCOL.max,
  });
  const answer = await connection.unary("OpenSession", request, { timeoutMs: HANG_LIMIT_MS });
  const { nodeId } = decodeMessage(OpenSessionResponse, answer, "answer to open session");
  const stream = connection.duplex("Insert");
  streams.push(stream);
  let waiting: PromiseWithResolvers<InsertResponse> | undefined;
  stream.onMessage((message) => waiting?.resolve(onlyAnswerOf(message)));
  stream.onClose((error) => waiting?.reject(error ?? new Error(`${address} ended the stream`)));
  const insert = (device: string): Promise<InsertResponse> => {
    const { measurements, blocks } = tabletFromArrays({
      device,
      times: [1],
      columns: [{ name: "s", type: "DOUBLE", values: [1.5] }],
    });
    waiting = Promise.withResolvers();
    const sequence = ++lastSequence;
    stream.write(
      encodeMessage(InsertRequests, {
        requests: [{ session, sequence, blocks: blocks.map((block) => ({ device, measurements, block })) }],
      }),
    );
    return waiting.promise;
  };
  return { nodeId, address, insert };
}

function onlyAnswerOf(message: Uint8Array): InsertResponse {
  const [answer, ...others] = decodeMessage(InsertResponses, message, "answers to inserts").responses;
  if (answer === undefined || others.length > 0) throw new Error("one insert has one answer");
  return answer;
}

/** The terms of all groups. They change with each election. */
async function terms(): Promise<string> {
  const { groups } = await statusWhen(rpcAddresses(state), "all nodes answer", ({ nodes }) =>
    nodes.every(({ alive }) => alive),
  );
  return groups.map(({ term }) => term).join();
}

it("the response to a forwarded insert names the client address of the group's leader", async () => {
  const nodes = await Promise.all(rpcAddresses(state).map(openAt));
  expect(new Set(nodes.map((node) => node.nodeId)).size).toBe(3);
  const byDevice = new Map<string, { node: (typeof nodes)[number]; response: InsertResponse }[]>();
  // A node that stalls for 1 s loses its leaderships, and responses then correctly name different leaders.
  await eventually("no leader changes during the inserts", async () => {
    const before = await terms();
    await ledAtHome(rpcAddresses(state));
    for (const device of DEVICES) {
      const answers = [];
      for (const node of nodes) answers.push({ node, response: await node.insert(device) });
      byDevice.set(device, answers);
    }
    return (await terms()) === before;
  });
  const leaders = new Set<number>();
  for (const answers of byDevice.values()) {
    for (const { response } of answers) expect(response).toMatchObject({ error: null, affected: 1 });
    // The leader names no other node. The two other nodes name the leader.
    const silent = answers.filter(({ response }) => response.redirect === null);
    expect(silent).toHaveLength(1);
    const leader = silent[0]?.node;
    leaders.add(leader?.nodeId ?? 0);
    for (const { node, response } of answers) {
      if (node !== leader) expect(response.redirect).toEqual({ nodeId: leader?.nodeId, address: leader?.address });
    }
  }
  expect(leaders.size).toBe(3);
});

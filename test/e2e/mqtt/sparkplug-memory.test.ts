import { isNodeRunning } from "@ringtide/cli";
import { parseAddress } from "@ringtide/common";
import { type SentMetric, sparkplugPayload } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished, vi } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { Publisher } from "../../support/mqtt-publisher.ts";

const PAYLOAD_FORMAT_INVALID = 0x99;

function payloadOf(metric: SentMetric, seq = 0, timestamp = Date.now()): Buffer {
  return Buffer.from(sparkplugPayload({ timestamp, seq, metrics: [metric] }));
}

function nestedTemplate(depth: number): SentMetric {
  return { name: "t", type: "Template", template: { metrics: depth === 0 ? [] : [nestedTemplate(depth - 1)] } };
}

const MEMBERS = Array.from({ length: 30_000 }, (_, i) => ({ name: `m${i}`, boolean: true }));

/** Each is malformed, too large, or would become much larger. */
const PAYLOADS = [
  // Empty metrics, above and below the limit on their number.
  Buffer.alloc(1e6, "1200", "hex"),
  Buffer.alloc(490_000, "1200", "hex"),
  // A metric that claims 2 GiB, an endless integer, and groups that never end.
  Buffer.from("12ffffffff07", "hex"),
  Buffer.alloc(1e6, "08ffffffffffffffffffffff", "hex"),
  Buffer.alloc(1e6, "5b", "hex"),
  payloadOf({ name: "x".repeat(900_000), double: 1 }),
  payloadOf({ name: "bits", type: "BooleanArray", bytes: [255, 255, 255, 127, 1] }),
  payloadOf({ name: "bytes", type: "Int8Array", bytes: Array.from({ length: 900_000 }, () => 1) }),
  payloadOf(nestedTemplate(500)),
  payloadOf({ name: "x".repeat(1000), type: "Template", template: { metrics: MEMBERS } }),
  Buffer.alloc(5e6, 1),
];

it("a node with a small heap refuses oversized and malformed Sparkplug, and loses no value meanwhile", async () => {
  vi.stubEnv("NODE_OPTIONS", `${process.env["NODE_OPTIONS"] ?? ""} --max-old-space-size=192`);
  const cluster = await startTestCluster({ nodes: 1 }).finally(() => vi.unstubAllEnvs());
  onTestFinished(() => endTestCluster(cluster));
  const codes: number[] = [];
  const publisher = new Publisher(parseAddress(cluster.nodes[0]?.mqtt ?? ""), {
    clientId: "plant",
    protocolVersion: 5,
    acknowledged: (_, code) => codes.push(code),
  });
  onTestFinished(() => publisher.close());
  expect(await publisher.accepted).toBe(true);

  const expected: number[] = [];
  const send = (topic: string, payload: Buffer, code: number): void =>
    publisher.publish(`spBv1.0/Plant/${topic}`, payload, expected.push(code));
  const startMs = Date.now();
  let written = 0;
  send("NBIRTH/good", payloadOf({ name: "v", alias: 1, type: "Double", double: 0 }, written++, startMs), 0);
  for (let round = 0; round < 2; round++)
    for (const payload of PAYLOADS) {
      send("NBIRTH/bad", payload, PAYLOAD_FORMAT_INVALID);
      send("NDATA/good", payloadOf({ alias: 1, double: 1 }, written, startMs + written++), 0);
    }
  await expect.poll(() => publisher.isClosed || codes.length === expected.length).toBe(true);

  expect(codes).toEqual(expected);
  expect(cluster.nodes.map(isNodeRunning)).toEqual([true]);
  const body = "SELECT count(v) AS n FROM root.mqtt.Plant.edge_node:good";
  const response = await fetch(`http://${cluster.nodes[0]?.http}/sql`, { method: "POST", body });
  expect(await response.text()).toBe(`n\n${written}\n`);
});

import { isNodeRunning } from "@ringtide/cli";
import { concatBytes } from "@ringtide/common";
import { snappyHead } from "@ringtide/common/node";
import { expect, it, onTestFinished, vi } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { field, labelField, SNAPPY_HEADERS, snappy, writeRequest } from "../../support/prometheus-messages.ts";
import { send, sendWithRetries, urlOf } from "../http/support.ts";

const MIB = 1024 * 1024;
const MAX_READ_BYTES = MIB - 16;
const MAX_WRITE_BYTES = 32 * MIB - 1024;
const NAME = labelField("__name__", "bad");
const SAMPLE = field(2);
/** A field that claims 4 GiB. */
const TRUNCATED = Uint8Array.of(0x0a, 255, 255, 255, 255, 15);

type Case = readonly [route: "write" | "read", body: Uint8Array, answer: RegExp];

/** Repeats a field as often as it fits. */
function repeated(bytes: Uint8Array, maxBytes: number): Uint8Array {
  return Buffer.alloc(maxBytes - (maxBytes % bytes.length), bytes);
}

/** Each is about as large as a message may be, or claims to be larger. As objects, most would take gigabytes. */
function cases(): readonly Case[] {
  const samples = snappy(concatBytes([field(1, NAME, repeated(SAMPLE, MAX_WRITE_BYTES)), TRUNCATED]));
  const series = Array.from({ length: 100_000 }, (_, i) => field(1, NAME, labelField("a", String(i)), SAMPLE));
  const protobuf = /^400 .*Protocol Buffers/;
  return [
    ["write", snappyHead(2 ** 32 - 1), /^413 /],
    ["write", new Uint8Array(33 * MIB), /^413 /],
    ["write", snappy(new Uint8Array(33 * MIB)), /^413 /],
    ["write", concatBytes([snappyHead(MAX_WRITE_BYTES), Uint8Array.of(0, 1)]), /^400 .*not valid Snappy/],
    ["write", concatBytes([snappyHead(8), Uint8Array.of(0xfc, 255, 255, 255, 255)]), /^400 .*not valid Snappy/],
    ["write", samples.subarray(0, -3), /^400 .*not valid Snappy/],
    ["write", samples, protobuf],
    ["write", snappy(concatBytes([repeated(field(1), MAX_WRITE_BYTES), TRUNCATED])), protobuf],
    ["write", snappy(concatBytes([concatBytes(series), TRUNCATED])), protobuf],
    ["write", snappy(repeated(Uint8Array.of(0x2b), MAX_WRITE_BYTES)), protobuf],
    ["write", snappy(field(1, NAME, field(2, field(9, new Uint8Array(MAX_WRITE_BYTES))))), protobuf],
    ["write", snappy(field(1, repeated(field(1), MAX_WRITE_BYTES), SAMPLE)), /^400 .*shorter labels/],
    ["write", snappy(field(1, NAME, labelField("a", "x".repeat(MAX_WRITE_BYTES)), SAMPLE)), /^400 .*shorter labels/],
    ["read", snappyHead(2 ** 32 - 1), /^413 /],
    ["read", snappy(new Uint8Array(2 * MIB)), /^413 /],
    ["read", snappy(repeated(field(1), MAX_READ_BYTES)), /^400 .*more than 100 queries/],
    ["read", snappy(field(1, repeated(field(3), MAX_READ_BYTES))), /^400 .*more than 100 matchers/],
    ["read", snappy(repeated(Uint8Array.of(0x2b), MAX_READ_BYTES)), protobuf],
  ];
}

it("a node with a small heap refuses oversized and malformed messages, and loses no write meanwhile", async () => {
  vi.stubEnv("NODE_OPTIONS", `${process.env["NODE_OPTIONS"] ?? ""} --max-old-space-size=192`);
  const cluster = await startTestCluster({ nodes: 1 }).finally(() => vi.unstubAllEnvs());
  onTestFinished(() => endTestCluster(cluster));
  const post = async (route: Case[0], body: Uint8Array): Promise<string> => {
    const { status, text } = await sendWithRetries(`${urlOf(cluster)}/api/v1/${route}`, body, SNAPPY_HEADERS);
    return `${status} ${text}`;
  };

  let written = 0;
  const write = async (): Promise<void> => {
    const body = writeRequest([{ labels: { __name__: "good" }, samples: [[written++, 1]] }]);
    expect(await post("write", body)).toBe("204 ");
  };
  const refuse = async ([route, body, answer]: Case): Promise<void> => {
    expect(await post(route, body)).toMatch(answer);
  };
  const all = cases();
  for (let round = 0; round < 2; round++) await Promise.all(all.flatMap((one) => [refuse(one), write()]));

  expect(cluster.nodes.map(isNodeRunning)).toEqual([true]);
  const { text } = await send(`${urlOf(cluster)}/sql`, "SELECT count(value) FROM root.prometheus.**");
  expect(text.replaceAll("\r", "")).toBe(`count(root.prometheus.good.value)\n${written}\n`);
});

import { once } from "node:events";
import { type LogFields, nullLogger } from "@ringtide/common";
import { decodeSnappy, systemClock } from "@ringtide/common/node";
import { freePort } from "@ringtide/testkit/testing";
import { encodeCall } from "@ringtide/thrift";
import fc from "fast-check";
import { describe, expect, it, onTestFinished } from "vitest";
import { unformedNode } from "../../../test/support/endpoints.ts";
import { IotdbClient } from "../../../test/support/iotdb-client.ts";
import { iotdbEndpoint, METHODS } from "../src/index.ts";
import { compressFrame, decompressFrame, isSnappy } from "../src/snappy-frames.ts";

/* test/compat checks the format against IoTDB's Java clients. */

function framed(payload: Uint8Array): Buffer {
  const head = Buffer.alloc(4);
  head.writeUInt32BE(payload.length);
  return Buffer.concat([head, payload]);
}

const compressed = async (message: Uint8Array): Promise<Uint8Array> =>
  (await compressFrame(framed(message), systemClock)).subarray(4);

it("tells Snappy from plain calls of both encodings, also where the length looks like a call's first bytes", async () => {
  // As varints, 128 and 4226 are the first two bytes of a binary and of a compact call.
  const sizes = fc.oneof(fc.constantFrom(128, 4226), fc.integer({ min: 16, max: 70_000 }));
  const heads = fc.oneof(
    fc.constant([0x80, 1, 0, 1, 0, 0, 0, 11]),
    fc.integer({ min: 0, max: 127 }).map((sequence) => [0x82, 0x21, sequence, 11]),
  );
  const property = fc.asyncProperty(heads, sizes, fc.uint8Array({ minLength: 1, maxLength: 400 }), async (...given) => {
    const [head, size, filler] = given;
    const call = Buffer.alloc(size, filler);
    call.set([...head, ...Buffer.from("openSession")].slice(0, size));
    expect([isSnappy(call), isSnappy(await compressed(call))]).toEqual([false, true]);
  });
  await fc.assert(property, { numRuns: 200 });
});

it("restores a message that is compressed and decompressed in several steps", async () => {
  const message = Buffer.from(Array.from({ length: 100_000 }, (_, i) => `row ${i % 1000};`).join(""));
  const frame = await compressed(message);
  expect(frame.length).toBeLessThan(message.length / 2);
  expect(message.equals(await decompressFrame(frame, systemClock))).toBe(true);
});

describe("the port", () => {
  async function open() {
    const lines: LogFields[] = [];
    const logger = { ...nullLogger, warn: (_: string, fields: LogFields = {}) => void lines.push(fields) };
    const endpoint = await iotdbEndpoint.open(unformedNode("iotdb", { port: await freePort(), logger }));
    onTestFinished(() => endpoint.close(0));
    const client = async (): Promise<IotdbClient> => IotdbClient.open(`127.0.0.1:${endpoint.port}`);
    return { lines, client };
  }

  const call = encodeCall("openSession", METHODS.openSession, { request: { protocol: 2, zone: "UTC" } });

  it("answers each connection in the frames that it uses", async () => {
    const { client } = await open();
    const [plain, snappy] = [await client(), await client()];
    const expected = Buffer.from(await plain.send(call));
    for (let i = 0; i < 2; i++)
      expect(Buffer.from(decodeSnappy(await snappy.send(await compressFrame(call, systemClock))))).toEqual(expected);
  });

  it.each([
    ["claims 4 GiB", [0xff, 0xff, 0xff, 0xff, 0x0f, 0, 0x80], "4294967295 decompressed bytes exceeds the limit"],
    ["exceeds the limit before login", [0x81, 0x80, 0x04, 0, 0x80], "65537 decompressed bytes exceeds the limit"],
    ["is shorter than it claims", [20, 0, 0x80], "not valid Snappy"],
    ["copies from before its start", [20, 0, 0x80, 0x01, 9], "not valid Snappy"],
  ])("closes a connection whose frame %s, says why, and continues", async (_, bytes, problem) => {
    const { lines, client } = await open();
    const { socket } = await client();
    socket.write(framed(Uint8Array.from(bytes)));
    await once(socket, "close");
    expect(lines).toMatchObject([{ code: "FRAME_MALFORMED", problem: expect.stringContaining(problem) }]);
    expect((await (await client()).send(call)).length).toBeGreaterThan(0);
  });
});

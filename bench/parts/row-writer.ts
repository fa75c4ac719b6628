/**
 * Measures the client-side cost per row of `session.writer`, with rows of ten values for 50 devices. A separate process
 * acts as a node that accepts everything and stores nothing, so the writer has a core to itself.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { connect } from "@ringtide/client";
import { nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import {
  CLIENT_SERVICE,
  decodeMessage,
  encodeMessage,
  InsertRequests,
  InsertResponses,
  OpenSessionResponse,
} from "@ringtide/proto";
import { createNet } from "@ringtide/rpc";
import { printTable } from "../support/figures.ts";
import { printHeader } from "../support/header.ts";

const DEVICES = 50;
const ROWS_A_DEVICE = 20_000;
const ROUNDS = 5;

/** Runs a fake node that acknowledges every insert. */
async function serve(): Promise<void> {
  const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });
  const welcome = {
    precision: "ms",
    protocol: 1,
    serverVersion: "0.6.0",
    maxWriteBytes: 2 ** 24,
    insertWindowRequests: 64,
    insertWindowBytes: 2 ** 25,
  };
  const listener = await net.listen(
    { host: "127.0.0.1", port: 0 },
    {
      service: CLIENT_SERVICE,
      maxConnections: 10,
      maxMessageBytes: 2 ** 27,
      handlers: {
        unary: {
          OpenSession: async () => encodeMessage(OpenSessionResponse, welcome),
          CloseSession: async () => new Uint8Array(),
        },
        duplex: {
          Insert: (stream) =>
            stream.onMessage((bytes) => {
              const { requests } = decodeMessage(InsertRequests, bytes, "inserts");
              const responses = requests.map(({ sequence }) => ({ sequence, affected: 1 }));
              stream.write(encodeMessage(InsertResponses, { responses }));
            }),
        },
      },
    },
  );
  process.send?.(`127.0.0.1:${listener.address.port}`);
}

/**
 * Returns rows/s and the CPU time per row in µs. With `awaits`, every call is awaited; otherwise, only calls that
 * return a promise.
 */
async function measure(address: string, awaits: boolean): Promise<[number, number]> {
  const session = await connect({ addresses: [address] });
  const writer = session.writer({
    onFailure: ({ error }) => {
      throw error;
    },
  });
  const devices = Array.from({ length: DEVICES }, (_, i) => `root.writer.d${i}`);
  let best: [number, number] = [0, 0];
  for (let round = 0; round < ROUNDS; round++) {
    const [startMs, cpuBefore] = [performance.now(), process.cpuUsage()];
    for (let i = 0; i < ROWS_A_DEVICE; i++) {
      const time = 1_767_254_400_000 + (round * ROWS_A_DEVICE + i) * 1000;
      for (const device of devices) {
        const v = ((i * 7) % 1000) / 100 + 20;
        const row = {
          s0: v,
          s1: v + 1,
          s2: v + 2,
          s3: v + 3,
          s4: v + 4,
          s5: v + 5,
          s6: v + 6,
          s7: v + 7,
          s8: v + 8,
          s9: v + 9,
        };
        const full = writer.write(device, time, row);
        if (awaits || full !== undefined) await full;
      }
    }
    await writer.flush();
    const rows = DEVICES * ROWS_A_DEVICE;
    const { user, system } = process.cpuUsage(cpuBefore);
    const rate = (rows / (performance.now() - startMs)) * 1000;
    if (rate > best[0]) best = [rate, (user + system) / rows];
  }
  await session.close();
  return best;
}

if (process.send !== undefined) {
  await serve();
} else {
  printHeader();
  const node = fork(import.meta.filename);
  const [address] = (await once(node, "message")) as [string];
  for (const awaits of [false, true]) {
    const [rate, cpuMicros] = await measure(address, awaits);
    const name = awaits ? "await each call" : "await on backpressure";
    printTable([[name, `${Math.round(rate / 1000)} thousand rows/s, ${cpuMicros.toFixed(2)} µs CPU per row`]]);
  }
  node.kill();
}

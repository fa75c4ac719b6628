import { nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { createNet } from "../src/index.ts";

const CONNECT_TIMEOUT_MS = 200;
const LIMITS = { maxConnections: 5, maxMessageBytes: 1024 };

it("connects although the process stood still for longer than it may wait", async () => {
  const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });
  const handlers = { unary: { Echo: async (request: Uint8Array) => request } };
  const listener = await net.listen({ host: "127.0.0.1", port: 0 }, { service: "test.Echo", handlers, ...LIMITS });
  onTestFinished(() => listener.close(0));
  const connection = net.connect(listener.address, {
    ...{ service: "test.Echo", metadata: {}, connectTimeoutMs: CONNECT_TIMEOUT_MS },
    ...LIMITS,
  });
  onTestFinished(() => connection.close());
  const answer = connection.unary("Echo", Uint8Array.of(7), { timeoutMs: HANG_LIMIT_MS });
  await new Promise((done) => setImmediate(done));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2 * CONNECT_TIMEOUT_MS); // blocks the event loop
  expect([...(await answer)]).toEqual([7]);
});

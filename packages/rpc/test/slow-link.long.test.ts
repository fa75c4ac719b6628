import { connect } from "node:http2";
import { hasCode, nullLogger, type ServiceHandlers } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { amount, checksSpeed, eventually, HANG_LIMIT_MS, letTimePass } from "@ringtide/testkit/testing";
import { expect, it, type TestContext } from "vitest";
import { createNet } from "../src/index.ts";
import { SlowLink } from "./support/slow-link.ts";

const SERVICE = "test.Results";
const INTERVAL_MS = 500;
const LIMITS = { maxConnections: 5, maxMessageBytes: 4 * 1024 * 1024 };
const MESSAGE_BYTES = 512 * 1024;
const MESSAGES = 11;
/** For a caller with the default HTTP/2 window of 64 KiB, which makes every transfer slow. */
const FEW_MESSAGES = amount(2, MESSAGES);
/** At this rate, a full HTTP/2 window (4 MiB) takes several intervals. */
const SLOW = 3_000_000;

const handlers: ServiceHandlers = {
  unary: {
    Count: async (request) => request.subarray(0, 1),
    Never: () => new Promise(() => undefined),
  },
  serverStream: {
    async *Few() {
      for (let i = 0; i < FEW_MESSAGES; i++) yield new Uint8Array(MESSAGE_BYTES);
    },
    async *Many() {
      for (let i = 0; i < MESSAGES; i++) yield new Uint8Array(MESSAGE_BYTES);
    },
  },
};

/** The tests mostly wait for keep-alive intervals, so they run at the same time. */
async function open({ onTestFinished }: TestContext, bytesPerSecond: number, keepAliveIntervalMs = INTERVAL_MS) {
  const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock, keepAliveIntervalMs });
  const listener = await net.listen({ host: "127.0.0.1", port: 0 }, { service: SERVICE, handlers, ...LIMITS });
  onTestFinished(() => listener.close(0));
  const link = await SlowLink.open(listener.address.port, bytesPerSecond);
  onTestFinished(() => link.close());
  const connection = net.connect(
    { host: "127.0.0.1", port: link.port },
    { service: SERVICE, metadata: {}, connectTimeoutMs: HANG_LIMIT_MS, ...LIMITS },
  );
  onTestFinished(() => connection.close());
  return { link, connection };
}

it.concurrent("transfers a long result over a slow link", async (context) => {
  const { connection } = await open(context, SLOW);
  let received = 0;
  for await (const _ of connection.serverStream("Many", new Uint8Array(0), { timeoutMs: HANG_LIMIT_MS })) received++;
  expect(received).toBe(MESSAGES);
});

it.concurrent("transfers a long request over a slow link", async (context) => {
  const { connection } = await open(context, SLOW);
  const requests = [1, 2].map(() =>
    connection.unary("Count", new Uint8Array(LIMITS.maxMessageBytes * 0.7), { timeoutMs: HANG_LIMIT_MS }),
  );
  expect(await Promise.all(requests)).toHaveLength(2);
});

it.concurrent("keeps a caller that was busy for a while, and gives up a caller that is gone", async (context) => {
  // The server counts intervals, and only waits longer if the machine is slow.
  const intervalMs = INTERVAL_MS / 2;
  const { link } = await open(context, 1e9, intervalMs);
  const session = connect(`http://127.0.0.1:${link.port}`);
  session.on("error", () => undefined);
  context.onTestFinished(() => session.destroy());
  const call = session.request({
    ":method": "POST",
    ":path": `/${SERVICE}/Few`,
    "content-type": "application/grpc",
    te: "trailers",
  });
  call.on("error", () => undefined);
  call.end(Buffer.alloc(5));
  let bytes = 0;
  call.on("data", (part: Buffer) => {
    if (bytes === 0) link.state = "stopped";
    bytes += part.length;
  });
  await eventually("the result begins to arrive", () => link.state === "stopped");
  await letTimePass(2.5 * intervalMs);
  expect(link.ended).toBe(0);
  link.state = "up";
  await new Promise((resolve) => call.on("close", resolve));
  expect(bytes).toBe(FEW_MESSAGES * (MESSAGE_BYTES + 5));

  link.state = "cut";
  await eventually("the server ends the connection", () => link.ended === 1, {
    limitMs: checksSpeed ? 60 * intervalMs : undefined,
  });
});

it.concurrent("soon tells a caller that its server is gone", async (context) => {
  const { link, connection } = await open(context, 1e9);
  const call = connection
    .unary("Never", new Uint8Array(0), { timeoutMs: HANG_LIMIT_MS })
    .catch((error: unknown) => error);
  await connection.unary("Count", new Uint8Array(1), { timeoutMs: HANG_LIMIT_MS }); // the connection is open
  link.state = "cut";
  const error = await call;
  expect(hasCode(error, "NET_CLOSED")).toBe(true);
});

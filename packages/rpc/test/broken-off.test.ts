import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from "node:http2";
import { type Listener, nullLogger, type ServiceHandlers } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS, letTimePass } from "@ringtide/testkit/testing";
import { afterEach, expect, it } from "vitest";
import { createNet } from "../src/index.ts";
import { deliver, roundTrip } from "./support/round-trip.ts";

const SERVICE = "test.Echo";
const LIMITS = { maxConnections: 5, maxMessageBytes: 1024 * 1024 };
const LARGE = new Uint8Array(256 * 1024);
/** More than a reader takes before it pauses, and less than an HTTP/2 window. */
const LARGE_COUNT = 12;

const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });
let listener: Listener | undefined;
let session: ClientHttp2Session | undefined;

afterEach(async () => {
  session?.destroy();
  await listener?.close(0);
});

async function listen(handlers: ServiceHandlers): Promise<Listener> {
  listener = await net.listen({ host: "127.0.0.1", port: 0 }, { service: SERVICE, handlers, ...LIMITS });
  return listener;
}

/** Makes a call without our client, so that a test can break the rules. */
function call(method: string): ClientHttp2Stream {
  const request = (session as ClientHttp2Session).request({
    ":method": "POST",
    ":path": `/${SERVICE}/${method}`,
    "content-type": "application/grpc",
    te: "trailers",
  });
  request.on("error", () => undefined);
  return request;
}

/** A message of 4 bytes. */
const MESSAGE = Buffer.from([0, 0, 0, 0, 4, 1, 2, 3, 4]);

async function echoes(): Promise<void> {
  const request = call("Echo");
  request.end(MESSAGE);
  const parts: Buffer[] = [];
  for await (const part of request) parts.push(part as Buffer);
  expect(Buffer.concat(parts)).toEqual(MESSAGE);
}

it("survives a second message in a call whose answer has not left", async () => {
  const { address } = await listen({ unary: { Echo: async (request) => request } });
  session = connect(`http://127.0.0.1:${address.port}`, { settings: { initialWindowSize: 0 } });
  session.on("error", () => undefined);
  const request = call("Echo");
  await deliver(session, request, MESSAGE);
  await deliver(session, request, MESSAGE);
  // The server may have ended the connection already.
  if (!session.destroyed) session.settings({ initialWindowSize: 65_535 });
  await roundTrip(session);
  const connection = net.connect(address, {
    service: SERVICE,
    metadata: {},
    connectTimeoutMs: HANG_LIMIT_MS,
    ...LIMITS,
  });
  expect(await connection.unary("Echo", Uint8Array.of(1), { timeoutMs: HANG_LIMIT_MS })).toHaveLength(1);
  connection.close();
});

it("keeps the other calls of a connection when one is cancelled in the middle of its request", async () => {
  const { address } = await listen({ unary: { Echo: async (request) => request } });
  session = connect(`http://127.0.0.1:${address.port}`);
  const request = call("Echo");
  await deliver(session, request, MESSAGE.subarray(0, 6));
  await new Promise<void>((closed) => request.close(constants.NGHTTP2_CANCEL, closed));
  await roundTrip(session);
  await echoes();
  expect(session.closed).toBe(false);
});

it.each([0, 20, 50])(
  "reports an error when only a part of an answer arrived: connection lost %i ms after it was sent",
  async (ms) => {
    let isAllSent = false;
    const { address, close } = await listen({
      serverStream: {
        async *Many() {
          for (let i = 0; i < LARGE_COUNT; i++) yield LARGE;
          isAllSent = true;
        },
      },
    }).then((open) => ({ address: open.address, close: () => open.close(0) }));
    const connection = net.connect(address, {
      service: SERVICE,
      metadata: {},
      connectTimeoutMs: HANG_LIMIT_MS,
      ...LIMITS,
    });
    const messages = connection
      .serverStream("Many", new Uint8Array(1), { timeoutMs: HANG_LIMIT_MS })
      [Symbol.asyncIterator]();
    await messages.next();
    await expect.poll(() => isAllSent).toBe(true);
    await letTimePass(ms);
    await close();
    await letTimePass(20); // a slow reader
    const rest = async () => {
      let count = 1;
      while (!(await messages.next()).done) count++;
      return count;
    };
    const outcome = await rest().catch((error: { readonly code: string }) => error.code);
    expect([LARGE_COUNT, "NET_CLOSED"]).toContain(outcome);
    connection.close();
  },
);

it("tells a handler that its caller is gone, even after the caller had ended its side", async () => {
  let closes = 0;
  const { address } = await listen({
    duplex: {
      Talk(stream) {
        stream.onMessage(() => undefined);
        stream.onClose(() => closes++);
        for (let i = 0; i < LARGE_COUNT; i++) stream.write(LARGE);
        stream.close();
      },
    },
  });
  session = connect(`http://127.0.0.1:${address.port}`);
  session.on("error", () => undefined);
  await deliver(session, call("Talk"), MESSAGE);
  expect(closes).toBe(0);
  session.destroy();
  await expect.poll(() => closes).toBe(1);
});

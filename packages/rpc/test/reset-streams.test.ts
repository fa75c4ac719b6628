import { once } from "node:events";
import { connect, constants, createServer, type Http2Server } from "node:http2";
import type { AddressInfo } from "node:net";
import { type Connection, nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { createNet } from "../src/index.ts";
import { KEEP_KEY } from "../src/kept-stream.ts";
import { HIGH_WATER_BYTES, PortSetting } from "../src/settings.ts";
import { framed } from "./support/framed.ts";

const MESSAGE = Uint8Array.of(1);
const GRPC = { "content-type": "application/grpc" };
const LIMIT = { timeoutMs: HANG_LIMIT_MS };

const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });

/** Returns a message of zeros with its gRPC prefix. */
const zeros = (sizeBytes: number): Buffer => framed(Buffer.alloc(sizeBytes), 0);

/** Connects to a server that resets every stream. Its flow-control window is zero, so the request stays unsent. */
function connectToResetting(code: number): Promise<Connection> {
  const server = createServer({ settings: { initialWindowSize: 0 } });
  server.on("stream", (stream) => {
    stream.on("error", () => undefined); // caused by the reset below
    stream.close(code);
  });
  return connectTo(server);
}

async function connectTo(server: Http2Server): Promise<Connection> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  const connection = net.connect(
    { host: "127.0.0.1", port: (server.address() as AddressInfo).port },
    { service: "test.Echo", metadata: {}, maxMessageBytes: HIGH_WATER_BYTES, connectTimeoutMs: HANG_LIMIT_MS },
  );
  onTestFinished(() => {
    connection.close();
    server.close();
  });
  return connection;
}

// A node that stops resets its remaining streams with NO_ERROR.
describe.each(["NO_ERROR", "CANCEL", "INTERNAL_ERROR"] as const)("a reset with %s during a write", (name) => {
  const code = constants[`NGHTTP2_${name}`];

  it("fails a unary call", async () => {
    const connection = await connectToResetting(code);
    await expect(connection.unary("Echo", MESSAGE, LIMIT)).rejects.toMatchObject({ code: "NET_CLOSED" });
  });

  it("fails a streamed response", async () => {
    const connection = await connectToResetting(code);
    const messages = connection.serverStream("Echo", MESSAGE, LIMIT);
    await expect(Array.fromAsync(messages)).rejects.toMatchObject({ code: "NET_CLOSED" });
  });

  it("closes a duplex stream", async () => {
    const stream = (await connectToResetting(code)).duplex("Echo");
    stream.onMessage(() => undefined);
    stream.write(MESSAGE);
    expect(await new Promise((closed) => stream.onClose(closed))).toMatchObject({ code: "NET_CLOSED" });
  });
});

it("delivers a complete response that precedes a reset during a write", async () => {
  const server = createServer({ settings: { initialWindowSize: 0 } });
  server.on("stream", (stream) => {
    // Node resets a stream that was answered without being read.
    stream.respond(GRPC, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
    stream.end(Buffer.concat([zeros(HIGH_WATER_BYTES), zeros(HIGH_WATER_BYTES), zeros(1)]));
  });
  const messages = (await connectTo(server)).serverStream("Echo", MESSAGE, LIMIT);
  expect(await Array.fromAsync(messages, ({ length }) => length)).toEqual([HIGH_WATER_BYTES, HIGH_WATER_BYTES, 1]);
});

it.each([
  ["a stream for one call", {}],
  ["a reused stream", { customSettings: { [PortSetting.keepsStreams]: 1 } }],
])("lets the process exit after the caller abandons a complete response on %s", async (_stream, settings) => {
  const activeSockets = () => process.getActiveResourcesInfo().filter((kind) => kind === "TCPSocketWrap").length;
  const arrived = Promise.withResolvers();
  const server = createServer({ settings });
  server.on("session", (session) => {
    session.unref();
    session.on("stream", (stream) => {
      stream.resume();
      stream.respond(GRPC, { waitForTrailers: true });
      stream.on("wantTrailers", () => {
        stream.sendTrailers({ "grpc-status": "0" });
        // The first ping may overtake the trailers.
        session.ping(() => session.ping(arrived.resolve));
      });
      // The second message fills the caller's buffer, so the third stays in the stream.
      stream.end(Buffer.concat([zeros(1), zeros(HIGH_WATER_BYTES), zeros(100_000)]));
    });
  });
  const connection = await connectTo(server);
  let duringCall = 0;
  for await (const _ of connection.serverStream("Echo", MESSAGE, LIMIT)) {
    await arrived.promise;
    duringCall = activeSockets();
    break;
  }
  await eventually("the socket no longer keeps the process alive", () => activeSockets() < duringCall);
});

describe.each([
  ["a stream for one call", {}],
  ["a reused stream", { [KEEP_KEY]: "1" }],
])("a caller that resets %s while the response is blocked", (_, headers) => {
  it.each(["NO_ERROR", "CANCEL"])("ends the handler with %s", async (name) => {
    let isRunning = false;
    async function* endless(): AsyncGenerator<Uint8Array> {
      isRunning = true;
      try {
        for (;;) yield new Uint8Array(HIGH_WATER_BYTES);
      } finally {
        isRunning = false;
      }
    }
    const handlers = { serverStream: { Echo: endless } };
    const listener = await net.listen(
      { host: "127.0.0.1", port: 0 },
      { service: "test.Echo", handlers, maxConnections: 1, maxMessageBytes: HIGH_WATER_BYTES },
    );
    onTestFinished(() => listener.close(0));
    const session = connect(`http://127.0.0.1:${listener.address.port}`);
    onTestFinished(() => session.destroy());
    const call = session.request({ ":method": "POST", ":path": "/test.Echo/Echo", ...GRPC, ...headers });
    call.write(zeros(1));
    await once(call, "readable");
    expect(isRunning).toBe(true);

    // Unlike `close`, `destroy` sends the reset without ending the request first.
    if (name === "NO_ERROR") call.destroy();
    else call.close(constants.NGHTTP2_CANCEL);
    await eventually("the handler ends", () => !isRunning);
  });
});

import { connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import { setImmediate } from "node:timers/promises";
import { type Listener, type LogFields, type Logger, nullLogger, type ServiceHandlers } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { afterEach, describe, expect, it, vi } from "vitest";
import { createNet } from "../src/index.ts";
import { deliver } from "./support/round-trip.ts";

const SERVICE = "test.Echo";
const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "latin1");
const EMPTY_SETTINGS = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);

const handlers: ServiceHandlers = {
  unary: { Echo: async (request) => request },
  duplex: { Talk: (stream) => stream.onMessage((message) => stream.write(message)) },
};

/** A listener. The test reads its metrics and log lines, and checks that it still answers afterwards. */
class Endpoint {
  readonly lines: LogFields[] = [];
  readonly metrics = createMetrics();
  readonly net;
  listener: Listener | undefined;

  constructor() {
    const logger: Logger = {
      ...nullLogger,
      warn: (_, fields) => this.lines.push(fields ?? {}),
    };
    this.net = createNet({ logger, metrics: this.metrics, clock: systemClock, prefaceTimeoutMs: HANG_LIMIT_MS });
  }

  async open(maxConnections = 10): Promise<number> {
    this.listener = await this.net.listen(
      { host: "127.0.0.1", port: 0 },
      { service: SERVICE, handlers, maxConnections, maxMessageBytes: 100_000 },
    );
    return this.listener.address.port;
  }

  async garbage(): Promise<number> {
    const line = /^ringtide_net_garbage_total\{.*\} (\d+)$/m.exec(await this.metrics.render());
    return Number(line?.[1] ?? 0);
  }

  allClosed(): Promise<void> {
    return eventually("the port has no connections", async () =>
      /^ringtide_net_connections\{.*\} 0$/m.test(await this.metrics.render()),
    );
  }

  dial() {
    const port = this.listener?.address.port ?? 0;
    return this.net.connect(
      { host: "127.0.0.1", port },
      { service: SERVICE, metadata: {}, maxMessageBytes: 100_000, connectTimeoutMs: HANG_LIMIT_MS },
    );
  }

  async stillAnswers(): Promise<void> {
    const connection = this.dial();
    expect(await connection.unary("Echo", Uint8Array.of(1), { timeoutMs: HANG_LIMIT_MS })).toHaveLength(1);
    connection.close();
  }
}

let endpoint = new Endpoint();
afterEach(async () => {
  vi.useRealTimers();
  await endpoint.listener?.close(0);
  endpoint = new Endpoint();
});

/** Sends the bytes, ends this side if asked, and resolves when the node has closed the connection. */
function send(port: number, bytes: Uint8Array, end: boolean): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, "127.0.0.1", () => {
      socket.write(bytes);
      if (end) socket.end();
    });
    socket.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code !== "ECONNRESET" && error.code !== "EPIPE") reject(error);
    });
    socket.on("close", () => resolve(socket));
    socket.resume();
  });
}

async function reported(count: number): Promise<void> {
  await eventually("the malformed input is counted", async () => (await endpoint.garbage()) >= count);
  expect(await endpoint.garbage()).toBe(count);
}

describe("malformed input on a port", () => {
  it.each([
    ["random bytes", Buffer.from([0xde, 0xad, 0xbe, 0xef, 0, 1, 2, 3]), false],
    ["an HTTP/1.1 request", Buffer.from("GET / HTTP/1.1\r\nHost: x\r\n\r\n"), false],
    ["a long run of zeros", Buffer.alloc(100_000), false],
    ["half of the preface", PREFACE.subarray(0, 9), true],
    ["frames of garbage after the preface", Buffer.concat([PREFACE, Buffer.alloc(4000, 0xa5)]), false],
    ["a cut frame after the preface", Buffer.concat([PREFACE, EMPTY_SETTINGS, Buffer.from([0, 1, 0, 1])]), true],
  ])("closes, counts and logs %s", async (_, bytes, end) => {
    const port = await endpoint.open();
    await send(port, bytes, end);
    await reported(1);
    expect(endpoint.lines).toHaveLength(1);
    expect(endpoint.lines[0]).toMatchObject({ code: "FRAME_MALFORMED", port });
    expect(String(endpoint.lines[0]?.["remote"])).toMatch(/^127\.0\.0\.1:\d+$/);
    await endpoint.stillAnswers();
    expect(await endpoint.garbage()).toBe(1);
  });

  it("counts and logs a message that is truncated", async () => {
    const port = await endpoint.open();
    const socket = connect(port, "127.0.0.1");
    const session = connectHttp2(`http://127.0.0.1:${port}`, { createConnection: () => socket });
    const call = session.request({
      ":method": "POST",
      ":path": `/${SERVICE}/Talk`,
      "content-type": "application/grpc",
      te: "trailers",
    });
    call.on("error", () => undefined);
    session.on("error", () => undefined);
    // The head announces 1000 bytes, but only 12 follow.
    await deliver(session, call, Buffer.concat([Buffer.from([0, 0, 0, 3, 232]), Buffer.alloc(12)]));
    expect(await endpoint.garbage()).toBe(0);
    socket.destroy();
    await reported(1);
    expect(endpoint.lines[0]).toMatchObject({ code: "FRAME_MALFORMED" });
    await endpoint.stillAnswers();
  });

  it("does not count connections that end in order or send nothing", async () => {
    const port = await endpoint.open();
    await endpoint.stillAnswers();
    const connection = endpoint.dial();
    const stream = connection.duplex("Talk");
    const answered = new Promise<void>((resolve) => stream.onMessage(() => resolve()));
    stream.write(new Uint8Array(5000));
    await answered;
    stream.close();
    connection.close();
    await send(port, new Uint8Array(0), true);
    await endpoint.allClosed();
    expect(await endpoint.garbage()).toBe(0);
    expect(endpoint.lines).toEqual([]);
  });

  it("closes a connection that stays silent", async () => {
    const port = await endpoint.open();
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    const closed = send(port, new Uint8Array(0), false);
    // The port sets its timer when it accepts the connection.
    while (!/^ringtide_net_connections\{.*\} 1$/m.test(await endpoint.metrics.render())) await setImmediate();
    vi.advanceTimersByTime(HANG_LIMIT_MS);
    vi.useRealTimers();
    await closed;
    await endpoint.stillAnswers();
  });

  it("refuses calls on connections above the limit, and closes connections far above it without an answer", async () => {
    const port = await endpoint.open(2);
    const connections = Array.from({ length: 3 }, () => endpoint.dial());
    const calls = connections.map((connection) =>
      connection.unary("Echo", Uint8Array.of(1), { timeoutMs: HANG_LIMIT_MS }),
    );
    const codes = (await Promise.allSettled(calls)).map((call) =>
      call.status === "fulfilled" ? "ok" : (call.reason as { code: string }).code,
    );
    expect(codes.sort()).toEqual(["TOO_MANY_CONNECTIONS", "ok", "ok"]);
    const sockets = Array.from({ length: 40 }, () => connect(port, "127.0.0.1"));
    let closed = 0;
    for (const socket of sockets) socket.on("error", () => undefined).on("close", () => closed++);
    await expect.poll(() => closed).toBeGreaterThanOrEqual(20);
    for (const socket of sockets) socket.destroy();
    for (const connection of connections) connection.close();
    await endpoint.allClosed();
    await endpoint.stillAnswers();
  });
});

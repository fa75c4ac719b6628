import { once } from "node:events";
import { connect, createServer, type IncomingHttpHeaders, type OutgoingHttpHeaders } from "node:http2";
import { connect as connectSocket } from "node:net";
import { deflateSync } from "node:zlib";
import { type Listener, nullLogger, RingtideError, type ServiceHandlers } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { createNet } from "../src/index.ts";

const SERVICE = "test.Echo";
const LIMITS = { maxConnections: 5, maxMessageBytes: 1024 * 1024 };
const MESSAGE = Buffer.from([0, 0, 0, 0, 4, 1, 2, 3, 4]);
const GRPC = { ":method": "POST", "content-type": "application/grpc", te: "trailers" };

const metrics = createMetrics();
const net = createNet({ logger: nullLogger, metrics, clock: systemClock });

describe("an answer that is not gRPC", () => {
  /** A proxy that answers every request itself. */
  async function callThrough(headers: OutgoingHttpHeaders): Promise<(string | undefined)[]> {
    const proxy = createServer();
    proxy.on("stream", (call) => {
      call.on("error", () => undefined); // the caller may stop reading
      const isLast = "grpc-status" in headers;
      call.respond(headers, { endStream: isLast });
      if (!isLast) call.end("\0\0\0\0\0<html>no healthy upstream</html>");
    });
    await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => void proxy.close());
    const bound = proxy.address();
    const port = typeof bound === "object" && bound !== null ? bound.port : 0;
    const connection = net.connect(
      { host: "127.0.0.1", port },
      { service: SERVICE, metadata: {}, connectTimeoutMs: HANG_LIMIT_MS, ...LIMITS },
    );
    onTestFinished(() => connection.close());
    const codeOf = (error: unknown) => (error as { code?: string }).code;
    const unary = connection.unary("Echo", MESSAGE, { timeoutMs: HANG_LIMIT_MS }).then(() => "ok", codeOf);
    const read = async () => {
      for await (const _ of connection.serverStream("Echo", MESSAGE, { timeoutMs: HANG_LIMIT_MS })) return "a message";
      return "ok";
    };
    const duplex = new Promise<string | undefined>((resolve) => {
      const stream = connection.duplex("Echo");
      stream.onMessage(() => resolve("a message"));
      stream.onClose((error) => resolve(codeOf(error)));
      stream.write(MESSAGE);
    });
    return Promise.all([unary, read().catch(codeOf), duplex]);
  }

  it.each([
    [400, "INTERNAL"],
    [401, "UNAUTHENTICATED"],
    [403, "UNAUTHENTICATED"],
    [404, "UNSUPPORTED"],
    [429, "NET_CLOSED"],
    [502, "NET_CLOSED"],
    [503, "NET_CLOSED"],
    [504, "NET_CLOSED"],
    [500, "INTERNAL"],
    [200, "INTERNAL"],
  ])("has the meaning of its HTTP status: %i", async (httpStatus, code) => {
    const answers = await callThrough({ ":status": httpStatus, "content-type": "text/html" });
    expect(answers).toEqual([code, code, code]);
  });

  it("is judged by its grpc-status, if it has one", async () => {
    const headers = { ":status": 503, "content-type": "text/html", "grpc-status": "12", "grpc-message": "no" };
    expect(await callThrough(headers)).toEqual(["UNSUPPORTED", "UNSUPPORTED", "UNSUPPORTED"]);
  });
});

describe("a request on a port", () => {
  async function open(handlers: ServiceHandlers) {
    const listener: Listener = await net.listen(
      { host: "127.0.0.1", port: 0 },
      { service: SERVICE, handlers, ...LIMITS },
    );
    onTestFinished(() => listener.close(0));
    const session = connect(`http://127.0.0.1:${listener.address.port}`);
    onTestFinished(() => session.destroy());
    /** Makes a request, and returns the headers, trailers and body of the answer. */
    const request = async (headers: OutgoingHttpHeaders, body: Uint8Array) => {
      const call = session.request(headers);
      const answer: IncomingHttpHeaders = {};
      call.on("response", (received) => Object.assign(answer, received));
      call.on("trailers", (received) => Object.assign(answer, received));
      if (headers[":method"] === "POST") call.end(body);
      const parts: Buffer[] = [];
      for await (const part of call) parts.push(part as Buffer);
      return { ...answer, body: Buffer.concat(parts) };
    };
    const echoes = async (): Promise<void> => {
      const { body } = await request({ ...GRPC, ":path": `/${SERVICE}/Echo` }, MESSAGE);
      expect(body).toEqual(MESSAGE);
      expect(session.closed).toBe(false);
    };
    return { port: listener.address.port, request, echoes };
  }

  const echo: ServiceHandlers = { unary: { Echo: async (request) => request } };
  const garbage = async () => /^ringtide_net_garbage_total\{.*\} (\d+)$/m.exec(await metrics.render())?.[1] ?? "0";

  it("that is not gRPC is answered with 415, and its connection stays", async () => {
    const { request, echoes } = await open(echo);
    for (const headers of [
      { ":method": "GET", ":path": "/" },
      { ":method": "HEAD", ":path": "/health" },
      { ":method": "POST", ":path": `/${SERVICE}/Echo`, "content-type": "application/json" },
    ]) {
      const answer = await request(headers, Buffer.from("{}"));
      expect(answer).toMatchObject({ ":status": 415 });
      expect(answer).not.toHaveProperty("grpc-status");
    }
    await echoes();
  });

  it("in HTTP/1.1 is told that the port speaks gRPC", async () => {
    const { port } = await open(echo);
    const socket = connectSocket(port, "127.0.0.1");
    socket.write("GET / HTTP/1.1\r\nHost: x\r\n\r\n");
    let answer = "";
    for await (const part of socket) answer += String(part);
    expect(answer).toMatch(/^HTTP\/1\.1 415 .*gRPC/s);
  });

  it("with a message in an unsupported encoding is UNIMPLEMENTED, is told the accepted encoding, and its connection stays", async () => {
    const before = await garbage();
    const { request, echoes } = await open({
      ...echo,
      duplex: { Talk: (stream) => stream.onMessage((message) => stream.write(message)) },
    });
    const zipped = deflateSync("some text");
    const body = Buffer.concat([Buffer.from([1, 0, 0, 0, zipped.length]), zipped]);
    for (const method of ["Echo", "Talk"]) {
      const headers = { ...GRPC, ":path": `/${SERVICE}/${method}`, "grpc-encoding": "deflate" };
      const answer = await request(headers, body);
      expect(answer).toMatchObject({ "grpc-status": "12", "grpc-accept-encoding": "identity,gzip" });
    }
    await echoes();
    expect(await garbage()).toBe(before);
  });

  it("gets distinct statuses for a missing permission and missing credentials", async () => {
    const refuse = (code: "NO_PERMISSION" | "UNAUTHENTICATED") => async () => {
      throw new RingtideError(code, "no");
    };
    const { request } = await open({ unary: { May: refuse("NO_PERMISSION"), Who: refuse("UNAUTHENTICATED") } });
    for (const [method, status] of Object.entries({ May: "7", Who: "16" }))
      expect(await request({ ...GRPC, ":path": `/${SERVICE}/${method}` }, MESSAGE)).toMatchObject({
        "grpc-status": status,
      });
  });

  it("ends with DEADLINE_EXCEEDED when its grpc-timeout is over, and its handler is cancelled", async () => {
    const ended: string[] = [];
    const { request, echoes } = await open({
      unary: { ...echo.unary, Slow: () => new Promise(() => undefined) },
      serverStream: {
        async *Slow2(message, _, signal) {
          signal.addEventListener("abort", () => ended.push("server stream"));
          yield message;
          if (!signal.aborted) await once(signal, "abort");
          signal.throwIfAborted();
        },
      },
      duplex: {
        Slow3: (stream) => {
          stream.onMessage(() => undefined);
          stream.onClose((error) => error !== undefined && ended.push("duplex"));
          stream.beforeEnd(() => new Promise(() => undefined));
        },
      },
    });
    for (const [method, timeout] of Object.entries({ Slow: "100m", Slow2: "100000u", Slow3: "99999999n" })) {
      const answer = await request({ ...GRPC, ":path": `/${SERVICE}/${method}`, "grpc-timeout": timeout }, MESSAGE);
      expect(answer).toMatchObject({ "grpc-status": "4" });
    }
    await expect.poll(() => ended).toEqual(["server stream", "duplex"]);
    const inTime = await request({ ...GRPC, ":path": `/${SERVICE}/Echo`, "grpc-timeout": "1H" }, MESSAGE);
    expect(inTime).toMatchObject({ "grpc-status": "0" });
    const wrong = await request({ ...GRPC, ":path": `/${SERVICE}/Echo`, "grpc-timeout": "soon" }, MESSAGE);
    expect(wrong).toMatchObject({ "grpc-status": "3", "ringtide-code": "VALUE_OUT_OF_RANGE" });
    await echoes();
  });
});

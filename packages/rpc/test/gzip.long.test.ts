import { once } from "node:events";
import { connect, createServer, type IncomingHttpHeaders } from "node:http2";
import type { AddressInfo } from "node:net";
import { gzipSync } from "node:zlib";
import { Client, compressionAlgorithms, credentials, status } from "@grpc/grpc-js";
import { type Connection, type Net, nullLogger, RingtideError, type ServiceHandlers } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { eventually, HANG_LIMIT_MS, letTimePass } from "@ringtide/testkit/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { Link } from "../../../test/support/link.ts";
import { createGrpcJsNet } from "../src/grpc-js/index.ts";
import { createNet } from "../src/index.ts";
import { framed } from "./support/framed.ts";

const SERVICE = "test.Echo";
const HOST = "127.0.0.1";
const MIB = 1024 * 1024;
const MAX_BYTES = 8 * MIB;
const TIMEOUT = { timeoutMs: HANG_LIMIT_MS };
const ENVIRONMENT = { logger: nullLogger, metrics: createMetrics(), clock: systemClock };

/** Sizes that are sent uncompressed, compressed on the event loop, and compressed in a thread. */
const SIZES = [300_000, 1, 5000, 2 * MIB, 0, 40_000, 600, 600, MIB];
const MESSAGES = SIZES.map((size, i) => Buffer.alloc(size, `message ${i}`));
const identity = (bytes: Buffer): Buffer => bytes;
const areAll = (got: readonly Uint8Array[]): boolean =>
  got.length === MESSAGES.length && MESSAGES.every((message, i) => message.equals(got[i] as Uint8Array));

const ECHO: ServiceHandlers = {
  unary: { Echo: async (request) => request },
  serverStream: {
    async *Break() {
      yield* MESSAGES;
      throw new RingtideError("QUERY_TOO_LARGE", "no memory");
    },
  },
  duplex: { Talk: (stream) => stream.onMessage((message) => stream.write(message)) },
};

async function listen(handlers = ECHO): Promise<number> {
  const options = { service: SERVICE, handlers, maxConnections: 10, maxMessageBytes: MAX_BYTES };
  const listener = await createNet(ENVIRONMENT).listen({ host: HOST, port: 0 }, options);
  onTestFinished(() => listener.close(0));
  return listener.address.port;
}

async function linkTo(port: number): Promise<Link> {
  const link = await Link.to(port);
  onTestFinished(() => link.close());
  return link;
}

function dial(net: Net, port: number): Connection {
  const options = { service: SERVICE, metadata: {}, maxMessageBytes: MAX_BYTES, connectTimeoutMs: HANG_LIMIT_MS };
  const connection = net.connect({ host: HOST, port }, options);
  onTestFinished(() => connection.close());
  return connection;
}

describe("a stock gRPC client with gzip", () => {
  function open(port: number): Client {
    const options = { "grpc.default_compression_algorithm": compressionAlgorithms.gzip, "grpc.enable_http_proxy": 0 };
    const client = new Client(`${HOST}:${port}`, credentials.createInsecure(), options);
    onTestFinished(() => client.close());
    return client;
  }

  const echo = (client: Client, request: Buffer): Promise<Buffer> =>
    new Promise((resolve, reject) => {
      client.makeUnaryRequest(`/${SERVICE}/Echo`, identity, identity, request, (error, answer) =>
        answer === undefined ? reject(error) : resolve(answer),
      );
    });

  it("gets its messages back whole and in order", async () => {
    const link = await linkTo(await listen());
    const client = open(link.port);
    expect(areAll(await Promise.all(MESSAGES.map((message) => echo(client, message))))).toBe(true);
    const talk = client.makeBidiStreamRequest<Buffer, Buffer>(`/${SERVICE}/Talk`, identity, identity);
    for (const message of MESSAGES) talk.write(message);
    talk.end();
    expect(areAll(await talk.toArray())).toBe(true);
    expect(link.sentBytes).toBeLessThan(MIB / 10);
  });

  it("is refused one byte above the limit, and its connection stays", async () => {
    const client = open(await listen({ unary: { Echo: async (request) => request.subarray(0, 1) } }));
    await expect(echo(client, Buffer.alloc(MAX_BYTES + 1))).rejects.toMatchObject({ code: status.RESOURCE_EXHAUSTED });
    expect(await echo(client, Buffer.alloc(MAX_BYTES))).toHaveLength(1);
  });
});

describe.each([
  ["our transport", createNet],
  ["grpc-js", createGrpcJsNet],
])("a caller that uses %s", (_, create) => {
  const compressing = (): Net => create({ ...ENVIRONMENT, compresses: true });

  it.each([true, false])("sends fewer bytes exactly if compression is on: %s", async (compresses) => {
    const link = await linkTo(await listen());
    const connection = dial(create({ ...ENVIRONMENT, compresses }), link.port);
    await connection.unary("Echo", Uint8Array.of(1), TIMEOUT);
    const stream = connection.duplex("Talk");
    const got: Uint8Array[] = [];
    stream.onMessage((message) => got.push(message));
    for (const message of MESSAGES) stream.write(message);
    stream.close();
    expect(await new Promise((resolve) => stream.onClose(resolve))).toBeUndefined();
    expect(areAll(got)).toBe(true);
    expect(link.sentBytes < MIB / 10).toBe(compresses);
  });

  it("compresses nothing for a peer that accepts only identity, as 0.3.0 does", async () => {
    const flags: (number | undefined)[] = [];
    const server = createServer().on("stream", (stream) => {
      stream.once("data", (first: Buffer) => flags.push(first[0]));
      const head = { ":status": 200, "content-type": "application/grpc", "grpc-accept-encoding": "identity" };
      stream.respond(head, { waitForTrailers: true });
      stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": 0 }));
      stream.on("end", () => stream.end(Buffer.alloc(5)));
    });
    await once(server.listen(0, HOST), "listening");
    onTestFinished(() => void server.close());
    const connection = dial(compressing(), (server.address() as AddressInfo).port);
    for (const size of [5000, MIB, 5000]) await connection.unary("Echo", Buffer.alloc(size), TIMEOUT);
    expect(flags).toEqual([0, 0, 0]);
  });
});

it("delivers compressed responses before the error that follows them, and reuses the stream", async () => {
  const connection = dial(createNet({ ...ENVIRONMENT, compresses: true }), await listen());
  for (let call = 0; call < 2; call++) {
    const got: Uint8Array[] = [];
    const read = async (): Promise<void> => {
      for await (const message of connection.serverStream("Break", new Uint8Array(0), TIMEOUT)) got.push(message);
    };
    await expect(read()).rejects.toMatchObject({ code: "QUERY_TOO_LARGE" });
    expect(areAll(got)).toBe(true);
  }
});

/** Makes a call with this body. Returns its trailers, and the number of bytes in its responses. */
async function post(port: number, method: string, body: Buffer, more = {}) {
  const session = connect(`http://${HOST}:${port}`).on("error", () => undefined);
  onTestFinished(() => session.destroy());
  const head = { ":method": "POST", ":path": `/${SERVICE}/${method}`, "content-type": "application/grpc" };
  const call = session.request({ ...head, "grpc-encoding": "gzip", ...more }).on("error", () => undefined);
  let trailers: IncomingHttpHeaders = {};
  let bytes = 0;
  for (const event of ["response", "trailers"])
    call.on(event, (headers: IncomingHttpHeaders) => {
      trailers = headers;
    });
  call.on("data", (piece: Buffer) => {
    bytes += piece.length;
  });
  await once(call.end(body), "end");
  return { trailers, bytes };
}

it("compresses responses only for a caller that sends and accepts gzip", async () => {
  const port = await listen();
  const bytesWith = async (more: object): Promise<number> =>
    (await post(port, "Echo", framed(Buffer.alloc(MIB), 0), more)).bytes;
  expect(await bytesWith({ "grpc-accept-encoding": "deflate, gzip" })).toBeLessThan(MIB / 10);
  expect(await bytesWith({ "grpc-accept-encoding": "identity" })).toBe(MIB + 5);
  expect(await bytesWith({ "grpc-accept-encoding": "gzip", "grpc-encoding": "identity" })).toBe(MIB + 5);
});

it("accepts a message of several gzip members, whose trailer gives only the size of the last", async () => {
  const members = Buffer.concat([gzipSync(Buffer.alloc(1000)), gzipSync("end")]);
  const { trailers, bytes } = await post(await listen(), "Echo", framed(members));
  expect([trailers["grpc-status"], bytes]).toEqual(["0", 5 + 1003]);
});

it("decompresses nothing more for a handler that has paused", async () => {
  const sizes: number[] = [];
  let resume = (): void => undefined;
  const port = await listen({
    duplex: {
      Talk(stream) {
        resume = () => stream.pause(false);
        stream.onMessage((message) => stream.pause(sizes.push(message.length) === 1));
      },
    },
  });
  const answer = post(port, "Talk", Buffer.concat(Array(20).fill(framed(gzipSync(Buffer.alloc(MIB))))));
  await eventually("the first message arrives", () => sizes.length > 0);
  await letTimePass(100);
  expect(sizes).toEqual([MIB]);
  resume();
  expect((await answer).trailers["grpc-status"]).toBe("0");
  expect(sizes).toEqual(Array(20).fill(MIB));
});

describe.each(["Echo", "Talk"])("a bad message for %s", (method) => {
  const withSize = (compressed: Buffer, sizeBytes: number): Buffer => {
    compressed.writeUInt32LE(sizeBytes, compressed.length - 4);
    return compressed;
  };
  const bomb = (): Buffer => Buffer.concat([...Array(4096).fill(gzipSync(Buffer.alloc(MIB))), gzipSync("")]);

  it.each<[string, string, () => Buffer]>([
    ["claims 4 GiB in its length prefix", "TABLET_TOO_LARGE", () => framed(Buffer.alloc(10), 1, 2 ** 32 - 1)],
    ["claims 4 GiB in its gzip trailer", "TABLET_TOO_LARGE", () => framed(withSize(gzipSync("x"), 2 ** 32 - 1))],
    ["holds 4 GiB and claims to be empty", "TABLET_TOO_LARGE", () => framed(bomb())],
    ["is small and not gzip", "FRAME_MALFORMED", () => framed(Buffer.alloc(100))],
    ["is empty", "FRAME_MALFORMED", () => framed(Buffer.alloc(0))],
    ["is large and has a wrong size", "FRAME_MALFORMED", () => framed(withSize(gzipSync(Buffer.alloc(MIB)), 2 * MIB))],
  ])("that %s is refused with %s, and the port continues", async (_, code, body) => {
    const port = await listen();
    expect(await post(port, method, body())).toMatchObject({ trailers: { "ringtide-code": code }, bytes: 0 });
    expect(await dial(createNet(ENVIRONMENT), port).unary("Echo", Uint8Array.of(1), TIMEOUT)).toHaveLength(1);
  });
});

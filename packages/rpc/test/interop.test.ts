import { Client, credentials, Metadata, Server, ServerCredentials, type ServiceError, status } from "@grpc/grpc-js";
import { nullLogger, RingtideError, utf8Bytes, utf8Text } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { afterEach, describe, expect, it } from "vitest";
import { createNet } from "../src/index.ts";

const SERVICE = "test.Echo";
const TIMEOUT = { timeoutMs: HANG_LIMIT_MS };
const LIMITS = { maxConnections: 5, maxMessageBytes: 1024 * 1024 };

const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });
const identity = (bytes: Buffer): Buffer => bytes;
const toEnd: (() => unknown)[] = [];

afterEach(async () => {
  for (const end of toEnd.splice(0).reverse()) await end();
});

describe("a client of the gRPC project's own library", () => {
  async function open(): Promise<Client> {
    const listener = await net.listen(
      { host: "127.0.0.1", port: 0 },
      {
        service: SERVICE,
        ...LIMITS,
        handlers: {
          unary: {
            Echo: async (request) => request,
            async Fail() {
              throw new RingtideError("NOT_LEADER", "node 3 leads, 100 % größer", { details: { leader: 3 } });
            },
          },
          serverStream: {
            async *Count(request) {
              for (let i = 0; i < Number(utf8Text(request)); i++) yield utf8Bytes(String(i));
            },
          },
          duplex: { Talk: (stream) => stream.onMessage((message) => stream.write(message)) },
        },
      },
    );
    toEnd.push(() => listener.close(0));
    const client = new Client(`127.0.0.1:${listener.address.port}`, credentials.createInsecure());
    toEnd.push(() => client.close());
    return client;
  }

  const call = (client: Client, method: string, request: Buffer): Promise<Buffer> =>
    new Promise((resolve, reject) => {
      client.makeUnaryRequest(
        `/${SERVICE}/${method}`,
        identity,
        identity,
        request,
        new Metadata(),
        {},
        (error, answer) => (answer === undefined ? reject(error) : resolve(answer)),
      );
    });

  it("gets answers, including large ones", async () => {
    const client = await open();
    const large = Buffer.alloc(300_000, "large");
    expect((await call(client, "Echo", large)).equals(large)).toBe(true);
    expect(await call(client, "Echo", Buffer.alloc(0))).toHaveLength(0);
  });

  it("gets errors as a status with code and details in the trailers", async () => {
    const client = await open();
    const error = (await call(client, "Fail", Buffer.alloc(0)).catch((thrown: unknown) => thrown)) as ServiceError;
    expect(error).toMatchObject({ code: status.UNAVAILABLE, details: "node 3 leads, 100 % größer" });
    expect(error.metadata.get("ringtide-code")).toEqual(["NOT_LEADER"]);
    expect(error.metadata.get("ringtide-details")).toEqual(['{"leader":3}']);
    const missing = (await call(client, "Nothing", Buffer.alloc(0)).catch((thrown: unknown) => thrown)) as ServiceError;
    expect(missing.code).toBe(status.UNIMPLEMENTED);
  });

  it("reads a stream to its end, and uses a duplex stream", async () => {
    const client = await open();
    const numbers: string[] = [];
    const stream = client.makeServerStreamRequest(`/${SERVICE}/Count`, identity, identity, Buffer.from("50"));
    for await (const message of stream) numbers.push((message as Buffer).toString());
    expect(numbers).toHaveLength(50);

    const talk = client.makeBidiStreamRequest<Buffer, Buffer>(`/${SERVICE}/Talk`, identity, identity);
    for (let i = 0; i < 50; i++) talk.write(Buffer.from(String(i)));
    const echoes: string[] = [];
    for await (const message of talk) {
      echoes.push((message as Buffer).toString());
      if (echoes.length === 50) talk.end();
    }
    expect(echoes).toEqual(numbers);
  });
});

describe("a server of the gRPC project's own library", () => {
  async function serve() {
    const server = new Server();
    server.register<Buffer, Buffer>(
      `/${SERVICE}/Echo`,
      (given: { readonly request: Buffer }, done: (error: Partial<ServiceError> | null, answer?: Buffer) => void) => {
        if (given.request.length > 0) done(null, given.request);
        else done({ code: status.PERMISSION_DENIED, details: "nothing said: größer" });
      },
      identity,
      identity,
      "unary",
    );
    const port = await new Promise<number>((resolve, reject) => {
      server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (error, bound) =>
        error === null ? resolve(bound) : reject(error),
      );
    });
    toEnd.push(() => server.forceShutdown());
    const connection = net.connect(
      { host: "127.0.0.1", port },
      { service: SERVICE, metadata: {}, maxMessageBytes: LIMITS.maxMessageBytes, connectTimeoutMs: HANG_LIMIT_MS },
    );
    toEnd.push(() => connection.close());
    return connection;
  }

  it("answers our calls, and its status becomes a RingtideError", async () => {
    const connection = await serve();
    const large = new Uint8Array(300_000).fill(7);
    expect(await connection.unary("Echo", large, TIMEOUT)).toHaveLength(large.length);
    const refused = await connection.unary("Echo", new Uint8Array(0), TIMEOUT).catch((error: unknown) => error);
    expect(refused).toMatchObject({ code: "UNAUTHENTICATED" });
    expect(String(refused)).toContain("nothing said: größer");
    const missing = await connection.unary("Nothing", large, TIMEOUT).catch((error: unknown) => error);
    expect(missing).toMatchObject({ code: "UNSUPPORTED" });
  });
});

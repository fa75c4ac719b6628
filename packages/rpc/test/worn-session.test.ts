import { createServer, type ServerHttp2Session } from "node:http2";
import { type Connection, nullLogger, utf8Bytes, utf8Text } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { createNet } from "../src/index.ts";

const SERVICE = "test.Echo";
const LIMITS = { maxConnections: 100, maxMessageBytes: 1024 * 1024 };
const TIMEOUT = { timeoutMs: HANG_LIMIT_MS };

async function echoes(connection: Connection, count: number): Promise<void> {
  const texts = Array.from({ length: count }, (_, i) => String(i));
  const answers = await Promise.all(texts.map((text) => connection.unary("Echo", utf8Bytes(text), TIMEOUT)));
  expect(answers.map((answer) => utf8Text(answer))).toEqual(texts);
}

it("replaces a connection before its stream numbers run out, and no call fails", async () => {
  const metrics = createMetrics();
  const net = createNet({ logger: nullLogger, metrics, clock: systemClock, maxStreamsInAll: 10 });
  const callers = new Set<string>();
  const listener = await net.listen(
    { host: "127.0.0.1", port: 0 },
    {
      service: SERVICE,
      ...LIMITS,
      handlers: {
        unary: {
          Echo: async (request, { remote }) => {
            callers.add(remote);
            return request;
          },
        },
        duplex: { Talk: (stream) => stream.onMessage((message) => stream.write(message)) },
      },
    },
  );
  onTestFinished(() => listener.close(0));
  const connection = net.connect(listener.address, {
    service: SERVICE,
    metadata: {},
    connectTimeoutMs: HANG_LIMIT_MS,
    ...LIMITS,
  });
  onTestFinished(() => connection.close());

  const talk = connection.duplex("Talk");
  const heard: string[] = [];
  let closes = 0;
  talk.onMessage((message) => heard.push(utf8Text(message)));
  talk.onClose(() => closes++);
  const useStreams = async (): Promise<void> => {
    await echoes(connection, 7);
    for (let i = 0; i < 7; i++) connection.duplex("Talk").close();
  };
  for (let round = 0; round < 10; round++) await useStreams();
  await eventually("calls have come over more than three connections", async () => {
    await useStreams();
    return callers.size > 3;
  });
  // A stream that began on the first connection still works.
  talk.write(utf8Bytes("on"));
  await expect.poll(() => heard).toEqual(["on"]);
  expect(closes).toBe(0);
  talk.close();
  await expect.poll(async () => /^ringtide_net_connections\{.*\} (\d+)$/m.exec(await metrics.render())?.[1]).toBe("1");
});

it("repeats a call on the next connection if the server said that it had not looked at it", async () => {
  const sessions: ServerHttp2Session[] = [];
  let refused = 0;
  const server = createServer();
  server.on("session", (session) => sessions.push(session));
  server.on("stream", (call) => {
    call.on("error", () => undefined); // the caller cancels the refused call
    const { id = 0, session } = call;
    // Proxies end a connection like this after a number of requests. Here the last accepted request is the one before.
    if (sessions.length < 3 && id > 1) {
      refused++;
      session?.goaway(0, id - 2);
      return;
    }
    call.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    call.on("wantTrailers", () => call.sendTrailers({ "grpc-status": "0" }));
    call.pipe(call);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    for (const session of sessions) session.destroy();
    server.close();
  });
  const bound = server.address();
  const port = typeof bound === "object" && bound !== null ? bound.port : 0;
  const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });
  const connection = net.connect(
    { host: "127.0.0.1", port },
    { service: SERVICE, metadata: {}, connectTimeoutMs: HANG_LIMIT_MS, ...LIMITS },
  );
  onTestFinished(() => connection.close());
  for (let i = 0; i < 4; i++) await echoes(connection, 1);
  expect(refused).toBe(2);
  await echoes(connection, 5);
});

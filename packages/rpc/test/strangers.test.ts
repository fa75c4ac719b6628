import { createServer, type ServerHttp2Session } from "node:http2";
import type { AddressInfo } from "node:net";
import { nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS, letTimePass } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { createNet } from "../src/index.ts";

const INTERVAL_MS = 50;
const ENHANCE_YOUR_CALM = 11;
const net = createNet({
  logger: nullLogger,
  metrics: createMetrics(),
  clock: systemClock,
  keepAliveIntervalMs: INTERVAL_MS,
  callsStrangers: true,
});

/** A server that behaves like the gRPC project's: after two pings without data it ends the connection (doc/keepalive.md). */
async function strangerWith(answerAfterMs: number) {
  const server = createServer();
  const sessions: ServerHttp2Session[] = [];
  server.on("session", (session) => {
    let pings = 0;
    sessions.push(session);
    session.on("ping", () => {
      if (++pings > 2) session.destroy(undefined, ENHANCE_YOUR_CALM);
    });
  });
  server.on("stream", (stream) => {
    stream.on("error", () => undefined);
    stream.resume().on(
      "end",
      () =>
        void letTimePass(answerAfterMs).then(() => {
          if (stream.destroyed) return;
          stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
          stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
          stream.end(Buffer.from([0, 0, 0, 0, 1, 7]));
        }),
    );
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    for (const session of sessions) session.destroy();
    server.close();
  });
  const connection = net.connect(
    { host: "127.0.0.1", port: (server.address() as AddressInfo).port },
    { service: "test.Stranger", metadata: {}, maxMessageBytes: 1000, connectTimeoutMs: HANG_LIMIT_MS },
  );
  onTestFinished(() => connection.close());
  return { connection, sessions };
}

it("a long call to a third-party server, or through a proxy, is not ended because of pings", async () => {
  const { connection } = await strangerWith(10 * INTERVAL_MS);
  expect([...(await connection.unary("Wait", new Uint8Array(0), { timeoutMs: HANG_LIMIT_MS }))]).toEqual([7]);
});

it("a connection to one stays open between calls", async () => {
  const { connection, sessions } = await strangerWith(0);
  for (let call = 0; call < 2; call++) {
    if (call > 0) await letTimePass(10 * INTERVAL_MS);
    await connection.unary("Wait", new Uint8Array(0), { timeoutMs: HANG_LIMIT_MS });
  }
  expect(sessions).toHaveLength(1);
});

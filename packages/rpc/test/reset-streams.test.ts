import { once } from "node:events";
import { constants, createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { type Connection, nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { createNet } from "../src/index.ts";

const MESSAGE = Uint8Array.of(1);
const LIMIT = { timeoutMs: HANG_LIMIT_MS };

const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });

/** Connects to a server that resets every stream. Its window is empty, so the caller's message is still unsent then. */
async function connectToResetting(code: number): Promise<Connection> {
  const server = createServer({ settings: { initialWindowSize: 0 } });
  server.on("stream", (stream) => {
    stream.on("error", () => undefined); // caused by the reset below
    stream.close(code);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const connection = net.connect(
    { host: "127.0.0.1", port: (server.address() as AddressInfo).port },
    { service: "test.Echo", metadata: {}, maxMessageBytes: 1024, connectTimeoutMs: HANG_LIMIT_MS },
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

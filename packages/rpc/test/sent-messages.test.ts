import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { checksSpeed, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { createNet } from "../src/index.ts";

const SERVICE = "test.Listener";
const MESSAGES = 5000;
const MESSAGE_BYTES = 100;

setFlagsFromString("--expose-gc");
const collectGarbage: () => void = runInNewContext("gc");

function bufferedBytes(): number {
  collectGarbage();
  return process.memoryUsage().arrayBuffers;
}

it("keeps no sent messages in memory on a stream that the peer never answers", async () => {
  const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });
  const allReceived = Promise.withResolvers<void>();
  let received = 0;
  const onMessage = () => {
    received++;
    if (received === MESSAGES) allReceived.resolve();
  };
  const listener = await net.listen(
    { host: "127.0.0.1", port: 0 },
    {
      service: SERVICE,
      handlers: { duplex: { Listen: (stream) => stream.onMessage(onMessage) } },
      maxConnections: 1,
      maxMessageBytes: 100_000,
    },
  );
  const connection = net.connect(listener.address, {
    service: SERVICE,
    metadata: {},
    maxMessageBytes: 100_000,
    connectTimeoutMs: HANG_LIMIT_MS,
  });
  try {
    const stream = connection.duplex("Listen");
    const before = bufferedBytes();
    for (let i = 0; i < MESSAGES; i++) stream.write(new Uint8Array(MESSAGE_BYTES));
    await allReceived.promise;
    expect(received).toBe(MESSAGES);
    await expect.poll(() => stream.queuedBytes).toBe(0);
    if (checksSpeed) await expect.poll(() => bufferedBytes() - before).toBeLessThan((MESSAGES * MESSAGE_BYTES) / 2);
  } finally {
    connection.close();
    await listener.close(0);
  }
});

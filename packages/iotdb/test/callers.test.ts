import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { nullLogger } from "@ringtide/common";
import { createMetrics } from "@ringtide/common/node";
import { freePort } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { HOST, unformedNode } from "../../../test/support/endpoints.ts";
import { iotdbEndpoint } from "../src/index.ts";

const HTTP = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
/** How a TLS handshake begins. */
const TLS = Buffer.from([0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3, 0]);

async function openEndpoint(maxConnections: number) {
  const metrics = createMetrics();
  const lines: object[] = [];
  const line = (message: string, fields?: object) => void lines.push({ message, ...fields });
  const logger = { ...nullLogger, info: line, warn: line };
  const port = await freePort();
  const endpoint = await iotdbEndpoint.open(unformedNode("iotdb", { port, maxConnections, logger, metrics }));
  onTestFinished(() => endpoint.close(0));
  const dial = async (text?: string | Buffer): Promise<Socket> => {
    const socket = connect(port, HOST).on("error", () => undefined);
    onTestFinished(() => void socket.destroy());
    await once(socket, "connect");
    if (text !== undefined) socket.write(text);
    return socket;
  };
  const metric = async (name: string) =>
    Number(new RegExp(`^ringtide_net_${name}\\{port="${port}"\\} (\\d+)$`, "m").exec(await metrics.render())?.[1]);
  return { port, lines, dial, metric };
}

it("connections are counted, and those above the limit appear in the metrics and the log", async () => {
  const { port, lines, dial, metric } = await openEndpoint(2);
  const open = [await dial(), await dial()];
  await expect.poll(() => metric("connections")).toBe(2);
  const closed = await dial();
  await once(closed, "close");
  expect(await metric("refused_total")).toBe(1);
  expect(lines).toEqual([expect.objectContaining({ code: "TOO_MANY_CONNECTIONS", port })]);
  for (const socket of open) socket.destroy();
  await expect.poll(() => metric("connections")).toBe(0);
});

it("clients that speak another protocol are counted, and cannot fill the log", async () => {
  const { lines, dial, metric } = await openEndpoint(10);
  for (let i = 0; i < 50; i++) await once(await dial(i % 2 === 0 ? HTTP : TLS), "close");
  expect(await metric("garbage_total")).toBe(50);
  expect(lines.length).toBeGreaterThan(0);
  expect(lines.length).toBeLessThanOrEqual(20);
});

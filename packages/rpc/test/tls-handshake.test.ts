import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { connect, createServer, type Server } from "node:net";
import { promisify } from "node:util";
import { nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { certificatesOf } from "../../../test/support/tls.ts";
import { PortOpener } from "../src/index.ts";

const HOST = "127.0.0.1";
/** The start of a TLS handshake record. */
const PARTIAL_HELLO = "\x16\x03\x01";

async function openPort(
  silenceMs: number,
  metrics = createMetrics(),
): Promise<{ readonly server: Server; readonly port: number }> {
  const tls = { certificates: await certificatesOf(), isRequired: true, asksCertificate: false };
  const opener = new PortOpener({ tls }, { logger: nullLogger, metrics, clock: systemClock });
  const server = createServer({ allowHalfOpen: true });
  const protocol = { silenceMs, names: [], refusePlain: () => undefined };
  const opened = await opener.open(server, { host: HOST, port: 0 }, protocol);
  onTestFinished(() => opened.close());
  return { server, port: opened.address.port };
}

function connectionsOf(server: Server): Promise<number> {
  return promisify(server.getConnections).call(server);
}

it.each(["write", "end"] as const)("a handshake that stalls after socket.%s() frees its connection", async (send) => {
  const { server, port } = await openPort(200);
  const socket = connect(port, HOST).on("error", () => socket.destroy());
  onTestFinished(() => void socket.destroy());
  socket[send](PARTIAL_HELLO);
  await once(server, "connection");
  await expect.poll(() => connectionsOf(server)).toBe(0);
});

it("handshakes that were reset while the process was paused free their connections at once", async () => {
  const metrics = createMetrics();
  const { server, port } = await openPort(2 * HANG_LIMIT_MS, metrics);
  const script = `for (let i = 0; i < 3; i++) {
    const socket = net.connect(${port}, "${HOST}");
    const capture = new stream.Duplex({ read() {}, write: (hello) => socket.write(hello, () => socket.resetAndDestroy()) });
    tls.connect({ socket: capture });
  }`;
  let accepted = 0;
  server.on("connection", () => accepted++);
  // This blocks the event loop, so the connections have no address when they are accepted.
  execFileSync(process.execPath, ["-e", script]);
  await expect.poll(() => accepted).toBe(3);
  await expect.poll(() => connectionsOf(server)).toBe(0);
  expect(await metrics.render()).toContain(`ringtide_net_tls_failures_total{port="${port}"} 3`);
});

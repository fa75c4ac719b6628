import { once } from "node:events";
import { connect, createServer } from "node:net";
import { loadConfig, type Network } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { keepLines } from "../../../test/support/tls.ts";
import { PortOpener } from "../src/index.ts";

function networks(text: string): readonly Network[] {
  const flags = { http_allow: text };
  return loadConfig({ clusterText: "", engineText: "", clusterFile: "", engineFile: "", flags }).config.httpAllow;
}

const FROM_EVERYWHERE = { host: "::", port: 0 };

it.each([
  ["", "127.0.0.1", true],
  ["127.0.0.0/8", "127.0.0.1", true],
  ["127.0.0.1", "127.0.0.1", true],
  ["10.0.0.0/8, fd00::/8", "127.0.0.1", false],
  ["::1", "127.0.0.1", false],
  ["::1", "::1", true],
  ["0.0.0.0/0", "::1", false],
])("with the white list '%s' a connection from %s is served: %s", async (list, host, isServed) => {
  const { logger, lines } = keepLines();
  const metrics = createMetrics();
  const server = createServer((socket) => socket.end("served"));
  // Time stands still, so that all connections fall into one period of the limit on log lines.
  const clock = { ...systemClock, monotonicMs: () => 0 };
  const opener = new PortOpener({ allowed: networks(list) }, { logger, metrics, clock });
  // Such a port also takes IPv4, and sees addresses like ::ffff:127.0.0.1.
  const port = await opener.open(server, FROM_EVERYWHERE, {
    silenceMs: HANG_LIMIT_MS,
    names: [],
    refusePlain: () => undefined,
  });
  onTestFinished(() => port.close());
  for (let i = 0; i < 30; i++) {
    const socket = connect(port.address.port, host);
    let text = "";
    socket.on("data", (bytes) => {
      text += String(bytes);
    });
    socket.on("error", () => undefined);
    await once(socket, "close");
    expect(text).toBe(isServed ? "served" : "");
  }
  expect(lines.length).toBe(isServed ? 0 : 20);
  const denied = /^ringtide_net_denied_total\{.*\} (\d+)$/m.exec(await metrics.render())?.[1];
  expect(Number(denied)).toBe(isServed ? 0 : 30);
});

it.each(["10.0.0.0/33", "10.0.0", "10.0.0.256", "fd00::/129", "fd00:::1", "db1.example.org", "10.0.0.1,", "/8"])(
  "'%s' is not a valid allowlist",
  (text) => {
    expect(() => networks(text)).toThrow(/http_allow=.*expected comma-separated networks/);
  },
);

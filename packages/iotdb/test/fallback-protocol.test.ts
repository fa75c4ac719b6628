import { once } from "node:events";
import { connect as connectPlain, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { type Network, nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { createNet, type FallbackProtocol, type PortRules } from "@ringtide/rpc";
import { expect, it, onTestFinished } from "vitest";
import { HOST, unformedNode } from "../../../test/support/endpoints.ts";
import { authority, certificatesOf } from "../../../test/support/tls.ts";
import { iotdbEndpoint } from "../src/index.ts";
import { logIn } from "./log-in.ts";

/** Opens a port for another protocol that also accepts IoTDB clients, and returns its number. */
async function openPort(rules: PortRules, maxConnections = 5): Promise<number> {
  const environment = { logger: nullLogger, metrics: createMetrics(), clock: systemClock };
  let admit: FallbackProtocol | undefined;
  const serveFallbackProtocol = (fallbackProtocol: FallbackProtocol) => {
    admit = fallbackProtocol;
    return undefined;
  };
  const endpoint = await iotdbEndpoint.open({ ...unformedNode("iotdb", { maxConnections }), serveFallbackProtocol });
  const net = createNet({ ...environment, rulesOf: () => rules, fallbackProtocolOf: () => admit });
  const listener = await net.listen(
    { host: HOST, port: 0 },
    { service: "other", handlers: {}, maxConnections, maxMessageBytes: 1000 },
  );
  onTestFinished(async () => void (await Promise.all([listener.close(100), endpoint.close(100)])));
  return listener.address.port;
}

function dial(port: number, isTls = false): Socket {
  const socket = isTls ? connectTls({ host: HOST, port, ca: authority.certificate }) : connectPlain(port, HOST);
  onTestFinished(() => void socket.destroy());
  return socket;
}

it.each([
  ["off", false, "no cluster"],
  ["optional", false, "no cluster"],
  ["optional", true, "no cluster"],
  ["required", false, /accepts only TLS connections/],
  ["required", true, "no cluster"],
])("with tls=%s an IoTDB client with TLS=%s gets: %s", async (mode, isTls, expected) => {
  const tls = { certificates: await certificatesOf(), isRequired: mode === "required", asksCertificate: false };
  const port = await openPort(mode === "off" ? {} : { tls });
  expect(await logIn(dial(port, isTls))).toMatch(expected);
});

it("IoTDB clients count as connections of the port, and are told when there are too many", async () => {
  const port = await openPort({}, 1);
  const first = dial(port);
  expect(await logIn(first)).toBe("no cluster");
  const second = dial(port);
  expect(await logIn(second)).toMatch(/has reached its limit of 1 connections/);
  await once(second, "close");
  first.destroy();
  await once(first, "close");
  await expect.poll(() => logIn(dial(port))).toBe("no cluster");
});

it("IoTDB clients from outside the port's allowlist are not served", async () => {
  const elsewhere: Network = { address: "10.0.0.0", prefixBits: 8, family: "ipv4" };
  expect(await logIn(dial(await openPort({ allowed: [elsewhere] })))).toMatch(/closed|ECONNRESET|EPIPE/);
});

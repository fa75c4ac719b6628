import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { PortRules } from "@ringtide/rpc";
import { freePort } from "@ringtide/testkit/testing";
import mqtt, { type Packet } from "mqtt-packet";
import { expect, it, onTestFinished } from "vitest";
import { HOST, unformedNode } from "../../../../test/support/endpoints.ts";
import { authority, certificatesOf } from "../../../../test/support/tls.ts";
import { mqttEndpoint } from "../../src/index.ts";

async function open(rules: PortRules): Promise<number> {
  const port = await freePort();
  const endpoint = await mqttEndpoint.open(unformedNode("mqtt", { port, rules }));
  onTestFinished(() => endpoint.close(0));
  return port;
}

/** Sends CONNECT, and returns what the node sends until it closes the connection. */
async function responsesOn(socket: Socket): Promise<Packet[]> {
  const packets: Packet[] = [];
  const parser = mqtt.parser({ protocolVersion: 5 }).on("packet", (packet) => packets.push(packet));
  socket.on("data", (piece: Buffer) => parser.parse(piece));
  socket.write(mqtt.generate({ cmd: "connect", clientId: "a", protocolVersion: 5 }));
  await once(socket, "close");
  return packets;
}

it("a node that does not serve yet tells clients to come back", async () => {
  expect(await responsesOn(connect(await open({}), HOST))).toMatchObject([{ cmd: "connack", reasonCode: 0x88 }]);
});

it("a port that requires TLS serves it, and tells other clients so", async () => {
  const port = await open({ tls: { certificates: await certificatesOf(), isRequired: true, asksCertificate: false } });
  expect(await responsesOn(connectTls(port, HOST, { ca: authority.certificate }))).toMatchObject([
    { reasonCode: 0x88 },
  ]);
  expect(await responsesOn(connect(port, HOST))).toMatchObject([
    { reasonCode: 0x87, properties: { reasonString: expect.stringContaining("tls=required") } },
  ]);
});

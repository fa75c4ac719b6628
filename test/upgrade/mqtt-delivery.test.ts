import { connect } from "node:net";
import { freePort, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import mqtt, { type IPublishPacket, type Packet } from "mqtt-packet";
import { expect, it } from "vitest";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { releasedNodes } from "./support/released-nodes.ts";

/** Resumes a session, and returns the types of the responses until each packet has one or the connection closes. */
function exchange(port: number, packets: readonly Packet[]): Promise<string[]> {
  const all: Packet[] = [{ cmd: "connect", clientId: "device", clean: false }, ...packets];
  const responses: string[] = [];
  const socket = connect(port, "127.0.0.1");
  const parser = mqtt.parser().on("packet", ({ cmd }) => responses.push(cmd) === all.length && socket.destroy());
  socket.on("data", (piece: Buffer) => parser.parse(piece));
  socket.write(Buffer.concat(all.map((packet) => mqtt.generate(packet))));
  // "close" follows an error, and the missing responses show it.
  socket.on("error", () => socket.destroy());
  return new Promise((resolve) => socket.on("close", () => resolve(responses)));
}

function publish(messageId: number, payload: string, more: Partial<IPublishPacket> = {}): IPublishPacket {
  return { cmd: "publish", topic: "hall/v", payload, messageId, qos: 2, dup: false, retain: false, ...more };
}

it("an MQTT client that a node of 0.4.0 disconnects continues its session at an upgraded node", async () => {
  const { nodes } = await releasedNodes("24583581");
  const ports = [await freePort(), await freePort(), 0] as const;
  const [upgraded, released] = ports;
  await Promise.all(
    nodes.map((node, i) => node.startAs(i === 0 ? "today" : "released", ["--mqtt_port", `${ports[i]}`])),
  );
  const large = publish(2, "x".repeat(1_200_000));
  expect(await exchange(released, [publish(1, "1")])).toEqual(["connack", "pubrec"]);
  expect(await exchange(released, [large])).not.toContain("pubrec");

  const resumed: Packet[] = [
    { cmd: "pubrel", messageId: 1 },
    { ...large, dup: true },
    publish(3, "2", { retain: true }),
  ];
  expect(await exchange(upgraded, resumed)).toEqual(["connack", "pubcomp", "pubrec", "pubrec"]);
  for (const { rpc } of nodes) {
    const session = await connectPinned(rpc, HANG_LIMIT_MS);
    const rows = await (await session.execute("SELECT v FROM root.mqtt.hall", { consistency: "strong" })).toArray();
    await session.close();
    expect(rows.map(({ values }) => values[0])).toEqual([1, 2]);
  }
});

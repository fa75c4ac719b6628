import { connect } from "node:net";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import mqtt, { type IPublishPacket, type Packet } from "mqtt-packet";
import { expect } from "vitest";
import { connectPinned } from "../../robustness/support/pinned-session.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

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

/** An MQTT client that a released node disconnects continues its session at an upgraded node. */
export const mqttDelivery: UpgradeCase = {
  name: "mqtt-delivery",
  release: "0.4.0",
  async whileMixed({ cluster, first, second }) {
    const upgraded = first.spec.ports.mqtt;
    const released = second.spec.ports.mqtt;
    const large = publish(2, "x".repeat(1_200_000));
    expect(await exchange(released, [publish(1, "1")])).toEqual(["connack", "pubrec"]);
    expect(await exchange(released, [large])).not.toContain("pubrec");

    const resumed: Packet[] = [
      { cmd: "pubrel", messageId: 1 },
      { ...large, dup: true },
      publish(3, "2", { retain: true }),
    ];
    expect(await exchange(upgraded, resumed)).toEqual(["connack", "pubcomp", "pubrec", "pubrec"]);
    for (const { rpc } of cluster.nodes) {
      const session = await connectPinned(rpc, HANG_LIMIT_MS);
      const rows = await (await session.execute("SELECT v FROM root.mqtt.hall", { consistency: "strong" })).toArray();
      await session.close();
      expect(rows.map(({ values }) => values[0])).toEqual([1, 2]);
    }
  },
};

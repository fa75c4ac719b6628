/** No message blocks or multiplies later ones. `test/e2e/mqtt` checks the same with a real bridge. */
import mqtt, { type IConnectPacket, type IPubackPacket, type IPublishPacket } from "mqtt-packet";
import { beforeAll, beforeEach, describe, expect, it } from "vitest";
import { publish, type TestClient, TestNode } from "./support.ts";

const V5 = { protocolVersion: 5 } as const;
const KEPT = { clientId: "kept", clean: false } as const;
const STATE = { topic: "$SYS/broker/connection/b/state", payload: "0", qos: 1, retain: true } as const;
const hex = (text: string) => Buffer.from(text.replaceAll(" ", ""), "hex");
const range = (count: number) => Array.from({ length: count }, (_, i) => i + 1);

let node: TestNode;
let tests = 0;
/** A topic level that only the current test uses. */
let own: string;

beforeAll(async () => {
  node = await TestNode.start();
});
beforeEach(async () => {
  await node.run(node.listener.close(0));
  node.restartListener();
  own = `t${tests++}`;
});

const stored = () => node.values(`root.mqtt.${own}`);
const value = (v: number | string, more: Partial<IPublishPacket> = {}) => publish(`${own}/v`, `${v}`, more);

/** Connects as mosquitto does. Its greeting takes the packet identifiers `firstId` and `firstId + 1`. */
async function connectBridge(firstId = 1, options: Partial<IConnectPacket> = {}): Promise<TestClient> {
  const bridge = await node.connect({ ...V5, ...KEPT, will: STATE, ...options });
  bridge.send(publish(STATE.topic, "1", { messageId: firstId, retain: true }));
  bridge.send({ cmd: "unsubscribe", messageId: firstId + 1, unsubscriptions: ["#"] });
  await bridge.take(2);
  return bridge;
}

describe("an odd message", () => {
  it("gets a reason string without control characters or noncharacters", async () => {
    const client = await node.connect(V5);
    for (const odd of ["\t", "\n", "\x7f", "\x85", "\ufdd0", "\uffff", "\u{10fffe}", "\x01".repeat(600)]) {
      const { properties } = (await client.ask(publish(`a${odd}b`, Buffer.of(0xff)))) as IPubackPacket;
      expect(properties?.reasonString).toMatch(/^topic a[^\p{Cc}\p{Noncharacter_Code_Point}]+$/u);
    }
  });

  const cases = ([4, 5] as const).flatMap((version) => ([0, 1, 2] as const).map((qos) => [version, qos] as const));
  it.each(cases)("of 1.2 MB is discarded and counted, in version %i with QoS %i", async (protocolVersion, qos) => {
    const client = await node.connect({ protocolVersion });
    const packets = [
      value(1),
      publish("camera", Buffer.alloc(1_200_000), { qos, messageId: 2 }),
      value(2, { messageId: 3 }),
    ];
    const bytes = Buffer.concat(packets.map((packet) => mqtt.generate(packet, { protocolVersion })));
    const pieceBytes = [bytes.length, 65_536, 1000][qos] as number;
    for (let at = 0; at < bytes.length; at += pieceBytes) client.send(bytes.subarray(at, at + pieceBytes));
    const ids = qos === 0 ? [1, 3] : [1, 2, 3];
    expect((await client.take(ids.length)).map(({ messageId }) => messageId)).toEqual(ids);
    expect(await stored()).toEqual({ v: [1, 2] });
    expect(node.counts.get("TABLET_TOO_LARGE")).toBe(1);
    expect(node.examples.get("TABLET_TOO_LARGE")).toMatch(/^topic camera: .* 12000\d\d bytes/);
  });

  it("of 200 MiB is not buffered, and still defines its alias", async () => {
    const client = await node.connect(V5);
    const start = Buffer.concat([hex("0006"), Buffer.from("huge/v"), hex("0001 03 230001")]);
    const piece = new Uint8Array(1024 * 1024);
    client.send(hex("32 80808064"), start, piece.subarray(start.length));
    for (let i = 1; i < 200; i++) client.connection.receive(piece);
    client.send(publish("", "1", { messageId: 2, properties: { topicAlias: 1 } }));
    expect(await client.take(2)).toMatchObject([{ reasonCode: 0x99 }, { reasonCode: 0 }]);
    expect(await node.values("root.mqtt.huge")).toEqual({ v: [1] });
  });

  it.each([
    ["a wildcard", "3207 000123 0009 00 31", /^topic #: .*wildcard/],
    ["a topic that is not UTF-8", "3207 0001ff 0009 00 31", /not UTF-8/],
    ["a null character", "3207 000100 0009 00 31", /null character/],
    ["no topic", "3206 0000 0009 00 31", /topic is empty/],
    ["the alias of an earlier connection", "3a09 0000 0009 03230001 31", /alias 1 is unknown/],
    ["a subscription identifier", "3209 000161 0009 020b01 31", /^topic a: .*property 11/],
    ["truncated properties", "3207 000161 0009 7f 31", /^topic a: .*properties/],
  ])("with %s is rejected, because it would come again", async (_, bytes, example) => {
    const client = await node.connect(V5);
    client.send(hex(bytes), value(1));
    expect(await client.take(2)).toMatchObject([{ messageId: 9, reasonCode: 0x99 }, { reasonCode: 0 }]);
    expect(node.examples.get("REQUEST_INVALID")).toMatch(example);
  });

  it("that closes the connection lets earlier ones be acknowledged, and later ones be counted", async () => {
    const client = await node.connect(V5);
    client.send(value(1), hex("3607 000161 0001 00 31"), value(2, { qos: 0 }));
    expect(await client.take(2)).toMatchObject([{ cmd: "puback" }, { cmd: "disconnect", reasonCode: 0x81 }]);
    client.send(value(3, { qos: 0 }), value(4));
    expect(node.counts.get("messageDropped")).toBe(2);
    expect(node.examples.get("messageDropped")).toMatch(new RegExp(`^topic ${own}/v: .*QoS 3`));
  });
});

it("a client of MQTT 3.1 can publish after it has tried to subscribe", async () => {
  const client = await node.connect({ protocolId: "MQIsdp", protocolVersion: 3, clientId: "a" });
  client.send({ cmd: "subscribe", messageId: 7, subscriptions: [{ topic: "#", qos: 1 }] }, value(1));
  expect(await client.take(2)).toMatchObject([{ granted: [0x80] }, { cmd: "puback" }]);
});

describe("QoS 2 in MQTT 5", () => {
  it("is accepted, also for a will", async () => {
    const client = await node.connect({ ...V5, will: { topic: "w", payload: "0", qos: 2 } });
    expect(client.connack).toMatchObject({ reasonCode: 0 });
    expect(await client.ask(value(1, { qos: 2 }))).toMatchObject({ cmd: "pubrec", reasonCode: 0 });
    for (const reasonCode of [0, 0x92])
      expect(await client.ask({ cmd: "pubrel", messageId: 1 })).toMatchObject({ cmd: "pubcomp", reasonCode });
    expect(await stored()).toEqual({ v: [1] });
  });

  it("frees the identifier of a rejected message, but stores its good part once", async () => {
    const client = await node.connect(V5);
    const partly = publish("t", `${own} v=1\n${own} v=`, { qos: 2 });
    for (const dup of [false, true, false])
      expect(await client.ask({ ...partly, dup })).toMatchObject({ cmd: "pubrec", reasonCode: 0x83 });
    expect(await stored()).toEqual({ v: [1, 1] });
  });

  it("does not use up the send quota of a bridge, even of one that is not recognized", async () => {
    const bad = (messageId: number) => publish("t", Buffer.of(0xff), { qos: 2, messageId });
    expect(await (await connectBridge()).ask(bad(3))).toMatchObject({ cmd: "pubrec", reasonCode: 0x10 });
    const client = await node.connect(V5);
    client.send(...range(1025).map(bad));
    expect((await client.take(1025)).slice(-2)).toMatchObject([{ reasonCode: 0x83 }, { reasonCode: 0x10 }]);
  });
});

describe("a message that is sent again", () => {
  it.each([
    ["QoS 2", 2, KEPT],
    ["QoS 2 in MQTT 5", 2, { ...V5, ...KEPT, properties: { sessionExpiryInterval: 60 } }],
    ["QoS 2 without an expiry interval", 2, { ...V5, ...KEPT }],
    ["QoS 1", 1, KEPT],
  ] as const)("is stored once if its connection was lost before the acknowledgement: %s", async (_, qos, options) => {
    for (const pauseMs of [0, 5000]) {
      const first = await node.connect(options);
      first.send(value(pauseMs, { qos }));
      first.connection.hungUp();
      if (pauseMs > 0) await node.cluster.run(pauseMs);
      const second = await node.connect(options);
      expect(await second.ask(value(pauseMs, { qos, dup: true }))).toMatchObject({ messageId: 1 });
      if (qos === 2) await second.ask({ cmd: "pubrel", messageId: 1 });
    }
    expect(await stored()).toEqual({ v: [0, 5000] });
  });

  it("is stored once if the node went on reading after the client had gone", async () => {
    const messages = range(3000).map((v) => value(v, { messageId: v }));
    const first = await node.connect(KEPT);
    first.send(...messages);
    first.connection.hungUp();
    await node.cluster.run(5000);
    const second = await node.connect(KEPT);
    second.send(...messages.map((message) => ({ ...message, dup: true })));
    await second.take(3000);
    expect(await stored()).toEqual({ v: range(3000) });
  });

  it("is a new message after a clean start, or without DUP after its session has expired", async () => {
    for (const clean of [false, false, true])
      await (await node.connect({ ...V5, ...KEPT, clean })).ask(value(1, { qos: 2 }));
    expect(await stored()).toEqual({ v: [1, 1, 1] });
  });
});

describe("a backlog without times", () => {
  it("of 50,000 values is stored in order, while the bridge stays connected and others go on", async () => {
    const [bridge, other] = [await connectBridge(1, { keepalive: 10 }), await node.connect()];
    bridge.send(Buffer.concat(range(50_000).map((v) => mqtt.generate(value(v, { messageId: v + 2 }), V5))));
    await node.cluster.run(5000);
    const sinceMs = node.nowMs;
    await other.ask(publish("other/v", "1"));
    expect(node.nowMs - sinceMs).toBeLessThan(100);
    await node.until(() => bridge.received.at(-1)?.messageId === 50_002);
    const nowMs = Number(node.host.serving().cluster.time.nowTicks());
    const { v: points = [] } = await node.points(`root.mqtt.${own}`);
    expect(points.length).toBe(50_000);
    expect(points.every(([, v], i) => v === i + 1)).toBe(true);
    expect((points.at(-1)?.[0] ?? Number.NaN) - nowMs).toBeLessThan(1010);
    expect(bridge.received.filter(({ cmd }) => cmd === "pingresp").length).toBeGreaterThanOrEqual(9);
  });

  it("in large messages delays only the next message on its topic, for longer than any time limit", async () => {
    const rows = Array.from({ length: 9000 }, () => ({ v: 1 }));
    const senders = await Array.fromAsync(range(5), () => node.connect());
    for (const sender of senders) sender.send(publish(own, JSON.stringify(rows)));
    for (const sender of senders) await sender.take(1);
    const later = await node.connect({ keepalive: 5 });
    const sinceMs = node.nowMs;
    await senders[0]?.ask(publish("other/v", "1"));
    expect(node.nowMs - sinceMs).toBeLessThan(100);
    expect(await later.ask(publish(own, '{"v":2}'))).toMatchObject({ cmd: "puback" });
    const [count] = (await node.sql(`SELECT count(v) FROM root.mqtt.${own}`)).rows;
    expect(Number(count?.values[0])).toBe(45_001);
    expect(node.nowMs - sinceMs).toBeGreaterThan(30_000);
  });

  it("does not overwrite itself when the clock steps back", async () => {
    const stepping = await TestNode.start();
    const client = await stepping.connect();
    const { time } = stepping.host.serving().cluster;
    const burst = publish(own, JSON.stringify(range(5000).map((v) => ({ v }))));
    const before = time.nowTicks();
    await client.ask(burst);
    stepping.cluster.node(0).machine.jumpWall(-3000);
    await stepping.until(() => time.nowTicks() < before);
    await client.ask(burst);
    expect((await stepping.values(`root.mqtt.${own}`))["v"]?.length).toBe(10_000);
  });
});

describe("a retained message", () => {
  const retained = (v: number, messageId: number) => value(v, { retain: true, messageId });

  it("of a device is stored, whatever else the device does first", async () => {
    for (const protocolVersion of [4, 5] as const) {
      await (await node.connect({ protocolVersion })).ask(retained(21.5, 1));
      const device = await node.connect({ protocolVersion, will: { ...STATE, topic: "online" } });
      await device.ask(publish("online", "1", { retain: true }));
      await device.ask({ cmd: "unsubscribe", messageId: 2, unsubscriptions: ["commands/#"] });
      await device.ask({ cmd: "subscribe", messageId: 3, subscriptions: [{ topic: `${own}/#`, qos: 1 }] });
      await device.ask(retained(21.5, 4));
    }
    expect(node.counts.get("retainedSkipped")).toBeUndefined();
    expect(await stored()).toEqual({ v: [21.5, 21.5, 21.5, 21.5] });
  });

  it("in a bridge's replay is skipped in every format, unless it has a time", async () => {
    const bridge = await node.connect({ bridgeMode: true } as Partial<IConnectPacket>);
    const iotdb = JSON.stringify({ device: `root.mqtt.${own}`, measurements: ["v"], values: [1] });
    for (const [i, payload] of ["1", '{"v":1}', iotdb, `${own} v=1`, `${own} v=2 1700000000000`].entries())
      await bridge.ask(publish(`${own}/k${i}`, payload, { retain: true }));
    expect(await stored()).toEqual({ v: [2] });
    expect([node.counts.get("retainedSkipped"), node.examples.get("retainedSkipped")]).toEqual([4, `topic ${own}/k3`]);
  });

  it("is stored if a bridge forwards it after a pause", async () => {
    const bridge = await connectBridge();
    await node.cluster.run(600);
    await bridge.ask(retained(1, 3));
    expect(node.counts.get("retainedSkipped")).toBeUndefined();
    expect(await stored()).toEqual({ v: [1] });
  });

  it("is not multiplied by the replays that attempts to connect have left in the backlog", async () => {
    const bridge = await connectBridge(7);
    // The last replay and a live message overtake the backlog, in which only the first 8 and the first 9 are readings.
    bridge.send(retained(9, 9), publish("live", "1", { messageId: 10 }));
    bridge.send(...[7, 7, 8, 8, 9, 9].map((v, i) => retained(v, i + 1)), retained(9, 11));
    await bridge.take(9);
    expect(node.counts.get("retainedSkipped")).toBe(5);
    expect(await stored()).toEqual({ v: [8, 9, 9] });
  });

  it("is stored again soon if the bridge has dropped messages, so that live ones look like its backlog", async () => {
    const bridge = await connectBridge();
    for (const i of range(100)) {
      await bridge.ask(retained(1, 100 + i));
      await node.cluster.run(200);
    }
    expect(node.counts.get("written")).toBeGreaterThan(40);
  });
});

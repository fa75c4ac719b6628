import mqtt, { type IConnectPacket, type Packet } from "mqtt-packet";
import { beforeAll, beforeEach, describe, expect, it } from "vitest";
import { publish, TestClient, TestNode } from "./support.ts";

const V5 = { protocolVersion: 5 } as const;
const hex = (text: string) => Buffer.from(text.replaceAll(" ", ""), "hex");
const timed = (time: number, value = time) => JSON.stringify({ time: 1.7e12 + time, v: value });
const ids = (packets: readonly Packet[]) => packets.map(({ messageId }) => messageId);
const range = (count: number) => Array.from({ length: count }, (_, i) => i + 1);
const login = (username: string, password: string) => ({ username, password: Buffer.from(password) });

let node: TestNode;
beforeAll(async () => {
  node = await TestNode.start();
});
beforeEach(async () => {
  await node.run(node.listener.close(0));
  node.restartListener();
});

describe("CONNECT", () => {
  it("accepts 3.1, 3.1.1 and 5, and a bridge with a will", async () => {
    const will = { topic: "$SYS/state", payload: "0", qos: 1, retain: true } as const;
    for (const options of [{ protocolId: "MQIsdp", protocolVersion: 3, clientId: "a" }, {}, { bridgeMode: true, will }])
      expect((await node.connect(options as Partial<IConnectPacket>)).connack).toMatchObject({ returnCode: 0 });
    expect((await node.connect(V5)).connack).toMatchObject({
      reasonCode: 0,
      sessionPresent: false,
      properties: {
        receiveMaximum: 4096,
        topicAliasMaximum: 10,
        assignedClientIdentifier: expect.stringMatching(/^ringtide-/),
      },
    });
  });

  it.each([
    ["an unknown version", 4, "100c 0004 4d515454 06 02 0000 0000", { returnCode: 1 }],
    ["no id for a kept session", 4, "100c 0004 4d515454 04 00 0000 0000", { returnCode: 2 }],
    ["a reserved flag", 4, "100c 0004 4d515454 04 03 0000 0000", undefined],
    ["a reserved flag in 5", 5, "100d 0004 4d515454 05 03 0000 00 0000", { reasonCode: 0x81 }],
    ["enhanced authentication", 5, "1011 0004 4d515454 05 02 0000 04 15000178 0000", { reasonCode: 0x8c }],
    ["another packet first", 4, "c000", undefined],
    ["HTTP", 4, Buffer.from("GET / HTTP/1.1").toString("hex"), undefined],
    ["a header of 128 KiB", 4, "10 808008", undefined],
  ])("refuses %s", async (_, version, bytes, response) => {
    const client = new TestClient(node, version);
    expect(await client.ask(hex(bytes))).toEqual(response && expect.objectContaining(response));
    expect(client.isEnded).toBe(true);
  });

  it("must be complete after 10 s, however slowly its bytes keep coming", async () => {
    const client = new TestClient(node);
    client.send(hex("107f"));
    await node.cluster.run(9500);
    client.send(hex("00"));
    expect(client.isEnded).toBe(false);
    await node.cluster.run(1000);
    expect(client.isEnded).toBe(true);
  });

  it("serves only this machine without a password", async () => {
    expect((await node.connect({}, false)).connack).toMatchObject({ returnCode: 5 });
    expect((await node.connect({ ...V5, ...login("root", "root") }, false)).connack).toMatchObject({
      reasonCode: 0x87,
      properties: { reasonString: expect.stringContaining("set-root-password") },
    });
    const open = await TestNode.start(1, { http_needs_password: "false" });
    expect((await open.connect({}, false)).connack).toMatchObject({ returnCode: 0 });
  });

  it("takes over a client id, and reports the session until a clean start or its expiry", async () => {
    const kept = { ...V5, clientId: "a", clean: false, properties: { sessionExpiryInterval: 5 } };
    const first = await node.connect(kept);
    const second = await node.connect(kept);
    expect([first.connack, second.connack]).toMatchObject([{ sessionPresent: false }, { sessionPresent: true }]);
    expect(await first.take(1)).toMatchObject([{ cmd: "disconnect", reasonCode: 0x8e }]);
    const third = await node.connect({ ...kept, clean: true });
    third.send({ cmd: "disconnect" });
    await node.cluster.run(5100);
    expect([third.connack, (await node.connect(kept)).connack]).toMatchObject(Array(2).fill({ sessionPresent: false }));
  });
});

describe("a connection", () => {
  it("ends after one and a half keep-alive periods of silence", async () => {
    const client = await node.connect({ ...V5, keepalive: 2 });
    const forever = await node.connect({ keepalive: 0 });
    await node.cluster.run(2900);
    expect(await client.ask({ cmd: "pingreq" })).toMatchObject({ cmd: "pingresp" });
    const sinceMs = node.nowMs;
    expect(await client.take(1)).toMatchObject([{ cmd: "disconnect", reasonCode: 0x8d }]);
    expect(node.nowMs - sinceMs).toBeGreaterThanOrEqual(2990);
    expect(node.nowMs - sinceMs).toBeLessThan(3300);
    expect(forever.isEnded).toBe(false);
  });

  it.each([
    ["the header of a SUBSCRIBE above the limit", "82 808040", 0x95],
    ["a length of five bytes", "30 ffffffff01", 0x81],
    ["QoS 3", "3607 000161 0001 00 31", 0x81],
    ["the packet identifier 0", "3207 000161 0000 00 31", 0x82],
    ["a wildcard", "3005 000123 00 31", 0x90],
    ["a topic that is not UTF-8", "3005 0001ff 00 31", 0x81],
    ["no topic", "3004 0000 00 31", 0x82],
    ["an unknown alias", "3007 0000 03230001 31", 0x82],
    ["an alias above the maximum", "3008 000161 0323000b 31", 0x94],
    ["a repeated property", "300b 000161 06230001230002 31", 0x82],
    ["a subscription identifier", "3007 000161 020b01 31", 0x81],
    ["a second CONNECT", "100d 0004 4d515454 05 02 0000 00 0000", 0x82],
    ["PUBACK", "4002 0001", 0x82],
    ["PINGREQ with a body", "c001 00", 0x81],
  ])("ends at %s, with the reason", async (_, bytes, reasonCode) => {
    const client = await node.connect(V5);
    expect(await client.ask(hex(bytes))).toMatchObject({ cmd: "disconnect", reasonCode });
    expect(client.isEnded).toBe(true);
    expect([...node.counts.values()]).toEqual([1]);
  });

  it("refuses SUBSCRIBE, answers UNSUBSCRIBE, and stays open", async () => {
    for (const [options, refusal] of [[{}, 0x80] as const, [V5, 0x83] as const]) {
      const client = await node.connect(options);
      const subscribe: Packet = { cmd: "subscribe", messageId: 7, subscriptions: [{ topic: "#", qos: 1 }] };
      expect(await client.ask(subscribe)).toMatchObject({ cmd: "suback", messageId: 7, granted: [refusal] });
      const unsubscribe: Packet = { cmd: "unsubscribe", messageId: 8, unsubscriptions: ["#"] };
      expect(await client.ask(unsubscribe)).toMatchObject({ cmd: "unsuback", messageId: 8 });
      expect(client.isEnded).toBe(false);
    }
  });

  it("follows topic aliases, and reads packets that arrive byte by byte", async () => {
    const client = await node.connect(V5);
    const alias = { properties: { topicAlias: 10 } };
    for (const packet of [publish("alias/\ufffd", "1", alias), publish("", "2", { ...alias, messageId: 2 })])
      for (const byte of mqtt.generate(packet, V5)) client.send(Uint8Array.of(byte));
    expect(ids(await client.take(2))).toEqual([1, 2]);
    expect(await node.values("root.mqtt.alias")).toEqual({ "\ufffd": [1, 2] });
  });

  it("omits reason strings that the client does not want or cannot take", async () => {
    for (const properties of [{ requestProblemInformation: false }, { maximumPacketSize: 64 }]) {
      const client = await node.connect({ ...V5, properties });
      const response = await client.ask(publish("t", "{"));
      expect(response).toMatchObject({ reasonCode: 0x99 });
      expect(response).not.toHaveProperty("properties");
    }
  });

  it("writes what a client sent before it hung up, even before CONNACK", async () => {
    const client = new TestClient(node);
    client.send({ cmd: "connect", clientId: "" }, publish("hasty/v", "1", { qos: 0 }), { cmd: "disconnect" });
    client.connection.hungUp();
    await node.until(() => node.counts.has("written"));
    expect(await node.values("root.mqtt.hasty")).toEqual({ v: [1] });
    expect(client.received).toEqual([]);
  });

  it("ends after 30 s if a packet stands still, or the client does not read", async () => {
    const [half, deaf] = [await node.connect(), await node.connect()];
    half.send(hex("307f 0001"));
    deaf.isReading = false;
    deaf.send({ cmd: "pingreq" });
    deaf.send({ cmd: "pingreq" });
    await node.cluster.run(29_000);
    expect([half.isEnded, deaf.isEnded, deaf.received.length]).toEqual([false, false, 1]);
    await node.cluster.run(1500);
    expect([half.isEnded, deaf.isEnded]).toEqual([true, true]);
  });

  it("ends if unfinished packets take more than 128 MiB on the node, while small senders go on", async () => {
    const start = Buffer.concat([hex("30 ffff3e"), Buffer.alloc(1_000_000)]);
    const clients = await Array.fromAsync(range(140), () => node.connect());
    for (const client of clients) client.connection.receive(start);
    expect(clients.filter(({ isEnded }) => isEnded).length).toBe(7);
    expect(await (await node.connect()).ask(publish("small/v", "1"))).toMatchObject({ cmd: "puback" });
    await node.sql("CREATE USER bob 'a long password'");
    const ofAnotherUser = await node.connect({ username: "bob", password: Buffer.from("a long password") });
    ofAnotherUser.connection.receive(start);
    expect(ofAnotherUser.isEnded).toBe(false);
  });
});

describe("acknowledgements", () => {
  it("follow the commit, in the order of arrival", async () => {
    const client = await node.connect(V5);
    const payloads = [timed(1), "{", timed(1, 2), '{"v":"text"}', timed(2, 3)];
    client.send(...payloads.map((payload, i) => publish("order", payload, { messageId: 9 - i })));
    expect(client.received).toEqual([]);
    await node.until(() => client.received.length > 0);
    expect(node.counts.get("written")).toBe(3);
    expect(await client.take(5)).toMatchObject(
      [0, 0x99, 0, 0x99, 0].map((reasonCode, i) => ({ messageId: 9 - i, reasonCode })),
    );
    expect(await node.values("root.mqtt.order")).toEqual({ v: [2, 3] });
    expect(node.logged).toEqual(["rejected MQTT messages"]);
  });

  it("cover a bad payload in 3.1.1, which would otherwise be sent forever", async () => {
    expect(await (await node.connect()).ask(publish("t", "{"))).toMatchObject({ cmd: "puback" });
    expect(Object.fromEntries(node.counts)).toEqual({ REQUEST_INVALID: 1 });
  });

  it("of QoS 2 write a duplicate only after PUBREL, also across connections", async () => {
    const kept = { clientId: "two", clean: false };
    const message = publish("two/v", "1", { qos: 2 });
    const first = await node.connect(kept);
    first.send(message, { ...message, dup: true });
    expect(await first.take(2)).toMatchObject([{ cmd: "pubrec" }, { cmd: "pubrec" }]);
    const second = await node.connect(kept);
    expect(await second.ask({ ...message, dup: true })).toMatchObject({ cmd: "pubrec", messageId: 1 });
    expect(await second.ask({ cmd: "pubrel", messageId: 1 })).toMatchObject({ cmd: "pubcomp", messageId: 1 });
    await second.ask(message);
    // The client has released the identifier on another node.
    await second.ask({ ...message, payload: "2" });
    expect(await node.values("root.mqtt.two")).toEqual({ v: [1, 1, 2] });
  });

  it("do not keep a lone sender waiting", async () => {
    const [client] = [await node.connect(), await node.connect()];
    await client.ask(publish("lone", timed(0)));
    const sinceMs = node.nowMs;
    for (const time of range(20)) await client.ask(publish("lone", timed(time)));
    expect((node.nowMs - sinceMs) / 20).toBeLessThan(5);
  });

  it("of many connections share their writes", async () => {
    const clients = await Array.fromAsync(range(100), () => node.connect());
    await clients[0]?.ask(publish("many", timed(0)));
    for (const [i, client] of clients.entries()) {
      client.send(publish("many", timed(i)));
      await node.cluster.run(1);
    }
    await node.until(() => clients.every(({ received }) => received.length === 1));
    expect(node.counts.get("writes")).toBeLessThan(16);
  });

  it("all come for a sender that ignores the Receive Maximum, which is paused meanwhile", async () => {
    const client = await node.connect(V5);
    client.send(...range(6000).map((messageId) => publish("flood", timed(messageId), { messageId })));
    expect(client.isPaused).toBe(true);
    expect(ids(await client.take(6000))).toEqual(range(6000));
    expect([client.isPaused, node.counts.get("written")]).toEqual([false, 6000]);
  });

  it("come before the node stops", async () => {
    const client = await node.connect(V5);
    client.send(publish("stop/v", "1"));
    await node.run(node.listener.close(10_000));
    expect(client.received).toMatchObject([{ cmd: "puback" }, { cmd: "disconnect", reasonCode: 0x8b }]);
  });
});

describe("a cluster that cannot write", () => {
  it("acknowledges nothing, stops reading, and writes everything once when it can again", async () => {
    const [client, idle] = [await node.connect({ keepalive: 1 }), await node.connect()];
    await node.sql("SET SYSTEM TO READONLY");
    client.send(publish("later/v", "0"));
    await node.cluster.run(100);
    client.send(...range(500).map((i) => publish("later/v", `${i}`, { messageId: i + 1 })));
    await node.cluster.run(20_000);
    expect([client.received, client.isPaused, client.isEnded]).toEqual([[], true, false]);
    expect(await idle.ask({ cmd: "pingreq" })).toMatchObject({ cmd: "pingresp" });
    await node.sql("SET SYSTEM TO WRITABLE");
    expect(ids(await client.take(501))).toEqual(range(501));
    expect(await node.values("root.mqtt.later")).toEqual({ v: [0, ...range(500)] });
    expect(node.counts.get("READ_ONLY")).toBe(1);
  });

  it("ends the connection after 30 s, counts what QoS 0 lost, and takes QoS 2 again", async () => {
    const kept = { clientId: "again", clean: false };
    const [client, old] = [await node.connect(V5), await node.connect(kept)];
    await node.sql("SET SYSTEM TO READONLY");
    const sinceMs = node.nowMs;
    client.send(publish("never/v", "1"), publish("never/v", "2", { qos: 0 }));
    old.send(publish("never/w", "3", { qos: 2 }));
    expect(await client.take(1)).toMatchObject([
      { cmd: "disconnect", reasonCode: 0x89, properties: { reasonString: expect.stringMatching(/read-only/) } },
    ]);
    expect(Math.round((node.nowMs - sinceMs) / 1000)).toBe(30);
    await node.until(() => node.counts.get("messageDropped") === 1);
    expect([old.isEnded, old.received]).toEqual([true, []]);
    await node.sql("SET SYSTEM TO WRITABLE");
    await (await node.connect(kept)).ask(publish("never/w", "3", { qos: 2, dup: true }));
    expect(await node.values("root.mqtt.never")).toEqual({ w: [3] });
  });

  it("acknowledges nothing without a leader", async () => {
    const three = await TestNode.start(3);
    const client = await three.connect();
    await client.ask(publish("leader", timed(1)));
    for (const position of [1, 2]) three.cluster.node(position).kill();
    client.send(publish("leader", timed(2)));
    await three.cluster.run(10_000);
    expect([client.received, client.isEnded]).toEqual([[], false]);
    three.cluster.node(1).start();
    expect(await client.take(1)).toMatchObject([{ cmd: "puback" }]);
    expect(await three.values("root.mqtt.leader")).toEqual({ v: [1, 2] });
  });
});

it("passwords and privileges apply to open connections", async () => {
  const own = await TestNode.start();
  await own.sql("CREATE DATABASE root.mqtt");
  await own.sql("CREATE USER anna 'first password'");
  await own.sql("GRANT USER anna PRIVILEGES INSERT_TIMESERIES ON root.mqtt.hers");
  expect((await own.connect(login("anna", "wrong"))).connack).toMatchObject({ returnCode: 4 });
  expect((await own.connect({ ...V5, ...login("anna", "wrong") })).connack).toMatchObject({ reasonCode: 0x86 });
  const root = await own.connect({ clientId: "same" });
  const client = await own.connect({ ...V5, clientId: "same", ...login("anna", "first password") }, false);
  expect(root.isEnded).toBe(false);
  client.send(publish("his/v", "1"), publish("hers/v", "2", { messageId: 2 }));
  expect(await client.take(2)).toMatchObject([{ reasonCode: 0x87 }, { reasonCode: 0 }]);
  await own.sql("REVOKE USER anna PRIVILEGES INSERT_TIMESERIES ON root.mqtt.hers");
  expect(await client.ask(publish("hers/v", "3"))).toMatchObject({ cmd: "puback", reasonCode: 0x87 });
  await own.sql("GRANT USER anna PRIVILEGES INSERT_TIMESERIES ON root.mqtt.hers");
  const idle = await own.connect(login("anna", "first password"));
  await own.sql("ALTER USER anna SET PASSWORD 'second password'");
  expect(await client.ask(publish("hers/v", "4"))).toMatchObject({ cmd: "disconnect", reasonCode: 0x87 });
  await own.until(() => idle.isEnded);
  expect(await own.values("root.mqtt")).toEqual({ "hers.v": [2] });
});

import { amount, SEED, SeededRandom } from "@ringtide/testkit/testing";
import mqtt, { type IConnectPacket, type Packet } from "mqtt-packet";
import { expect, it } from "vitest";
import { publish, TestClient, TestNode } from "./support.ts";

/** Each round sends this many mutated packets, and as many mutated payloads. */
const PER_ROUND = 250;
const ROUNDS = amount(6, 500);

const PAYLOADS = [
  '{"device":"root.f.d","timestamp":1,"measurements":["a","`b`"],"values":[1.5,"true"]}',
  '[{"device":"root.f.d","timestamps":[1,"2"],"measurements":["a"],"values":[[9007199254740993],[null]]}]',
  '{"Time":"2024-01-31T10:00:00.5+01:00","E":{"P":[1,2],"T":-1e3},"s":"\\u00e9🙂"}',
  '[{"time":1700000000.25,"v":21},{"timestamp":"1700000000000000001","v":false}]',
  'm,k=v\\ w a=1,b="x",c=2i,d=t 1700000000\n#\nm a=2',
  "-21.5e1",
].map((text) => Buffer.from(text));
const PIECES = ['"', "\\", "{", "[", "]", "}", ",", "\n", " ", "=", ".", "`", "-", "e999", "\\ud800", "9".repeat(19)];

function mutated(bytes: Buffer, random: SeededRandom): Buffer {
  const at = random.below(bytes.length);
  const middles = [Buffer.from(random.bytes(1)), Buffer.from(random.pick(PIECES)), Buffer.alloc(0), bytes.subarray(at)];
  const once = Buffer.concat([bytes.subarray(0, at), random.pick(middles), bytes.subarray(at + random.below(3))]);
  return once.length > 0 && random.chance(0.3) ? mutated(once, random) : once;
}

/** The packets of a whole connection. */
function conversation(protocolVersion: 4 | 5, login: Partial<IConnectPacket>): Buffer[] {
  const userProperties = { a: ["b", "c"] };
  const will = { topic: "w", payload: "0" };
  const packets: Packet[] = [
    {
      cmd: "connect",
      clientId: "",
      protocolVersion,
      will,
      properties: { receiveMaximum: 9, userProperties },
      ...login,
    },
    publish("f/a", "1", { properties: { topicAlias: 1, contentType: "t", userProperties } }),
    publish("f/b", '{"v":1}', { qos: 2 }),
    { cmd: "pubrel", messageId: 1 },
    { cmd: "subscribe", messageId: 2, subscriptions: [{ topic: "#", qos: 1 }] },
    { cmd: "unsubscribe", messageId: 3, unsubscriptions: ["#"] },
    { cmd: "pingreq" },
    { cmd: "disconnect", properties: { sessionExpiryInterval: 0 } },
  ];
  return packets.map((packet) => mqtt.generate(packet, { protocolVersion }));
}

it(`mutated packets and payloads cause no internal error, and leave nothing behind (seed ${SEED})`, async () => {
  const random = new SeededRandom(SEED);
  const node = await TestNode.start();
  const guest = { username: "guest", password: Buffer.from("a long password") };
  await node.sql("CREATE USER guest 'a long password'");
  const conversations = { 4: conversation(4, guest), 5: conversation(5, guest) };
  // Mutated names create series, which is slow, so most rounds run without the privilege to write.
  const senders = [await node.connect(guest), await node.connect({ protocolVersion: 5 })] as const;
  for (let round = 0; round < ROUNDS; round++) {
    const sender = senders[round % 20 < 2 ? 1 : 0];
    for (let messageId = 1; messageId <= PER_ROUND; messageId++) {
      sender.send(publish("f/p", mutated(random.pick(PAYLOADS), random), { messageId, retain: random.chance(0.1) }));
      const version = random.pick([4, 5] as const);
      const packets = conversations[version];
      const at = random.below(packets.length);
      const client = new TestClient(node, version);
      client.send(...packets.with(at, mutated(packets[at] as Buffer, random)));
      client.connection.hungUp();
    }
    expect((await sender.take(PER_ROUND)).filter(({ cmd }) => cmd === "puback")).toHaveLength(PER_ROUND);
    await node.cluster.run(20);
    node.logged.length = 0;
  }
  expect(node.counts.get("INTERNAL")).toBeUndefined();
  expect([...node.counts.keys()]).toEqual(expect.arrayContaining(["written", "FRAME_MALFORMED", "REQUEST_INVALID"]));
  const sinceMs = node.nowMs;
  await node.run(node.listener.close(60_000));
  expect(node.nowMs - sinceMs).toBeLessThan(60_000);
});

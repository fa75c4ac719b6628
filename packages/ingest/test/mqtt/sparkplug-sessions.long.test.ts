/** Births, deaths and aliases, while messages are repeated, reordered, lost, or sent to other nodes. */
import { amount, SeededRandom, type SentMetric, seeds } from "@ringtide/testkit/testing";
import type { IPublishPacket } from "mqtt-packet";
import { beforeAll, expect, it } from "vitest";
import { Plant } from "./plant.ts";
import { bdSeq, Edge } from "./sparkplug.ts";
import type { TestClient, TestNode } from "./support.ts";

let plant: Plant;
let node: TestNode;
beforeAll(async () => {
  plant = await Plant.start(3);
  node = plant.node;
});

/** Defines metrics without a point. Their aliases are their positions. */
function defining(...names: string[]): SentMetric[] {
  return names.map((name, alias) => ({ name, alias, type: "Double", isTransient: true }));
}

async function bornEdge(id: string): Promise<Edge> {
  const edge = await Edge.connect(node, id);
  await edge.send("NBIRTH", [bdSeq(1)]);
  await edge.send("DBIRTH/d", defining("a", "b"));
  plant.said();
  return edge;
}

const first = (double: number): SentMetric[] => [{ alias: 0, double }];
const valuesOf = (edge: Edge) => node.values(`${edge.path}.device:d`);

it("a rebirth on another node reassigns the aliases of a node that has cached them", async () => {
  const edge = await bornEdge("moved");
  const firstNode = edge.client;
  await edge.send("DDATA/d", first(1));
  await edge.moveToNewNode();
  await edge.send("DDATA/d", first(2));
  await edge.send("NBIRTH", [bdSeq(1)]);
  await edge.send("DBIRTH/d", defining("b", "a"));
  await edge.send("DDATA/d", first(3));
  await edge.send("DDATA/d", first(4));
  await edge.deliver(edge.packet("DDATA/d", first(5)), firstNode);
  expect(await valuesOf(edge)).toEqual({ a: [1, 2], b: [3, 4, 5], _available: [true, true] });
});

it("data waits for a birth that another node is still storing", async () => {
  const edge = await Edge.connect(node, "overtaken");
  const slow = edge.client;
  await edge.moveToNewNode();
  const births = [edge.packet("NBIRTH", [bdSeq(0)]), edge.packet("DBIRTH/d", defining("a"))];
  edge.client.send(edge.packet("DDATA/d", first(1)));
  await node.cluster.run(200);
  slow.send(...births);
  await edge.client.take(1);
  expect(await valuesOf(edge)).toEqual({ a: [1], _available: [true] });
});

it.each([
  ["same", 0, false],
  ["other", 0, true],
  ["reset", -3_600_000, true],
])("the rebirth of an edge node ends its devices' aliases (%s: %i ms, moved: %s)", async (id, skewMs, moves) => {
  const edge = await bornEdge(`reborn_${id}`);
  await edge.send("DDATA/d", first(1));
  edge.skewMs = skewMs;
  await edge.send("NBIRTH", [bdSeq(1)]);
  const lost = edge.packet("DBIRTH/d", defining("b", "a"));
  if (moves) await edge.moveToNewNode();
  const orphan = edge.packet("DDATA/d", first(2));
  await edge.deliver(orphan);
  expect(plant.said()).toMatchObject({ aliasUnknown: 1 });
  await edge.send("DBIRTH/d", defining("c"));
  await edge.send("DDATA/d", first(3));
  for (const packet of [lost, orphan]) await edge.deliver({ ...packet, dup: true });
  const { _available, ...stored } = await valuesOf(edge);
  expect(stored).toEqual({ a: [1], c: [3] });
  expect(_available).not.toContain(false);
});

it("a backlog's rebirth ends the aliases at its own time, although the death arrived later", async () => {
  const edge = await bornEdge("held");
  const death = edge.packet("NDEATH", [bdSeq(1)]);
  const birth = edge.packet("NBIRTH", [bdSeq(2)]);
  edge.seq++;
  const data = edge.packet("DDATA/d", first(1));
  await node.cluster.run(60_000);
  for (const packet of [death, birth, data]) await edge.deliver(packet);
  expect(await valuesOf(edge)).not.toHaveProperty("a");
});

it("a device may repeat its birth unchanged after the rebirth of its edge node", async () => {
  const edge = await Edge.connect(node, "unchanged");
  const bornMs = edge.nowMs;
  for (const double of [1, 2]) {
    await edge.send("NBIRTH", [bdSeq(1)]);
    await edge.send("DBIRTH/d", defining("a"), bornMs);
    await edge.moveToNewNode();
    await edge.send("DDATA/d", first(double));
  }
  expect((await valuesOf(edge))["a"]).toEqual([1, 2]);
});

it.each(["DDATA/d", "DBIRTH/e"])("a connection that begins with %s waits for a slow node's rebirth", async (kind) => {
  const edge = await bornEdge(`slow${kind.at(-1)}`);
  const slow = edge.client;
  await edge.moveToNewNode();
  const births = [edge.packet("NBIRTH", [bdSeq(1)]), edge.packet("DBIRTH/d", defining("b", "a"))];
  edge.client.send(edge.packet(kind), edge.packet("DDATA/d", first(1)));
  await node.cluster.run(3000);
  slow.send(...births);
  await edge.client.take(2);
  expect(await valuesOf(edge)).toEqual({ b: [1], _available: [true, true] });
});

/** Moves an edge node away from a listener that holds its next messages for this long. Returns its previous client. */
async function leaveSlowNode(id: string, delayMs: number): Promise<{ edge: Edge; slow: TestClient }> {
  const { host } = node;
  node.host = { ...host, config: { ...host.config, commitDelayMs: delayMs } };
  node.restartListener();
  node.host = host;
  const edge = await Edge.connect(node, id);
  const slow = edge.client;
  slow.send(edge.packet("NBIRTH", [bdSeq(1)]), edge.packet("DBIRTH/d", defining("a", "b")));
  await slow.take(2);
  await node.cluster.run(10);
  await edge.moveToNewNode();
  return { edge, slow };
}

it.each([
  ["NBIRTH", 8000],
  ["DBIRTH", 8000],
  ["NBIRTH", 25_000],
])("data waits for a rebirth with %s that another node holds for %i ms", async (kind, delayMs) => {
  const { edge, slow } = await leaveSlowNode(`held${kind}${delayMs}`, delayMs);
  if (kind === "NBIRTH") slow.send(edge.packet("NBIRTH", [bdSeq(1)]));
  slow.send(edge.packet("DBIRTH/d", defining("b", "a")));
  await node.cluster.run(100);
  await edge.send("DDATA/d", first(1));
  expect(await valuesOf(edge)).toEqual({ b: [1], _available: [true, true] });
});

it("data is not acknowledged if it stalls behind another node's rebirth, and can be sent again", async () => {
  const { edge, slow } = await leaveSlowNode("outwaited", 40_000);
  slow.send(edge.packet("DBIRTH/d", defining("b", "a")));
  await node.cluster.run(100);
  const data = edge.packet("DDATA/d", first(1));
  edge.client.send(data);
  await node.until(() => edge.client.isEnded || edge.client.received.length > 0);
  expect(edge.client.received.map(({ cmd }) => cmd)).not.toContain("puback");
  await edge.moveToNewNode();
  await edge.deliver({ ...data, dup: true });
  expect(await valuesOf(edge)).toEqual({ b: [1], _available: [true, true] });
});

it("two nodes that take over edge nodes at the same time do not wait for each other", async () => {
  const edges = [await bornEdge("swapped1"), await bornEdge("swapped2")];
  for (const edge of edges) await edge.moveToNewNode();
  const sinceMs = node.nowMs;
  for (const edge of edges) {
    edge.client.send(edge.packet("DDATA/d", first(1)));
    await node.cluster.run(100);
  }
  for (const edge of edges) await edge.client.take(1);
  expect(node.nowMs - sinceMs).toBeLessThan(7000);
  for (const edge of edges) expect((await valuesOf(edge))["a"]).toEqual([1]);
});

it("a rebirth that another node stores after many retries still takes effect", async () => {
  const edge = await bornEdge("stalled");
  const slow = edge.client;
  await edge.moveToNewNode();
  const births = [edge.packet("NBIRTH", [bdSeq(1)]), edge.packet("DBIRTH/d", defining("b", "a"))];
  for (let i = 0; i < 2; i++) {
    await edge.send("DDATA/d");
    await node.cluster.run(6000);
  }
  for (const birth of births) await edge.deliver(birth, slow);
  await edge.send("DDATA/d", first(1));
  expect(await valuesOf(edge)).toEqual({ b: [1], _available: [true, true] });
});

it("counts unknown aliases with their device, and uses a birth that another node stores later", async () => {
  const edge = await Edge.connect(node, "unborn");
  const slow = edge.client;
  await edge.moveToNewNode();
  const birth = edge.packet("DBIRTH/d", defining("a"));
  await edge.send("DDATA/d", [...first(1), { name: "named", double: 7 }, { name: "untyped", int: 233 }]);
  expect(plant.byTopic.get("spBv1.0/Plant/DDATA/unborn/d")).toEqual({ aliasUnknown: 2 });
  expect(node.examples.get("aliasUnknown")).toBe(
    `${edge.path}.device:d: the alias 0 is unknown, because no birth has been received`,
  );
  await edge.deliver(birth, slow);
  await node.cluster.run(5000);
  await edge.send("DDATA/d", first(2));
  expect(await valuesOf(edge)).toMatchObject({ a: [2], named: [7] });
});

it("counts the messages of a gap, but neither the wrap at 255 nor a repeat", async () => {
  const edge = await bornEdge("gap");
  const packets = Array.from({ length: 300 }, (_, i) => edge.packet("DDATA/d", first(i), edge.nowMs + i));
  const sent = [...packets.slice(0, 280), ...packets.slice(270, 280), ...packets.slice(283)];
  edge.client.send(...sent);
  await edge.client.take(sent.length);
  expect(plant.said()).toEqual({ sequenceGap: 3 });
  expect(node.examples.get("sequenceGap")).toContain(`${edge.path}.device:d`);
  expect((await valuesOf(edge))["a"]).toHaveLength(297);
});

it("a rebirth may change a type", async () => {
  const edge = await Edge.connect(node, "retyped");
  const types: SentMetric[] = [
    { type: "Int8", int: 255 },
    { type: "UInt16", int: 255 },
    { type: "Float", float: 0.1 },
  ];
  for (const metric of types) expect(await edge.send("NBIRTH", [{ name: "x", ...metric }])).toBeUndefined();
  expect(await edge.send("NBIRTH", [{ name: "x", type: "String", text: "high" }])).toContain("x is DOUBLE");
  expect((await node.values(edge.path))["x"]).toEqual([-1, 255, 0.1]);
});

it("the death of an edge node includes its devices on any node, unless it is stale or repeated", async () => {
  const edge = await bornEdge("dying");
  await edge.send("DBIRTH/gone");
  const goneMs = edge.nowMs;
  await edge.send("DDEATH/gone");
  await edge.moveToNewNode();
  await edge.send("NDEATH", [bdSeq(0)]);
  expect(plant.said()).toEqual({ deathSkipped: 1 });
  await node.cluster.run(60_000);
  const diedMs = edge.nowMs;
  for (let i = 0; i < 2; i++) await edge.send("NDEATH", [bdSeq(1)], diedMs - 50_000);
  const born = [expect.any(Number), true];
  const died = [expect.closeTo(diedMs, -2), false];
  expect(await node.points(edge.path)).toEqual({
    _available: [born, died],
    "device:d._available": [born, died],
    "device:gone._available": [born, [goneMs, false]],
  });
});

it("a birth of a new connection ends the devices that are not born again", async () => {
  const edge = await bornEdge("shrunk");
  await edge.send("NBIRTH", [bdSeq(2)]);
  await edge.send("NDEATH", [bdSeq(1)]);
  expect(await node.values(edge.path)).toEqual({ _available: [true, true], "device:d._available": [true, false] });
});

it.each([0, -3_600_000, 3_600_000])("availability ends as it is, with a clock that is %i ms ahead", async (skewMs) => {
  const edge = await Edge.connect(node, `skew${Math.sign(skewMs) + 1}`);
  edge.skewMs = skewMs;
  const states = async () => (await node.values(edge.path))["_available"]?.filter((one, i, all) => one !== all[i - 1]);
  await edge.send("NBIRTH", [bdSeq(1)]);
  await edge.send("NDEATH", [bdSeq(1)]);
  expect(await states()).toEqual([true, false]);
  await edge.moveToNewNode();
  await edge.send("NBIRTH", [bdSeq(2)]);
  expect(await states()).toEqual([true, false, true]);
  await edge.send("NDEATH", [bdSeq(2)]);
  expect(await states()).toEqual([true, false, true, false]);
});

it("aliases end with a death, unless the sequence shows that the death was false", async () => {
  const edge = await bornEdge("undead");
  await edge.send("NDEATH", [bdSeq(1)]);
  await edge.send("DDATA/d", first(1));
  await edge.send("NDEATH", [bdSeq(1)]);
  // The births are lost.
  edge.seq = 2;
  await node.cluster.run(1000);
  await edge.send("DDATA/d", first(2), edge.nowMs + 1);
  edge.seq = 9;
  await edge.send("DDATA/d", first(3));
  expect(plant.said()).toMatchObject({ aliasUnknown: 2 });
  expect(await valuesOf(edge)).toEqual({ a: [1], _available: [true, false, true, false, true] });
});

it("a rejected birth ends the aliases only if it was part of the sequence", async () => {
  const edge = await bornEdge("oversized");
  const oversized = () => ({ ...edge.packet("DBIRTH/d"), payload: Buffer.alloc(2 ** 20, 1) });
  await edge.deliver(oversized());
  edge.seq--;
  await edge.send("DDATA/d", first(1));
  await edge.deliver(oversized());
  await edge.send("DDATA/d", first(2));
  expect(plant.said()).toEqual({ TABLET_TOO_LARGE: 2, sequenceGap: 1, aliasUnknown: 1 });
  expect(await valuesOf(edge)).toEqual({ a: [1], _available: [true] });
});

it("a bridge's replay of retained births neither revives an edge node nor renames its backlog", async () => {
  const edge = await bornEdge("retained");
  const backlog = edge.packet("DDATA/d", first(1));
  await node.cluster.run(1000);
  const births = [edge.packet("NBIRTH", [bdSeq(2)]), edge.packet("DBIRTH/d", defining("b", "a"))];
  const replay = async () => {
    node.restartListener();
    const will = { topic: "$SYS/broker/connection/b/state", payload: Buffer.from("0") };
    edge.client = await node.connect({ protocolVersion: 5, will });
    for (const birth of births.toReversed()) await edge.deliver({ ...birth, retain: true });
  };
  await replay();
  await edge.deliver(backlog);
  await edge.send("DDATA/d", first(2));
  await edge.send("NDEATH", [bdSeq(2)]);
  await replay();
  expect(await valuesOf(edge)).toEqual({ a: [1], b: [2], _available: [true, true, false] });
});

it("a birth that takes several series survives, also when it shrinks", async () => {
  const edge = await Edge.connect(node, "wide");
  const names = Array.from({ length: 3000 }, (_, i) => `🌡🌡🌡 Folder/Metric ${i}`);
  for (const [double, list] of [names, ["a"], ["b"]].entries()) {
    await edge.send("DBIRTH/d", defining(...list));
    await edge.moveToNewNode();
    await edge.send("DDATA/d", [{ alias: list.length - 1, double }]);
  }
  expect(await valuesOf(edge)).toMatchObject({ [`"${names.at(-1)}"`]: [0], a: [1], b: [2] });
});

it("a user changes only the edge nodes that it may write, and needs no other privilege", async () => {
  const edge = await bornEdge("theirs");
  await node.sql("CREATE USER gateway 'a long password'");
  await node.sql("GRANT USER gateway PRIVILEGES INSERT_TIMESERIES ON root.mqtt.Plant.edge_node:own");
  const logIn = () =>
    node.connect({ protocolVersion: 5, username: "gateway", password: Buffer.from("a long password") });
  const own = await Edge.connect(node, "own");
  own.client = await logIn();
  const refusal = await edge.deliver(edge.packet("DBIRTH/d", defining("stolen")), own.client);
  expect(refusal).toContain(`needs the privilege INSERT_TIMESERIES on ${edge.path}`);
  await own.send("DBIRTH/d", defining("a"));
  await edge.moveToNewNode();
  own.client = await logIn();
  for (const one of [edge, own]) {
    await one.send("DDATA/d", first(1));
    expect(await valuesOf(one)).toEqual({ a: [1], _available: [true] });
  }
});

it("aliases outlast a TTL, and an edited record is reported", async () => {
  const { node: single } = await Plant.start();
  const edge = await Edge.connect(single, "old");
  await edge.send("NBIRTH", defining("a"));
  await single.sql("SET TTL TO root.mqtt 10s");
  await single.cluster.run(120_000);
  await edge.moveToNewNode();
  await edge.send("NDATA", first(1));
  expect((await single.values(edge.path))["a"]).toEqual([1]);
  await single.sql(`ALTER TIMESERIES root.mqtt.sparkplug_births.Plant.old.NBIRTH SET json='[]'`);
  await edge.moveToNewNode();
  await edge.send("NDATA", first(2));
  expect(Object.fromEntries(single.counts)).toMatchObject({ PROPERTY_INVALID: 1, aliasUnknown: 1 });
});

it.each(seeds(amount(3, 30)))(
  "every value is stored once under its name, whatever is sent again (seed %i)",
  async (seed) => {
    const random = new SeededRandom(seed);
    const below = (end: number): number => (random.bytes(1)[0] as number) % end;
    const edge = await Edge.connect(node, `random${seed}`);
    const expected: Record<string, number[]> = { a: [], b: [], c: [] };
    let names = ["a", "b", "c"];
    let ms = edge.nowMs - 60_000;
    for (let round = 0; round < 12; round++) {
      const packets: IPublishPacket[] = [];
      for (let i = 0; i < 10; i++) {
        if ((round === 0 && i === 0) || below(6) === 0) {
          names = [...names.slice(1), names[0] as string];
          packets.push(edge.packet("NBIRTH", [bdSeq(0)], ++ms), edge.packet("DBIRTH/d", defining(...names), ++ms));
        }
        const alias = below(3);
        expected[names[alias] as string]?.push(++ms);
        packets.push(edge.packet("DDATA/d", [{ alias, double: ms }], ms));
      }
      // The node commits some messages, and fails before its acknowledgements arrive.
      const committed = below(packets.length + 1);
      edge.client.send(...packets.slice(0, committed));
      await edge.client.take(committed);
      await edge.moveToNewNode();
      const again = packets.slice(below(committed + 1));
      edge.client.send(...again.map((packet) => ({ ...packet, dup: true })));
      await edge.client.take(again.length);
    }
    const { _available, ...stored } = await valuesOf(edge);
    expect(stored).toEqual(expected);
    expect(_available).not.toContain(false);
  },
);

it("the first birth of an edge node does not read the births of the others", async () => {
  const { node: own } = await Plant.start(3, { default_replica_num: "1" });
  // In virtual time, only the network makes a read take longer.
  const msToRead = async (): Promise<number> => {
    const startMs = own.nowMs;
    for (let i = 0; i < 10; i++)
      await own.run(own.host.serving().sessions.attributesIn("root.mqtt.sparkplug_births.Plant.new"));
    return own.nowMs - startMs;
  };
  await (await Edge.connect(own, "first")).send("NBIRTH");
  const aloneMs = await msToRead();
  const metrics = defining(...Array.from({ length: 200 }, (_, i) => String(i).padEnd(1000, "x")));
  for (let i = 0; i < 8; i++) await (await Edge.connect(own, `other${i}`)).send("NBIRTH", metrics);
  expect(await msToRead()).toBeLessThan(1.5 * aloneMs);
});

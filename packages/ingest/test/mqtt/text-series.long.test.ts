import { beforeAll, beforeEach, describe, expect, it } from "vitest";
import { Plant, T } from "./plant.ts";
import { publish } from "./support.ts";

// With one replica on three nodes, the receiving node has the schema of only some topics.
describe.each([1, 3])("a TEXT series with %i replicas", (replicas) => {
  let plant: Plant;
  let topic: string;
  let tests = 0;
  beforeAll(async () => {
    plant = await Plant.start(3, { default_replica_num: `${replicas}` });
  });
  beforeEach(() => {
    plant.said();
    topic = `t${++tests}`;
  });

  it.each([
    ["JSON", "", (a: string) => ({ a, n: a === "A7" ? 1 : a })],
    ["JSON of one second", "", (a: string) => ({ time: T, a, n: a === "A7" ? 1 : a })],
    ["CSV", "columns=a,n", (a: string) => `${a},${a === "A7" ? 1 : a}`],
    ["pairs", "format=pairs", (a: string) => `a=${a}&n=${a === "A7" ? 1 : a}`],
    [
      "IoTDB's JSON",
      "",
      (a: string) => ({ device: `root.mqtt.${topic}`, measurements: ["a", "n"], values: [a, a === "A7" ? 1 : a] }),
    ],
  ])("stores the empty text of %s, which other series skip", async (_, settings, payloadOf) => {
    if (settings !== "") await plant.addRule(`${topic} ${settings}`);
    for (const text of ["", "A7", "", "NaN"]) expect(await plant.send(topic, payloadOf(text))).toBeUndefined();
    expect(await plant.values(topic)).toEqual({ a: ["A7", "", "NaN"], n: [1] });
    expect(plant.said()).toMatchObject({ valueSkipped: 4 });
  });

  it("is available while it is empty", async () => {
    await plant.addRule(`${topic} availability`);
    await plant.send(topic, { a: "A7", n: 1 });
    for (const text of ["", "unavailable"]) await plant.send(topic, { a: text, n: text });
    expect(await plant.values(topic)).toEqual({
      a: ["A7", ""],
      a_available: [true, true, false],
      n: [1],
      n_available: [true, false, false],
    });
  });

  const TEXTS = ["restart code=3", "boot reason=power", "a=1 b=2", "", "none", "unknown", "{oops", '"x" said y'];

  it.each(TEXTS)("that was declared gets the payload %j", async (text) => {
    await plant.node.sql(`CREATE TIMESERIES root.mqtt.${topic}.log WITH DATATYPE=TEXT`);
    expect(await plant.send(`${topic}/log`, text)).toBeUndefined();
    expect(await plant.values(topic)).toEqual({ log: [text] });
    expect(await plant.values("restart")).toEqual({});
    expect(await plant.preview(`${topic}/log`, text)).toMatchObject({ points: [{ value: text }], refused: [] });
  });

  it("of a template gets the first payload", async () => {
    await plant.send(`${topic}/other`, "1");
    await plant.node.sql("CREATE SCHEMA TEMPLATE logs (log TEXT)");
    await plant.node.sql(`SET SCHEMA TEMPLATE logs TO root.mqtt.${topic}.d`);
    await plant.send(`${topic}/d/log`, "restart code=3");
    expect(await plant.values(`${topic}.d`)).toEqual({ log: ["restart code=3"] });
  });

  it("gets all payloads in order if the same write creates it", async () => {
    const client = await plant.node.connect();
    const texts = ["started", ...TEXTS, "1.10"];
    client.send(...texts.map((text, i) => publish(`${topic}/log`, text, { messageId: i + 1 })));
    await client.take(texts.length);
    expect(await plant.values(topic)).toEqual({ log: texts });
  });

  it("that has the values of one key gets no whole payloads", async () => {
    await plant.addRule(`${topic}/m value=a`);
    for (const payload of [{ a: "x" }, "a=y b=2"]) await plant.send(`${topic}/m`, payload);
    expect(await plant.values(topic)).toEqual({ m: ["x", "y"], "m.b": [2] });
  });

  it("that a stray text has created does not end the series of the topic's lines", async () => {
    const later = ["hello", `${topic} v=2`, `${topic},host=a v=3`];
    for (const text of [`${topic} v=1`, ...later]) await plant.send(`${topic}/in`, text);
    expect(await plant.values(topic)).toEqual({ v: [1, 2], "host:a.v": [3], in: later });
    expect(plant.said()).toMatchObject({ numberAsText: 2 });
  });
});

import { sleep } from "@ringtide/common";
import { beforeAll, beforeEach, describe, expect, it } from "vitest";
import { Plant, T } from "./plant.ts";

let plant: Plant;
let topic: string;
let tests = 0;
beforeAll(async () => {
  plant = await Plant.start();
});
beforeEach(() => {
  plant.said();
  topic = `topic${++tests}`;
});

describe("a numeric time before 2000", () => {
  const ms = Date.UTC(1994, 5, 1, 10, 20, 31);

  it.each([`${ms / 1000}`, `${ms}`, `${ms}000`, `${ms}000000`])("is kept as %s", async (time) => {
    await plant.send(topic, `{"time":${time},"a":1}`);
    await plant.send(topic, `${topic} b=2 ${time}`);
    expect(await plant.points(topic)).toEqual({ a: [[ms, 1]], b: [[ms, 2]] });
  });

  it.each([ms + 123, Date.UTC(1975, 3, 1)])("is kept as %i, as in 0.4.0", async (time) => {
    await plant.send(topic, { time, a: 1 });
    expect(await plant.points(topic)).toEqual({ a: [[time, 1]] });
  });

  it.each([604_800_000, 604_800_123_456])("is replaced if an uptime has grown to %i", async (uptime) => {
    for (const time of [12_345, uptime]) {
      await plant.send(topic, { time, a: 1 });
      await plant.send(`${topic}/lines`, `${topic} b=2 ${time}`);
    }
    expect(plant.said()).toMatchObject({ timeReplaced: 4 });
  });

  it.each([
    ["a date without separators", 251231100000],
    ["a clock that was reset", Date.UTC(2000, 0, 1, 0, 5)],
    ["a clock that counts from 2000", T - Date.UTC(2000, 0)],
  ])("is replaced if it looks like %s", async (_, time) => {
    await plant.send(topic, { time, a: 1 });
    await plant.send(topic, `${topic} b=2 ${time}`);
    expect(plant.said()).toMatchObject({ timeReplaced: 2 });
  });
});

describe("a sender that returns to a whole second", () => {
  const times = [T, T + 900_000, T + 1_800_000];

  it("corrects its values", async () => {
    const forecast = (v: number) => times.map((time) => ({ time, v }));
    for (const v of [1, 2, 3]) await plant.send(topic, forecast(v));
    await plant.send(topic, { time: new Date(T).toISOString(), v: 4 });
    expect(await plant.points(topic)).toEqual({ v: times.map((time) => [time, time === T ? 4 : 3]) });
    expect(plant.said()).toEqual({ valueOverwritten: 7 });
  });

  it.each([
    ["corrects its latest value after a pause", false, [2]],
    ["loses no reading that it sends again after a pause", true, [1, 2]],
  ])("%s", async (_, dup, v) => {
    await plant.send(topic, { time: T, v: 1 });
    await plant.node.run(sleep(plant.node.host.clock, 6000));
    await plant.send(topic, { time: T, v: 2 }, { dup });
    expect(await plant.values(topic)).toEqual({ v });
  });

  it.each([
    ["local times", ["02:00", "02:30", "02:00", "02:30"].map((time) => ({ time: `2025-10-26T${time}:00` }))],
    ["another sensor", ["a", "b"].flatMap((id) => times.map((time) => ({ time, id })))],
    ["slightly reordered messages", [T, T + 1000, T].map((time) => ({ time }))],
    ["a backlog after a current message", [T, T - 900_000, T - 900_000].map((time) => ({ time }))],
  ])("loses nothing with %s", async (_, rows) => {
    for (const [v, row] of rows.entries()) await plant.send(topic, { ...row, v });
    expect((await plant.values(topic))["v"]).toHaveLength(rows.length);
  });
});

describe("a topic whose messages have different ids and times", () => {
  async function sendIds(ids: readonly number[]): Promise<void> {
    for (const [v, id] of ids.entries()) await plant.send(topic, { time: T + 1000 * v, model: "Tower", id, v });
  }

  it("is reported until a rule separates the sensors", async () => {
    await sendIds([731, 12, 731]);
    expect(plant.said()).toEqual({ topicShared: 1 });
    await plant.addRule(`${topic} tags=model,id`);
    await sendIds([731, 12, 731]);
    expect(plant.said()).toEqual({});
  });

  it("is not reported if the ids number the messages", async () => {
    await sendIds([1, 2, 2, 3, 4]);
    expect(plant.said()).toEqual({});
  });
});

it("a line with 10,000 characters of tags is line protocol", async () => {
  const label = "x".repeat(10_000);
  await plant.send(topic, `${topic},label=${label} v=1`);
  expect(Object.values(await plant.values(topic))).toEqual([[1]]);
});

it.each(["21 hum=40", "21.5C hum=40", "T:21.5 hum=40"])("%s is not read as a line silently", async (payload) => {
  await plant.send(topic, payload);
  expect(plant.said()).toEqual({ formatGuessed: 1 });
});

it("the paths of one message are limited by their size", async () => {
  const members = Object.fromEntries(Array.from({ length: 2000 }, (_, i) => [`k${i}`, {}]));
  expect(await plant.send(topic, { ["x".repeat(15_000)]: members })).toMatch(/paths.*send several messages/);
});

it.each([
  ['{"A":17.1,}', {}],
  ['{"A":17.1,"B":[,1,,2, ]}', { "B.1": [1], "B.3": [2] }],
  ['{"A":17.1,"B":- nan}', {}],
  ['{"A":17.1,"B":no data}', {}],
  ['{"A":17.1,"B":"C:\\data\\new"}', { B: ["C:\\data\\new"] }],
  ['{"A":17.1,"B":"\xb0C"}', {}],
])("the flaw in %s loses no other value", async (text, others) => {
  expect(await plant.send(topic, "", { payload: Buffer.from(text, "latin1") })).toBeUndefined();
  expect(await plant.values(topic)).toEqual({ A: [17.1], ...others });
  expect(plant.said()).not.toEqual({});
});

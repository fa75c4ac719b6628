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

  it.each([`${ms}`, `${ms}000`, `${ms}000000`])("is kept as %s", async (time) => {
    await plant.send(topic, `{"time":${time},"a":1}`);
    await plant.send(topic, `${topic} b=2 ${time}`);
    expect(await plant.points(topic)).toEqual({ a: [[ms, 1]], b: [[ms, 2]] });
  });

  it.each([
    ["an uptime in milliseconds", 604_800_000],
    ["an uptime in microseconds", 604_800_123_456],
    ["a date without separators", 251231100000],
    ["a clock that was reset", Date.UTC(2000, 0, 1, 0, 5)],
    ["a clock that counts from 2000", T - Date.UTC(2000, 0)],
  ])("is replaced if it looks like %s", async (_, time) => {
    await plant.send(topic, { time, a: 1 });
    await plant.send(topic, `${topic} b=2 ${time}`);
    expect(plant.said()).toMatchObject({ timeReplaced: 2 });
  });
});

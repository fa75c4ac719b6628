import { readFileSync } from "node:fs";
import type { MqttRulesReport } from "@ringtide/client";
import { beforeAll, describe, expect, it } from "vitest";
import { Plant, T } from "./plant.ts";

let plant: Plant;
beforeAll(async () => {
  plant = await Plant.start(3);
});

it("a rule applies to an open connection on another node, until it is replaced or deleted", async () => {
  const send = (v: number) => plant.send("live/m", { id: "a", v });
  await send(1);
  await plant.addRule("live/# tags=id");
  await send(2);
  await plant.addRule("live/# ignore");
  await send(3);
  await plant.operate({ do: "deleteMqttRule", topics: "live/#" }, 1);
  await send(4);
  expect(await plant.values("live.m")).toEqual({ id: ["a", "a"], v: [1, 4], "id:a.v": [2] });
  expect(plant.byTopic.get("live/m")).toEqual({ skippedByRule: 1 });
});

it("availability records the gaps of numbers, booleans and texts, without changing their series", async () => {
  expect(await plant.preview("ha/w", "unavailable")).toMatchObject({ suggestedRule: { settings: ["availability"] } });
  await plant.addRule("ha/# availability");
  for (const [name, value] of Object.entries({ w: "5", open: "true", mode: "heat" }))
    for (const payload of ["unavailable", value, "", '"unknown"', "nan"])
      expect(await plant.send(`ha/${name}`, payload)).toBeUndefined();
  await plant.send("ha", { own: 1, own_available: false });
  const flags = [false, true, false, false];
  expect(await plant.values("ha")).toEqual({
    w: [5],
    w_available: flags,
    open: [true],
    open_available: flags,
    mode: ["heat", ""],
    mode_available: [false, true, true, false, false],
    own: [1],
    own_available: [false],
  });
  for (const [second, w] of [10, "unavailable", null, 20].entries())
    await plant.send("ha/plug", { time: T + 1000 * second, w });
  await plant.node.sql(
    `SELECT integral(locf(w)) INTO root.mqtt.energy(ws) FROM root.mqtt.ha.plug WHERE locf(w_available) AND time < ${T + 4000}`,
  );
  expect(await plant.values("energy")).toEqual({ ws: [30] });
});

it("the most specific rule applies", async () => {
  const winners = {
    "p/a/b": "p/a/b",
    "p/a/c": "p/a/+",
    "p/x/b": "p/+/b",
    "p/a/b/c": "p/#",
    p: "p/#",
    "q/a/b": "+/a/b",
  };
  for (const filter of Object.values(winners).reverse()) await plant.addRule(`${filter} numbers`);
  for (const [topic, filter] of Object.entries(winners))
    expect((await plant.preview(topic, "1")).rule?.topics).toBe(filter);
  expect(await plant.preview("q/a", "1")).not.toHaveProperty("rule");
  await expect(plant.operate({ do: "deleteMqttRule", topics: "p/" })).rejects.toThrow("did you mean 'p/#'?");
});

it("a preview uses the types of existing series, and writes nothing", async () => {
  await plant.send("seen", { time: T, a: 1, b: 1 });
  const payload = JSON.stringify({ ts: T + 1, a: "2", b: "x", c: true });
  expect(await plant.operate({ do: "testMqtt", topic: "seen", payload, settings: ["time=ts"] })).toMatchObject({
    points: [
      { path: "root.mqtt.seen.a", time: "2025-12-31T23:59:00.001Z", type: "DOUBLE", value: "2", isNewSeries: false },
      { path: "root.mqtt.seen.c", type: "BOOLEAN", isNewSeries: true, isArrivalTime: false },
    ],
    refused: [{ reason: "TYPE_MISMATCH", count: 1 }],
    adjusted: [{ reason: "valueConverted", count: 1 }],
  });
  expect(await plant.values("seen")).toEqual({ a: [1], b: [1] });
});

it.each([
  ["a/#", "such as time=ts or ignore"],
  ["time=ts unit=s", "write 'meter/#' time=ts"],
  ["a/* ignore", "write + for one level"],
  ["a/#/b ignore", "write 'a/+/b'"],
  ["shelly#/b ignore", "a whole level"],
  ["root.mqtt.a ignore", "write the MQTT topic"],
  ["a tag=id", "such as tags=line,machine"],
  ["a timezone=UTC", "such as zone=Europe/Berlin"],
  ["a time = ts", "without spaces, as in time=ts"],
  ["a tags=a, b", "without spaces"],
  ["a time=$.ts", "with dots only"],
  ["a unit=seconds", "write one of unit=s, unit=ms"],
  ["a zone=Berlin", "such as Europe/Berlin"],
  ["a tags=a tags=b", "write it once"],
  ["a ignore time=ts", "write skip=KEY"],
  ["a events overwrite", "remove one"],
  ["a compat=0.4.0", "no longer supported: remove it"],
  ["a format=csv", "write format=csv columns="],
  ["a format=text time=ts", "time has no effect"],
  ["a columns=a,b time=t", "write one of a, b"],
  [`a skip=${"x".repeat(1000)}`, "the limit is 1000"],
])("a mistake in a rule says what to write (%#)", async (rule, advice) => {
  await expect(plant.addRule(rule)).rejects.toMatchObject({
    code: "CONFIG_INVALID_VALUE",
    message: expect.stringContaining(advice),
  });
});

describe("the manual's rules", () => {
  const sectionOf = (device: string): string =>
    readFileSync(new URL("../../../../docs/mqtt-rules.md", import.meta.url), "utf8")
      .split(/^#+ /m)
      .find((section) => section.startsWith(`${device}\n`)) ?? "";

  it.each(["Tasmota", "Zigbee2MQTT", "Home Assistant", "Shelly", "ESPHome", "The Things Stack", "Kepware", "Telegraf"])(
    "for %s store what it says",
    async (device) => {
      const section = sectionOf(device);
      const rules = Array.from(section.matchAll(/^ringtide nodetool mqtt-rule (.+)$/gm), ([, rule = ""]) => rule);
      const examples = Array.from(section.matchAll(/^\| `(.+?)` \| `(.+?)` \| (.+?) \| (.*?) ?\|$/gm));
      expect(Math.min(rules.length, examples.length)).toBeGreaterThan(0);
      for (const rule of rules) await plant.addRule(rule.replaceAll("'", ""));
      for (const [, topic = "", payload, stored = "", time] of examples) {
        await plant.send("placeholder", "1");
        await plant.node.sql("DELETE TIMESERIES root.mqtt.**");
        expect(await plant.send(topic, payload)).toBeUndefined();
        const ms = time === "arrival" ? expect.closeTo(plant.wallMs, -4) : Date.parse(time ?? "");
        const points = Array.from(stored.matchAll(/`(.+?) = (.+?)`/g), ([, path, value = ""]) => [
          path,
          [[ms, JSON.parse(value)]],
        ]);
        expect(await plant.node.points("root.mqtt")).toEqual(Object.fromEntries(points));
        expect(await plant.preview(topic, payload)).not.toHaveProperty("suggestedRule");
      }
    },
  );
});

it("rules survive power failures before and after a checkpoint, and their number is limited", async () => {
  const single = await Plant.start();
  const { cluster } = single.node;
  for (let i = 0; i < 1000; i++) await single.addRule(`t${i} ignore`);
  await single.addRule("t0 time=ts");
  for (const waitMs of [0, 40_000]) {
    await cluster.run(waitMs);
    cluster.node(0).losePower();
    cluster.node(0).start();
    await cluster.run(5000);
    const { rules } = await single.operate<MqttRulesReport>({ do: "mqttRules" });
    expect([rules.length, rules[0]]).toEqual([1000, { topics: "t0", settings: ["time=ts"] }]);
  }
  await expect(single.addRule("more ignore")).rejects.toThrow("the limit of 1000 MQTT rules is reached");
});

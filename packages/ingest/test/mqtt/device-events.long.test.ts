import { readFileSync } from "node:fs";
import { beforeAll, expect, it } from "vitest";
import { Plant, T } from "./plant.ts";
import { publish } from "./support.ts";

/** Messages in the format of a real sender, with invented values, and the values of each series below `path`. */
interface Sequence {
  readonly name: string;
  readonly topic: string;
  readonly payloads: readonly unknown[];
  readonly pauseMs?: number;
  readonly path: string;
  readonly stored: Readonly<Record<string, readonly unknown[]>>;
}

const ISO = "2025-12-31T23:59:00.250Z";
const TS = T / 1000 + 0.25;
const SWITCHED = ["ON", "OFF", "ON"];
const PUSH = ["btn_down", "btn_up", "single_push"];

const SEQUENCES: readonly Sequence[] = [
  {
    name: "Tasmota: changes within a second, delayed by the network",
    topic: "tele/plug/STATE",
    payloads: SWITCHED.map((POWER) => ({ Time: "2026-01-01T00:59:00", POWER })),
    pauseMs: 6000,
    path: "tele.plug.STATE",
    stored: { POWER: SWITCHED },
  },
  {
    name: "Tasmota: responses to commands",
    topic: "stat/plug/RESULT",
    payloads: SWITCHED.map((POWER) => ({ POWER })),
    path: "stat.plug.RESULT",
    stored: { POWER: SWITCHED },
  },
  {
    name: "Zigbee2MQTT: commands that do not change last_seen",
    topic: "zigbee2mqtt/lamp",
    payloads: ["ON", ...SWITCHED].map((state) => ({ state, last_seen: ISO })),
    path: "zigbee2mqtt.lamp",
    stored: { state: SWITCHED },
  },
  {
    name: "Zigbee2MQTT: an occupancy timeout, with ISO_8601_local",
    topic: "zigbee2mqtt/hall",
    payloads: [true, false].map((occupancy) => ({ occupancy, last_seen: "2026-01-01T00:59:00+01:00" })),
    pauseMs: 6000,
    path: "zigbee2mqtt.hall",
    stored: { occupancy: [true, false] },
  },
  {
    name: "Zigbee2MQTT: an action and its reset, with epoch",
    topic: "zigbee2mqtt/button",
    payloads: ["single", ""].map((action) => ({ action, last_seen: T + 250 })),
    path: "zigbee2mqtt.button",
    stored: { action: ["single", ""] },
  },
  {
    name: "Zigbee2MQTT: a request for a value",
    topic: "zigbee2mqtt/fan/get",
    payloads: [{ state: "" }],
    path: "zigbee2mqtt.fan",
    stored: {},
  },
  {
    name: "Zigbee2MQTT: availability in both formats",
    topic: "zigbee2mqtt/plug/availability",
    payloads: ["online", { state: "offline" }],
    path: "zigbee2mqtt.plug",
    stored: { availability: ["online", "offline"] },
  },
  {
    name: "Home Assistant: a preset that is cleared",
    topic: "states/select/preset/state",
    payloads: ["unknown", "eco", "none", "unavailable"],
    path: "states.select.preset",
    stored: { state: ["eco", "none"], state_available: [false, true, true, false] },
  },
  {
    name: "Home Assistant: readings with and without quotes",
    topic: "states/sensor/oven/state",
    payloads: ['"21.5"', '"unavailable"', "22"],
    path: "states.sensor.oven",
    stored: { state: [21.5, 22], state_available: [true, false, true] },
  },
  {
    name: "Shelly: the events of a button within 10 ms",
    topic: "door/events/rpc",
    payloads: PUSH.map((event) => ({ method: "NotifyEvent", params: { ts: TS, events: [{ id: 0, event }] } })),
    path: "door.events.rpc",
    stored: { "events.0.event": PUSH, "events.0.id": [0, 0, 0] },
  },
  {
    name: "Shelly: partial updates, the first before the clock is set",
    topic: "pump/events/rpc",
    payloads: [
      { method: "NotifyStatus", params: { ts: 3.12, cloud: { connected: false } } },
      ...[{ output: true }, { apower: 310.5 }, { output: false, errors: null }].map((change) => ({
        method: "NotifyStatus",
        params: { ts: TS, "switch:0": change },
      })),
    ],
    path: "pump.events.rpc",
    stored: {
      ts: [3.12],
      "cloud.connected": [false],
      "switch%3A0.output": [true, false],
      "switch%3A0.apower": [310.5],
    },
  },
  {
    name: "ESPHome: a text sensor that is cleared",
    topic: "gate/sensor/badge/state",
    payloads: ["74102233", "", "0012"],
    path: "gate.sensor.badge",
    stored: { state: ["74102233", "", "0012"] },
  },
  {
    name: "ESPHome: a sensor without a first reading",
    topic: "gate/sensor/temperature/state",
    payloads: ["nan", "21.5"],
    path: "gate.sensor.temperature",
    stored: { state: [21.5] },
  },
  {
    name: "The Things Stack: an alarm, an uplink without a payload, and the end of the alarm",
    topic: "v3/farm/devices/tank/up",
    payloads: [{ alarm: "low" }, undefined, { alarm: "" }].map((decoded_payload, i) => ({
      uplink_message: { f_cnt: i + 1, decoded_payload, received_at: `2025-12-31T23:59:0${i}.123456789Z` },
    })),
    path: "v3.farm.devices.tank.up",
    stored: { alarm: ["low", ""] },
  },
  {
    name: "Kepware: a repeated value, and a change of quality with the same time",
    topic: "iotgateway",
    payloads: [true, true, false].map((q) => ({ values: [{ id: "Force", v: q ? 7.5 : "", q, t: T + 120 }] })),
    path: "iotgateway",
    stored: { Force: [7.5], "Force.q": [true, false] },
  },
  {
    name: "Telegraf: several metrics within a second",
    topic: "telegraf",
    payloads: ["full", ""].map((error) => ({
      fields: { error },
      name: "disk",
      tags: { host: "a" },
      timestamp: T / 1000,
    })),
    pauseMs: 6000,
    path: "telegraf.disk",
    stored: { "host:a.error": ["full", ""] },
  },
  {
    name: "Tasmota: the last will between two connections",
    topic: "tele/heater/LWT",
    payloads: ["Online", "Offline", "Online"],
    path: "tele.heater",
    stored: { LWT: ["Online", "Offline", "Online"] },
  },
  {
    name: "Zigbee2MQTT: a group, which has no last_seen",
    topic: "zigbee2mqtt/lights",
    payloads: SWITCHED.map((state) => ({ state })),
    path: "zigbee2mqtt.lights",
    stored: { state: SWITCHED },
  },
  {
    name: "Shelly: errors that end",
    topic: "saw/events/rpc",
    payloads: [["overpower", "overtemp"], ["overtemp"], null].map((errors, i) => ({
      params: { ts: TS + i, "switch:0": { errors } },
    })),
    path: "saw.events.rpc.switch%3A0",
    stored: { "errors.0": ["overpower", "overtemp", ""], "errors.1": ["overtemp", "", ""] },
  },
  {
    name: "ESPHome: a sensor that fails and recovers",
    topic: "gate/sensor/humidity/state",
    payloads: ["40", "nan", "None", "41"],
    path: "gate.sensor.humidity",
    stored: { state: [40, 41] },
  },
  {
    name: "Kepware: several changes of one tag in a message",
    topic: "iotgateway/line",
    payloads: [{ values: [true, false, true].map((v, i) => ({ id: "Run", v, q: true, t: T + 120 + (i >> 1) })) }],
    path: "iotgateway.line",
    stored: { Run: [true, false, true], "Run.q": [true, true, true] },
  },
  {
    name: "Telegraf: fields with the names of its own keys",
    topic: "telegraf",
    payloads: [{ fields: { name: "sda", timestamp: 5 }, name: "smart", tags: {}, timestamp: T / 1000 }],
    path: "telegraf.smart",
    stored: { name: ["sda"], timestamp: [5] },
  },
];

let plant: Plant;
beforeAll(async () => {
  plant = await Plant.start();
  const manual = readFileSync(new URL("../../../../docs/mqtt-rules.md", import.meta.url), "utf8");
  const devices = manual.slice(manual.indexOf("## Rules for common devices"));
  for (const [, rule = ""] of devices.matchAll(/^ringtide nodetool mqtt-rule (.+)$/gm))
    await plant.addRule(rule.replaceAll("'", ""));
});

it.each(SEQUENCES)("the manual's rules keep $name", async ({ topic, payloads, pauseMs = 0, path, stored }) => {
  plant.said();
  for (const payload of payloads) {
    expect(await plant.send(topic, payload)).toBeUndefined();
    await plant.node.cluster.run(pauseMs);
  }
  expect(await plant.values(path)).toEqual(stored);
  expect(plant.said()).not.toHaveProperty("valueOverwritten");
});

it("events that are sent again are stored once", async () => {
  const send = async (dup: boolean) => {
    for (const state of SWITCHED) await plant.send("zigbee2mqtt/again", { state, last_seen: ISO }, { dup });
    return plant.points("zigbee2mqtt.again");
  };
  const first = await send(false);
  expect(first).toEqual({ state: SWITCHED.map((state, i) => [i === 0 ? T + 250 : expect.any(Number), state]) });
  expect(await send(true)).toEqual(first);
});

/** Returns the values of a Zigbee2MQTT series, with their whole seconds after `startMs`. */
async function secondsOf(device: string, name: string, startMs: number): Promise<unknown[]> {
  const points = (await plant.points(`zigbee2mqtt.${device}`))[name] ?? [];
  return points.flatMap(([time, value]) => [Math.round((time - startMs) / 1000), value]);
}

it.each([
  ["a timeout of occupancy", "occupancy", [true, false], 0],
  ["the reset of an action", "action", ["single", ""], 0],
  ["the effects of commands", "state", SWITCHED, 0],
  ["a timeout on a slow clock", "presence", [true, false], 3_600_000],
])("%s repeats last_seen, and is stored as much later as it arrives", async (_, name, values, slowMs) => {
  const startMs = plant.wallMs - slowMs;
  for (const value of values) {
    await plant.send(`zigbee2mqtt/${name}`, { [name]: value, last_seen: startMs });
    await plant.node.cluster.run(10_000);
  }
  expect(await secondsOf(name, name, startMs)).toEqual(values.flatMap((value, i) => [10 * i, value]));
});

it("a timeout keeps its time on a node that has not seen the start, and repeats change nothing there", async () => {
  const startMs = plant.wallMs;
  const sendToNewNode = async (occupancy: boolean, dup: boolean) => {
    plant.node.restartListener();
    const payload = JSON.stringify({ occupancy, battery: 90, last_seen: startMs });
    await (await plant.node.connect()).ask(publish("zigbee2mqtt/stairs", payload, { dup }));
    await plant.node.cluster.run(10_000);
  };
  for (const dup of [false, true]) for (const occupancy of [true, false]) await sendToNewNode(occupancy, dup);
  expect(await secondsOf("stairs", "occupancy", startMs)).toEqual([0, true, 10, false]);
});

it("a timeout in a bridge's backlog gets the newest time of any device, and precedes the next motion", async () => {
  const startMs = plant.wallMs;
  await plant.send("zigbee2mqtt/cellar", { occupancy: true, last_seen: startMs });
  await plant.node.cluster.run(100_000);
  const will = { topic: "$SYS/broker/connection/b/state", payload: Buffer.from("0") };
  const bridge = await plant.node.connect({ will });
  const backlog = [
    ["meter", { power: 5, last_seen: startMs + 9000 }],
    ["cellar", { occupancy: false, last_seen: startMs }],
    ["cellar", { occupancy: true, last_seen: startMs + 30_000 }],
  ] as const;
  for (const [device, json] of backlog) await bridge.ask(publish(`zigbee2mqtt/${device}`, JSON.stringify(json)));
  expect(await secondsOf("cellar", "occupancy", startMs)).toEqual([0, true, 9, false, 30, true]);
});

it("a live timeout keeps its time after a motion that came in a backlog", async () => {
  const startMs = plant.wallMs;
  await plant.node.cluster.run(80_000);
  const will = { topic: "$SYS/broker/connection/b/state", payload: Buffer.from("0") };
  const bridge = await plant.node.connect({ will, keepalive: 0 });
  for (const occupancy of [true, false]) {
    await bridge.ask(publish("zigbee2mqtt/attic", JSON.stringify({ occupancy, last_seen: startMs })));
    await plant.node.cluster.run(10_000);
  }
  expect(await secondsOf("attic", "occupancy", startMs)).toEqual([0, true, 90, false]);
});

it.each([
  [2, false],
  [2, true],
  [18, true],
])("after %i switches and a restart, a return to an earlier state is kept (backlog: %s)", async (count, isBacklog) => {
  const device = `lamp${count}${isBacklog}`;
  const last_seen = plant.wallMs;
  const states = Array.from({ length: count + 1 }, (_, i) => (i % 2 === 0 ? "ON" : "OFF"));
  for (const state of states.slice(0, -1)) {
    await plant.send(`zigbee2mqtt/${device}`, { state, last_seen });
    await plant.node.cluster.run(1000);
  }
  plant.node.restartListener();
  const will = { topic: "$SYS/broker/connection/b/state", payload: Buffer.from("0") };
  const client = await plant.node.connect(isBacklog ? { will } : {});
  await client.ask(publish(`zigbee2mqtt/${device}`, JSON.stringify({ state: "ON", last_seen })));
  expect((await plant.points(`zigbee2mqtt.${device}`))["state"]?.map(([, state]) => state)).toEqual(states);
});

it.each([
  ["in one write", 0],
  ["while the first is checked", 0.01],
])("after a restart, messages that repeat a stored last_seen keep their order %s", async (_, pauseMs) => {
  const device = `dimmer${pauseMs * 100}`;
  const last_seen = plant.wallMs;
  await plant.send(`zigbee2mqtt/${device}`, { level: 1, last_seen });
  for (const dup of [false, true]) {
    await plant.node.cluster.run(10_000);
    plant.node.restartListener();
    const client = await plant.node.connect();
    for (const [i, level] of [2, 2, 1, 3].entries()) {
      client.send(publish(`zigbee2mqtt/${device}`, JSON.stringify({ level, last_seen }), { dup, messageId: i + 1 }));
      if (pauseMs > 0) await plant.node.cluster.run(pauseMs);
    }
    await client.take(4);
    expect(await secondsOf(device, "level", last_seen)).toEqual([0, 1, 10, 2, 10, 1, 10, 3]);
  }
});

it("after a restart, a motion follows the timeout before it in the same write", async () => {
  const startMs = plant.wallMs;
  await plant.send("zigbee2mqtt/porch", { occupancy: true, last_seen: startMs });
  await plant.node.cluster.run(10_000);
  plant.node.restartListener();
  const client = await plant.node.connect();
  client.send(
    publish("zigbee2mqtt/porch", JSON.stringify({ occupancy: false, last_seen: startMs })),
    publish("zigbee2mqtt/porch", JSON.stringify({ occupancy: true, last_seen: startMs + 9900 }), { messageId: 2 }),
  );
  await client.take(2);
  expect(await secondsOf("porch", "occupancy", startMs)).toEqual([0, true, 10, false, 10, true]);
});

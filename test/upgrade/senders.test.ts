import { operate, parseAddress } from "@ringtide/client";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { publishAs } from "../support/mqtt-publisher.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { SINGLE_NODE } from "./support/row-sender.ts";

const T = 1_700_000_000_000;
const DAY_MS = 86_400_000;
const TIMES = [0, -1, 12_345, 946_684_900, 4_000_000_000, 5e12, "1970-01-01T00:05:00", "2150-01-01T00:00:00Z", "10:15"];

/** The payloads of each topic, which later releases store differently by default. */
const MESSAGES: Readonly<Record<string, readonly unknown[]>> = {
  corrected: [1, 2].map((v) => ({ time: T, v })),
  seen: ["ON", "OFF"].map((state) => ({ last_seen: T, state })),
  padded: ["05", "6", "14512E10", "89490200001234567890"],
  times: TIMES.map((time, v) => ({ time, v })),
  local: ["02:30", "02:00"].map((time, v) => ({ time: `2025-10-26T${time}:00`, v })),
  lines: ["line v=1 12345", "line v=2 4000000000", "temp=21.5 hum=40", "21.5 hum=40"],
  empty: [{ a: "", b: "NaN" }, { a: "A7" }, { a: " " }],
  log: ["started", "none", "", "restart code=3"],
  array: [{ v: 1, wave: Array.from({ length: 17 }, (_, i) => i) }],
  iotdb: [{ device: "root.mqtt.iotdb", timestamp: T, measurements: ["a", "b"], values: ["05", ""] }],
};

/** Statements whose handling has changed since 0.4.0. */
const INFLUXQL = [
  "CREATE DATABASE db",
  "CREATE DATABASE db WITH DURATION INF",
  "CREATE DATABASE db WITH NAME raw",
  "CREATE DATABASE db WITH NAME other",
  "CREATE DATABASE db WITH DURATION 0s REPLICATION 1 SHARD DURATION 1d NAME autogen",
  "CREATE DATABASE db WITH SHARD DURATION 2d",
  "CREATE DATABASE x WITH NAME a",
  "CREATE DATABASE x WITH NAME b",
  "CREATE DATABASE x WITH DURATION INF",
  "CREATE DATABASE x",
  "SELECT * FROM x.autogen.m",
  "SELECT * FROM x.b.m",
  "SHOW TAG VALUES WITH KEY = host WHERE time > 0",
  "SHOW TAG VALUES WITH KEY = host WHERE time > 0 OR host = 'a'",
  "SHOW TAG KEYS WHERE time > '2020-01-01' AND host = 'a'",
  "SHOW MEASUREMENTS WHERE time > 0",
  "SELECT big + big, 0 - big - big FROM m",
  "SELECT n % 0, n + 0.5 FROM m",
  "SELECT sum(big) + sum(big) FROM m",
  "SELECT n FROM m WHERE big + big > 0",
];

async function startNode(version: "released" | "today"): Promise<NodeProcess> {
  const [node] = (await releasedNodes("24583581", 1)).nodes as [NodeProcess];
  await node.startAs(version, [
    ...SINGLE_NODE,
    "--mqtt_port",
    `${node.spec.ports.mqtt}`,
    "--time_zone",
    "Europe/Berlin",
  ]);
  return node;
}

/** Publishes all messages, and returns the type and the points of each series. */
async function storedBy(node: NodeProcess): Promise<Readonly<Record<string, unknown>>> {
  for (const [topic, payloads] of Object.entries(MESSAGES))
    for (const payload of payloads) {
      const text = typeof payload === "string" ? payload : JSON.stringify(payload);
      expect(await publishAs(parseAddress(node.mqtt), "root", "root", text, topic), text).toBe(0);
    }
  const session = await connectPinned(node.rpc, HANG_LIMIT_MS);
  onTestFinished(() => session.close());
  const result = await session.execute("SELECT ** FROM root.mqtt");
  const rows = await result.toArray();
  const pointsOf = (i: number): readonly unknown[] =>
    rows
      .filter(({ values }) => values[i] !== null)
      .map(({ time, values }) => [Math.abs(Number(time) - Date.now()) < DAY_MS ? "arrival" : time, values[i]]);
  return Object.fromEntries(result.columns.map(({ name, type }, i) => [name, [type, pointsOf(i)]]));
}

async function post({ http }: NodeProcess, path: string, body: string | URLSearchParams): Promise<string> {
  const response = await fetch(`http://${http}${path}`, { method: "POST", body });
  return `${response.status} ${await response.text()}`;
}

it("compat=0.4.0 stores the MQTT messages as that release does, and its requests still succeed", async () => {
  const released = await startNode("released");
  const current = await startNode("today");
  for (const node of [released, current]) {
    expect(await post(node, "/write?db=db", `m,host=a n=1i,big=9000000000000000000i,time=1 ${T}000000`)).toBe("204 ");
    for (const q of INFLUXQL)
      expect(await post(node, "/query?db=db", new URLSearchParams({ q })), q).toMatch(/^200 (?!.*"error")/);
  }

  const rule = { do: "setMqttRule", topics: "#", settings: ["compat=0.4.0"] } as const;
  await expect.poll(() => operate(parseAddress(current.rpc), rule)).toHaveProperty("after");
  const expected = await storedBy(released);
  expect(Object.keys(expected).length).toBeGreaterThan(Object.keys(MESSAGES).length);
  expect(await storedBy(current)).toEqual(expected);
});

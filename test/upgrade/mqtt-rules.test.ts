import { connect, operate, type ProtocolsReport, parseAddress } from "@ringtide/client";
import { freePort } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { NO_TIMEOUTS } from "../support/cluster.ts";
import { publishAs } from "../support/mqtt-publisher.ts";
import { releasedNodes } from "./support/released-nodes.ts";

const T = 1_700_000_000_000;
const BEFORE_2000 = Date.UTC(1994, 5, 1, 10, 20, 31, 123);

it("MQTT series of version 24583581 continue on upgraded nodes, and rules wait for the last upgrade", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [first, second, last] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  const firstPort = await freePort();
  const lastPort = await freePort();
  await Promise.all([
    first.startAs("today", ["--mqtt_port", `${firstPort}`]),
    second.startAs("today"),
    last.startAs("released", ["--mqtt_port", `${lastPort}`]),
  ]);
  const publish = (port: number, json: object) =>
    publishAs({ host: "127.0.0.1", port }, "root", "root", JSON.stringify(json));
  expect(await publish(lastPort, { time: T, v: 1, code: "7" })).toBe(0);
  expect(await publish(firstPort, { time: T + 1, v: "2", code: "8" })).toBe(0);
  const reportOfOldNode = () => operate<ProtocolsReport>(parseAddress(last.rpc), { do: "protocols" });
  await expect
    .poll(reportOfOldNode)
    .toMatchObject({ protocols: [{ points: 4, adjusted: [{ reason: "valueConverted" }] }] });
  expect(await publish(lastPort, { time: BEFORE_2000, history: 1 })).toBe(0);
  expect(await publish(firstPort, { time: BEFORE_2000 + 1, history: 2 })).toBe(0);

  const addRule = () => operate(parseAddress(first.rpc), { do: "setMqttRule", topics: "t", settings: ["time=ts"] });
  await expect(addRule()).rejects.toMatchObject({ code: "UNSUPPORTED" });
  await last.stop();
  await last.startAs("today", ["--mqtt_port", `${lastPort}`]);
  await expect.poll(addRule).toHaveProperty("after");
  expect(await publish(lastPort, { ts: T + 2, v: 3, code: "9" })).toBe(0);

  const session = await connect({ addresses: [first.rpc], ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  const rows = await (await session.execute("SELECT v, code FROM root.mqtt.t")).toArray();
  expect(rows.map(({ time, values }) => [Number(time), ...values])).toEqual(
    [0, 1, 2].map((i) => [T + i, 1 + i, `${7 + i}`]),
  );
  const history = await (await session.execute("SELECT history FROM root.mqtt.t")).toArray();
  expect(history.map(({ time }) => Number(time))).toEqual([BEFORE_2000, BEFORE_2000 + 1]);
});

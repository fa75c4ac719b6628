import { operate, type ProtocolsReport, parseAddress } from "@ringtide/client";
import type { ProtocolTotals } from "@ringtide/proto";
import { eventually } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { publishAs } from "../../support/mqtt-publisher.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const T = 1_700_000_000_000;
const BEFORE_2000 = Date.UTC(1994, 5, 1, 10, 20, 31, 123);

function publish({ mqtt }: NodeProcess, json: object): Promise<number> {
  return publishAs(parseAddress(mqtt), "root", "root", JSON.stringify(json));
}

function addRule({ rpc }: NodeProcess): Promise<unknown> {
  return operate(parseAddress(rpc), { do: "setMqttRule", topics: "t", settings: ["time=ts"] });
}

/** Polls, because a report omits the nodes that respond slowly. */
async function mqttTotals({ rpc }: NodeProcess): Promise<ProtocolTotals> {
  let totals: ProtocolTotals | undefined;
  await eventually("all nodes report their MQTT counters", async () => {
    const { protocols, silentNodes } = await operate<ProtocolsReport>(parseAddress(rpc), { do: "protocols" });
    totals = protocols.find(({ protocol }) => protocol === "mqtt");
    return totals !== undefined && silentNodes.length === 0;
  });
  return totals as ProtocolTotals;
}

/** The MQTT series of a released node continue on upgraded nodes, and rules wait for the last upgrade. */
export const mqttRules: UpgradeCase = {
  name: "mqtt-rules",
  release: "0.4.0",
  upgradedNodes: 2,
  async whileMixed({ cluster, first, last }) {
    await cluster.withoutSensors(async () => {
      const { points, adjusted } = await mqttTotals(last);
      expect(await publish(last, { time: T, v: 1, code: "7" })).toBe(0);
      expect(await publish(first, { time: T + 1, v: "2", code: "8" })).toBe(0);
      await expect
        .poll(() => mqttTotals(last))
        .toMatchObject({ points: points + 4, adjusted: [{ reason: "valueConverted" }, ...adjusted] });
    });
    expect(await publish(last, { time: BEFORE_2000, history: 1 })).toBe(0);
    expect(await publish(first, { time: BEFORE_2000 + 1, history: 2 })).toBe(0);
    await expect(addRule(first)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  },
  async after({ first, last, session }) {
    await expect.poll(() => addRule(first)).toHaveProperty("after");
    expect(await publish(last, { ts: T + 2, v: 3, code: "9" })).toBe(0);
    const rows = await (await session.execute("SELECT v, code FROM root.mqtt.t")).toArray();
    expect(rows.map(({ time, values }) => [Number(time), ...values])).toEqual(
      [0, 1, 2].map((i) => [T + i, 1 + i, `${7 + i}`]),
    );
    const history = await (await session.execute("SELECT history FROM root.mqtt.t")).toArray();
    expect(history.map(({ time }) => Number(time))).toEqual([BEFORE_2000, BEFORE_2000 + 1]);
  },
};

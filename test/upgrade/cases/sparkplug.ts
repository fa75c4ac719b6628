import type { Session } from "@ringtide/client";
import { type SentMetric, sparkplugPayload } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { publishAs } from "../../support/mqtt-publisher.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const EDGE = "root.mqtt.upgrade.edge_node:gw";

async function send({ spec }: NodeProcess, kind: string, seq: number, metric: SentMetric): Promise<void> {
  const payload = Buffer.from(sparkplugPayload({ timestamp: Date.now(), seq, metrics: [metric] }));
  const address = { host: "127.0.0.1", port: spec.ports.mqtt };
  expect(await publishAs(address, "root", "root", payload, `spBv1.0/upgrade/${kind}/gw`)).toBe(0);
}

async function stored(session: Session): Promise<unknown[]> {
  return (await (await session.execute(`SELECT level FROM ${EDGE}`)).toArray()).map(({ values }) => values[0]);
}

async function attributes(session: Session): Promise<unknown> {
  return (await (await session.execute(`SHOW TIMESERIES ${EDGE}.level`)).toArray())[0]?.values[7];
}

/** Births are stored with commands that the release has, so an upgraded node takes Sparkplug at once. Units wait. */
export const SPARKPLUG: UpgradeCase = {
  name: "sparkplug",
  async whileMixed({ session, first }) {
    const properties = { engUnit: { text: "m" } };
    await send(first, "NBIRTH", 0, { name: "level", alias: 7, type: "Int8", int: 1, properties });
    await send(first, "NDATA", 1, { alias: 7, int: 254 });
    expect(await stored(session)).toEqual([1n, -2n]);
    expect(await attributes(session)).toBeNull();
  },
  async after({ session, last }) {
    await send(last, "NDATA", 2, { alias: 7, int: 3 });
    expect(await stored(session)).toEqual([1n, -2n, 3n]);
    expect(await attributes(session)).toBe('{"sparkplug_unit":"m","unit":"m"}');
  },
};

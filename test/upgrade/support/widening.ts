import { connect, type Session } from "@ringtide/client";
import { expect } from "vitest";
import type { MixedCluster } from "../rolling/mixed-cluster.ts";
import { at } from "./tags.ts";

/** Enough devices that released and upgraded nodes lead some. */
const DEVICES = 8;

async function valuesOf(session: Session, sql: string): Promise<unknown[]> {
  const rows = await (await session.execute(sql, { consistency: "strong" })).toArray();
  return rows.flatMap(({ values }) => values);
}

/**
 * Widens integer and FLOAT series through one node, while writers of both client libraries are open.
 */
export async function widenUnderWriters(cluster: MixedCluster, address: string, top: string): Promise<void> {
  const devices = Array.from({ length: DEVICES }, (_, i) => `${top}.d${i}`);
  const released = await cluster.releasedClient();
  const sessions = [await connect({ addresses: [address] }), await released.connect({ addresses: [address] })];
  const errors: string[] = [];
  const writers = sessions.map((session) => session.writer({ onFailure: ({ error }) => errors.push(error.message) }));
  let time = 0;
  const write = async (): Promise<void> => {
    for (const writer of writers) {
      time++;
      for (const device of devices) await writer.write(device, time, { i: time, f: 0.5 });
      await writer.flush();
    }
  };
  try {
    await at(address, async (session) => {
      for (const device of devices) await session.execute(`CREATE ALIGNED TIMESERIES ${device}(i INT32, f FLOAT)`);
      await write();
      for (const name of ["i", "f"])
        expect((await session.execute(`ALTER TIMESERIES ${top}.*.${name} SET DATA TYPE DOUBLE`)).affected).toBe(
          DEVICES,
        );
      await write();
      expect(errors).toEqual([]);
      for (const device of devices)
        expect(await valuesOf(session, `SELECT i, f FROM ${device}`)).toEqual([1, 2, 3, 4].flatMap((i) => [i, 0.5]));
    });
  } finally {
    await Promise.all(sessions.map((session) => session.close()));
  }
}

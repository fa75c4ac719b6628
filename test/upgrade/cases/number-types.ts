import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";
import { at } from "../support/tags.ts";
import { valuesOf, widenUnderWriters } from "../support/widening.ts";

const DEVICES = Array.from({ length: 8 }, (_, i) => `root.numbers.d${i}`);
const NEW_CHANGES = ["i SET DATA TYPE INT64", "f SET DATA TYPE DOUBLE"];

const alter = (session: Session, change: string) => session.execute(`ALTER TIMESERIES root.numbers.*.${change}`);

/** INT32 becomes INT64, and FLOAT becomes DOUBLE, only when all nodes can apply that. */
export const numberTypes: UpgradeCase = {
  name: "number-types",
  release: "0.5.0",
  async before({ session }) {
    for (const device of DEVICES) {
      await session.execute(`CREATE ALIGNED TIMESERIES ${device}(i INT32, f FLOAT, w INT32)`);
      await session.execute(`INSERT INTO ${device}(time, i, f, w) VALUES (1, -1, 0.5, 1)`);
    }
  },
  async whileMixed({ cluster, first, last, session }) {
    for (const change of NEW_CHANGES)
      await expect(alter(session, change)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    await alter(session, "w SET DATA TYPE DOUBLE");
    await widenUnderWriters(cluster, first.rpc, "root.numbers.through.upgraded");
    await widenUnderWriters(cluster, last.rpc, "root.numbers.through.released");

    // A released node reports a skipped series only in the text of a note.
    for (const [i, value] of [1.5, 2.5, "'n/a'"].entries())
      await session.execute(`INSERT INTO root.numbers.unlike.d${i}(time, v) VALUES (1, ${value})`);
    for (const { rpc } of [first, last])
      await at(rpc, async (own) => {
        const result = await own.execute("SELECT v FROM root.numbers.unlike.* ALIGN BY DEVICE");
        await result.toArray();
        expect(result.losses).toEqual([expect.stringContaining("skipped 1 TEXT series")]);
      });
  },
  async after({ session }) {
    const writer = session.writer({ onFailure: ({ error }) => expect.fail(error.message) });
    // The first response reports earlier widenings, so the writer keeps a learned FLOAT only after the second.
    for (let batch = 0; batch < 2; batch++) {
      await writer.write("root.numbers.d0", 1, { f: 0.5 });
      await writer.flush();
    }
    // The pattern then matches a former FLOAT series, which must not keep it from widening the others.
    await session.execute("ALTER TIMESERIES root.numbers.d0.f SET DATA TYPE DOUBLE");
    for (const change of NEW_CHANGES) await alter(session, change);
    for (const device of DEVICES) {
      await session.execute(`INSERT INTO ${device}(time, i, f, w) VALUES (2, 3000000000, 0.1, 1.5)`);
      expect(await valuesOf(session, `SELECT i, f, w FROM ${device}`)).toEqual([-1n, 0.5, 1, 3_000_000_000n, 0.1, 1.5]);
    }
    await writer.write("root.numbers.d0", 3, { f: 0.3 });
    await writer.close();
    expect(await valuesOf(session, "SELECT f FROM root.numbers.d0")).toEqual([0.5, 0.1, 0.3]);
  },
};

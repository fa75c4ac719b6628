/* Queries with overlapping, discarded and chained runs. */

import type { Session } from "@ringtide/client";
import { EPOCH_MS } from "../../ports/sim-clock.ts";
import { Violation } from "../checks/violation.ts";
import { DEVICES, SourceModel, WINDOW_MS, windowAt } from "./source-model.ts";
import { FAULTS_MS, type Workload } from "./workload.ts";

/** Each query writes the sums of `root.SOURCE.*` to `root.NAME.*`, and reads each window in `windows` runs. */
const QUERIES = [
  { name: "whole", source: "known", windows: 1, policy: "BLOCKED" },
  { name: "again", source: "live", windows: 12, policy: "BLOCKED" },
  { name: "newest", source: "live", windows: 1, policy: "DISCARD" },
] as const;

/**
 * Each query reads the target of the previous one, and the first that of `whole`. They are WITHOUT REPAIR, which would
 * hide a run that has not waited.
 */
const CHAIN = [
  { name: "sliding", item: "sum(s)", source: "whole", windows: `${3 * WINDOW_MS}ms, ${WINDOW_MS}ms` },
  { name: "steps", item: "difference(sum(s))", source: "sliding", windows: `${2 * WINDOW_MS}ms` },
] as const;

/** The rows of `root.known` are written in advance: one per window, with a value that identifies the window. */
const knownValue = (start: number, device: string) => (start - EPOCH_MS) / WINDOW_MS + device.charCodeAt(1) * 1000;

export function scheduledRuns(wallMs: () => number): Workload {
  const model = new SourceModel(wallMs);
  const starts = Array.from({ length: FAULTS_MS / WINDOW_MS }, (_, at) => windowAt(wallMs()) + (at + 3) * WINDOW_MS);
  return {
    invariant: "each window equals the model's",
    async prepare(session) {
      await prepare(session, starts);
      return (starts.at(-1) ?? 0) + Math.max(...QUERIES.map(({ windows }) => windows)) * WINDOW_MS;
    },
    writers: [[300, ({ session, clock, random }) => model.write(session, clock, random)]],
    async expect(session, endMs) {
      await compareChain(session, endMs);
      return () => compare(session, model, starts);
    },
  };
}

async function prepare(session: Session, starts: readonly number[]): Promise<void> {
  for (const device of DEVICES) {
    const rows = starts.map((start) => `(${start}, ${knownValue(start, device)})`);
    await session.execute(`INSERT INTO root.known.${device}(time, s) VALUES ${rows.join(", ")}`);
    await session.execute(`CREATE TIMESERIES root.live.${device}.s DOUBLE`);
    for (const { name } of [...QUERIES, ...CHAIN])
      await session.execute(`CREATE TIMESERIES root.${name}.${device}.s DOUBLE`);
  }
  for (const { name, source, windows, policy } of QUERIES)
    await session.execute(
      `CREATE CQ ${name} RESAMPLE EVERY ${WINDOW_MS}ms RANGE ${windows * WINDOW_MS}ms TIMEOUT POLICY ${policy}
       BEGIN SELECT sum(s) INTO root.${name}.\${2}.s FROM root.${source}.* GROUP BY (${WINDOW_MS}ms) END`,
    );
  for (const { name, item, source, windows } of CHAIN) {
    await session.execute(
      `CREATE CQ ${name} RESAMPLE BOUNDARY ${EPOCH_MS}
       BEGIN SELECT ${item} INTO root.${name}.\${2}.s FROM root.${source}.* GROUP BY (${windows}) END`,
    );
    await session.execute(`ALTER CQ ${name} WITHOUT REPAIR`);
  }
}

/** Checks that each target equals the same SELECT over the whole time range. */
async function compareChain(session: Session, endMs: number): Promise<void> {
  const rowsOf = async (sql: string) => {
    const rows = await (await session.execute(`${sql} ALIGN BY DEVICE`)).toArray();
    return new Set(
      rows.flatMap(({ time, values }) => (values[1] === null ? [] : `${time} ${values.join(" ").split(".").at(-1)}`)),
    );
  };
  for (const { name, item, source, windows } of CHAIN) {
    const target = await rowsOf(`SELECT s FROM root.${name}.*`);
    const whole = await rowsOf(`SELECT ${item} FROM root.${source}.* GROUP BY ([${EPOCH_MS}, ${endMs}), ${windows})`);
    const [differing] = target.symmetricDifference(whole);
    if (differing !== undefined)
      throw new Violation(
        "a chain equals its SELECT",
        `only ${target.has(differing) ? "the target" : "the SELECT"} of ${name} has ${differing}`,
      );
  }
}

/** Describes a window that lacks an acknowledged row, or returns the number of windows. */
async function compare(session: Session, model: SourceModel, starts: readonly number[]): Promise<string | number> {
  let compared = 0;
  for (const { name, source, windows, policy } of QUERIES)
    for (const device of DEVICES) {
      const rows = await (await session.execute(`SELECT s FROM root.${name}.${device}`)).toArray();
      const sums = new Map(rows.map(({ time, values }) => [Number(time), Number(values[0])]));
      for (const start of policy === "DISCARD" ? starts.filter((one) => sums.has(one)) : starts) {
        const sum = sums.get(start) ?? 0;
        const expected = knownValue(start, device);
        const differs = sum === expected ? undefined : `${sum} is not ${expected}`;
        // A discarded run may have been written by a node that then failed, and nothing checks it again.
        const readMs = policy === "DISCARD" ? start + windows * WINDOW_MS : Number.MAX_VALUE;
        const wrong = source === "known" ? differs : model.judge(device, start, sum, readMs);
        if (wrong !== undefined) return `root.${name}.${device} at ${start}: ${wrong}`;
        compared++;
      }
    }
  return compared;
}

import { connect, type RowWriter, type Session, sql, type WriteFailure } from "@ringtide/client";
import type { Cluster } from "./cluster.ts";
import { pause } from "./load.ts";

export interface RowRunOptions {
  readonly runMs: number;
  readonly devices: number;
  readonly sensors: number;
  readonly onKill?: (node: number) => void;
}

export interface RowRunResult {
  readonly kills: number;
  readonly writtenRows: number;
  /** Rows that were reported as not written, and rows with an unknown outcome. */
  readonly failedRows: number;
  readonly unknownRows: number;
  /** Written rows that the cluster has, with all their values. */
  readonly foundRows: number;
  /** The longest time during which rows were pending and none was acknowledged. */
  readonly longestPauseMs: number;
  readonly examples: readonly string[];
}

/** Each device writes one row per second. The devices are spread evenly over the second. */
const SECOND_MS = 1000;
const WATCH_MS = 5;
/** The time from a kill to the restart, and from the restart to the next kill. */
const DOWN_MS = 1500;

const reading = (time: number, device: number, sensor: number) => (time % 100_000) / 4 + device * 100 + sensor;

/** Writes single rows, like a gateway, while the nodes are killed and restarted in turn. Then checks every row. */
export async function rowRun(cluster: Cluster, options: RowRunOptions): Promise<RowRunResult> {
  const session = await connect({ addresses: cluster.addresses });
  const failures: WriteFailure[] = [];
  const writer = session.writer({ onFailure: (failure) => failures.push(failure) });
  const untilMs = performance.now() + options.runMs;
  const watch = watchPauses(writer);
  const [times, kills] = await Promise.all([writeRows(writer, options, untilMs), killNodes(cluster, untilMs, options)]);
  await writer.close();
  const longestPauseMs = watch.stop();
  const { foundRows, examples } = await findRows(session, times, options);
  await session.close();
  const { acknowledged, failed, unknown } = writer.counts;
  return {
    kills,
    writtenRows: acknowledged + failed + unknown,
    failedRows: failed,
    unknownRows: unknown,
    foundRows,
    longestPauseMs,
    examples: [...failures.slice(0, 3).map(({ outcome, error }) => `${outcome}: ${error.message}`), ...examples],
  };
}

/** Returns the times of each device's rows. */
async function writeRows(writer: RowWriter, { devices, sensors }: RowRunOptions, untilMs: number): Promise<number[][]> {
  const times: number[][] = Array.from({ length: devices }, () => []);
  const startMs = performance.now();
  for (let row = 0; performance.now() < untilMs; row++) {
    const device = row % devices;
    const time = Date.now();
    const names = Array.from({ length: sensors }, (_, sensor) => `s${sensor}`);
    const values = Object.fromEntries(names.map((name, sensor) => [name, reading(time, device, sensor)]));
    await writer.write(`root.rows.d${device}`, new Date(time), values);
    times[device]?.push(time);
    await pause(Math.max(0, startMs + ((row + 1) * SECOND_MS) / devices - performance.now()));
  }
  return times;
}

async function killNodes(cluster: Cluster, untilMs: number, { onKill }: RowRunOptions): Promise<number> {
  let kills = 0;
  for (; performance.now() + DOWN_MS < untilMs; kills++) {
    await pause(DOWN_MS);
    const node = cluster.node((kills % cluster.nodes.length) + 1);
    onKill?.(node.spec.number);
    await node.kill();
    await pause(DOWN_MS);
    await cluster.restart(node);
  }
  return kills;
}

function watchPauses(writer: RowWriter): { readonly stop: () => number } {
  let [acknowledged, sinceMs, longestMs] = [0, performance.now(), 0];
  const timer = setInterval(() => {
    const nowMs = performance.now();
    const { acknowledged: now, pending } = writer.counts;
    longestMs = Math.max(longestMs, nowMs - sinceMs);
    if (now !== acknowledged || pending === 0) sinceMs = nowMs;
    acknowledged = now;
  }, WATCH_MS);
  return {
    stop() {
      clearInterval(timer);
      return Math.round(longestMs);
    },
  };
}

async function findRows(session: Session, times: readonly (readonly number[])[], { sensors }: RowRunOptions) {
  let foundRows = 0;
  const examples: string[] = [];
  for (const [device, wanted] of times.entries()) {
    const path = `root.rows.d${device}`;
    const result = await session.execute(sql`SELECT * FROM ${sql.path(path)}`, { consistency: "strong" });
    const rows = new Map<number | bigint, Readonly<Record<string, unknown>>>();
    for await (const row of result.objects()) rows.set(row.time, row);
    for (const time of wanted) {
      const row = rows.get(time);
      const isWhole = Array.from({ length: sensors }, (_, i) => row?.[`s${i}`] === reading(time, device, i)).every(
        Boolean,
      );
      if (isWhole) foundRows++;
      else if (examples.length < 5)
        examples.push(`${path} at ${time}: ${row === undefined ? "missing" : JSON.stringify(row)}`);
    }
  }
  return { foundRows, examples };
}

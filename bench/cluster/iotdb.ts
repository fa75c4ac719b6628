/**
 * Compares the write rate of IoTDB's Java session (0.13) with that of our client library, alternating on one cluster.
 * Has the same prerequisites as `npm run test:compat`.
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { connect, tabletFromArrays } from "@ringtide/client";
import { javaKit } from "../../test/compat/support/kits.ts";
import { range } from "../support/figures.ts";
import { rotated } from "../support/load.ts";
import { benchArguments, openTarget, type Target } from "../support/target.ts";

const COLUMNS = 10;
const TURNS = 3;
const WARM_UP_SECONDS = 3;
const LOAD = join(import.meta.dirname, "../support/iotdb/Load.java");

interface Case {
  readonly name: string;
  readonly sessions: number;
  readonly rows: number;
}
const CASES: readonly Case[] = [
  { name: "tablets, 1 session", sessions: 1, rows: 1000 },
  { name: "tablets, 4 sessions", sessions: 4, rows: 1000 },
  { name: "single records, 1 session", sessions: 1, rows: 1 },
  { name: "single records, 4 sessions", sessions: 4, rows: 1 },
];

const args = benchArguments();
const seconds = Number(args.seconds);

/** Returns the Java session's rate in points/s. */
async function byJava(target: Target, java: readonly string[], group: string, { sessions, rows }: Case) {
  const address = new URL(`tcp://${target.nodes[0]?.iotdb}`);
  const place = [address.hostname, address.port, group];
  const [program = "", ...flags] = java;
  const numbers = [sessions, rows, COLUMNS, WARM_UP_SECONDS, seconds].map(String);
  const { stdout } = await promisify(execFile)(program, [...flags, LOAD, ...place, ...numbers]);
  // The library also logs to stdout, so only the last line is the result.
  const points = Number(stdout.trim().split("\n").at(-1));
  if (!Number.isInteger(points)) throw new Error(`unexpected output from Load.java: ${stdout}`);
  return points;
}

/** Returns our client library's rate in points/s, for the same workload as `Load.java`. */
async function byOwnClient(target: Target, group: string, { sessions, rows }: Case): Promise<number> {
  const measuredFromMs = performance.now() + 1000 * WARM_UP_SECONDS;
  const endMs = measuredFromMs + 1000 * seconds;
  let points = 0;
  const write = async (number: number) => {
    const session = await connect({ addresses: rotated(target.addresses, number) });
    const last = new Float64Array(COLUMNS);
    let time = 1_700_000_000_000;
    while (performance.now() < endMs) {
      const times = Float64Array.from({ length: rows }, (_, row) => time + 1000 * (row + 1));
      time += 1000 * rows;
      const columns = Array.from(last, (_, c) => ({
        name: `s${c}`,
        type: "DOUBLE" as const,
        values: Float64Array.from({ length: rows }, () => (last[c] = (last[c] as number) + step())),
      }));
      await session.insert(tabletFromArrays({ device: `${group}.d${number}`, times, columns }));
      if (performance.now() > measuredFromMs) points += rows * COLUMNS;
    }
    await session.close();
  };
  await Promise.all(Array.from({ length: sessions }, (_, number) => write(number)));
  return Math.round(points / seconds);
}

/** One step of a random walk, with one decimal. */
function step(): number {
  return Math.round((Math.random() + Math.random() - 1) * 20) / 10;
}

if (args.connect !== undefined) throw new Error("this benchmark must start its own cluster: omit --connect");
const java = await javaKit("0.13");
const target = await openTarget(args);
try {
  const figures: Record<string, object> = {};
  console.log("points/s, min / median / max over the rounds\n");
  for (const one of CASES) {
    const turns: { readonly java: number; readonly own: number }[] = [];
    for (let turn = 0; turn < TURNS; turn++) {
      const group = `root.bench${one.sessions}_${one.rows}_${turn}`;
      const own = await byOwnClient(target, `${group}_own`, one);
      turns.push({ own, java: await byJava(target, java, `${group}_java`, one) });
    }
    const [javaRange, ownRange] = [range(turns.map((turn) => turn.java)), range(turns.map((turn) => turn.own))];
    const ratio = range(turns.map((turn) => turn.java / turn.own));
    figures[one.name] = { java: javaRange, own: ownRange, ratio };
    const show = ({ min, median, max }: typeof ratio) => `${min} / ${median} / ${max}`;
    console.log(
      `${one.name.padEnd(27)} IoTDB's Java session ${show(javaRange)}; our client ${show(ownRange)}; ratio ${show(ratio)}`,
    );
  }
  if (args.json) console.log(JSON.stringify({ ...target.header, ...figures }));
} finally {
  await target.end();
}

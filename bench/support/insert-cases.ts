import { type Session, tabletFromArrays } from "@ringtide/client";
import { SERIES_NAMES } from "./workload.ts";

/** A client operation. `time` runs it once and returns its duration in ms. */
export interface Timed {
  readonly name: string;
  readonly time: (session: Session, turn: number) => Promise<number>;
}

const DEVICES = 100;

async function msOf(work: () => Promise<unknown>): Promise<number> {
  const sinceMs = performance.now();
  await work();
  return performance.now() - sinceMs;
}

function tablets(name: string, rows: number): Timed {
  const time = (session: Session, turn: number) => {
    const times = Array.from({ length: rows }, (_, i) => turn * rows + i);
    const values = times.map((at) => (at % 977) / 10);
    const columns = SERIES_NAMES.map((series) => ({ name: series, type: "DOUBLE" as const, values }));
    const tablet = tabletFromArrays({ device: `root.${name}.d${turn % DEVICES}`, times, columns });
    return msOf(() => session.insert(tablet));
  };
  return { name, time };
}

function statement(session: Session, turn: number): Promise<number> {
  const values = SERIES_NAMES.map((_, i) => i + 0.5);
  const sql = `INSERT INTO root.statement.d${turn % DEVICES}(time, ${SERIES_NAMES}) VALUES (${turn}, ${values})`;
  return msOf(() => session.execute(sql));
}

/** Three kinds of inserts, all with ten values per row. */
export const INSERTS: readonly Timed[] = [
  tablets("tablet", 1000),
  tablets("row", 1),
  { name: "statement", time: statement },
];

import { rawTabletFromArrays, type Session, tabletFromArrays } from "@ringtide/client";
import { SERIES_NAMES } from "./workload.ts";

/** A client operation. `time` runs it once and returns its duration in ms. */
export interface Timed {
  readonly name: string;
  readonly time: (session: Session, turn: number) => Promise<number>;
}

const DEVICES = 100;
/** A run has only about a hundred long statements, and most of them should find their series. */
const FEW_DEVICES = 4;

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

function statements(name: string, rows: number, devices = DEVICES): Timed {
  const values = SERIES_NAMES.map((_, i) => i + 0.5).join();
  const time = (session: Session, turn: number): Promise<number> => {
    const tuples = Array.from({ length: rows }, (_, i) => `(${turn * rows + i}, ${values})`);
    const sql = `INSERT INTO root.${name}.d${turn % devices}(time, ${SERIES_NAMES}) VALUES ${tuples}`;
    return msOf(() => session.execute(sql));
  };
  return { name, time };
}

/** One request with a tablet of one row for each device. The nodes do the encoding. */
function rawRows(name: string, devices: number): Timed {
  const time = (session: Session, turn: number): Promise<number> => {
    const columns = SERIES_NAMES.map((series, i) => ({
      name: series,
      type: "DOUBLE" as const,
      values: [((turn + i) % 977) / 10],
    }));
    const batch = Array.from({ length: devices }, (_, device) =>
      rawTabletFromArrays({ device: `root.${name}.d${device}`, times: [turn], columns }),
    );
    return msOf(() => session.insert(batch));
  };
  return { name, time };
}

/** All have ten values per row. */
export const INSERTS: readonly Timed[] = [
  tablets("tablet", 1000),
  tablets("row", 1),
  statements("statement", 1),
  statements("long_statement", 1000, FEW_DEVICES),
  rawRows("raw_rows", 1000),
];

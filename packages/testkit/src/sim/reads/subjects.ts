import type { Row } from "@ringtide/client";

/** A series of numbered writes, and the statements that show whether write `n` is visible. */
export interface Subject {
  /** The device that is written to. Undefined for writes to the meta group. */
  readonly device: string | undefined;
  /** Average pause between two writes. */
  readonly pauseMs: number;
  readonly write: (n: number) => string;
  readonly reads: readonly Read[];
}

interface Read {
  /** The name in the coverage table. */
  readonly kind: string;
  readonly sql: (n: number) => string;
  readonly has: (rows: readonly Row[], n: number) => boolean;
}

const hasAny: Read["has"] = (rows) => rows.length > 0;

function rowsOf(device: string): Subject {
  return {
    device,
    pauseMs: 300,
    write: (n) => `INSERT INTO ${device}(time, v) VALUES (${n}, ${n})`,
    reads: [
      { kind: "row", sql: (n) => `SELECT v FROM ${device} WHERE time = ${n}`, has: hasAny },
      { kind: "LAST", sql: () => `SELECT LAST v FROM ${device}`, has: ([row], n) => Number(row?.time) >= n },
      {
        kind: "aggregate",
        sql: () => `SELECT max_value(v) FROM ${device}`,
        has: ([row], n) => Number(row?.values[0]) >= n,
      },
    ],
  };
}

export const SUBJECTS: readonly Subject[] = [
  rowsOf("root.plant.boiler"),
  rowsOf("root.plant.pump"),
  {
    device: "root.plant.schema",
    pauseMs: 1000,
    write: (n) => `CREATE TIMESERIES root.plant.schema.s${n} INT32`,
    reads: [{ kind: "schema", sql: (n) => `SHOW TIMESERIES root.plant.schema.s${n}`, has: hasAny }],
  },
  {
    device: undefined,
    pauseMs: 1000,
    write: (n) => `CREATE ROLE role${n}`,
    reads: [
      {
        kind: "meta state",
        sql: () => "LIST ROLE",
        has: (rows, n) => rows.some(({ values }) => values[0] === `role${n}`),
      },
    ],
  },
];

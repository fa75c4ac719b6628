/** `expressions --data meters`: `consumption` beside `increase`, on meters with defects. */
import { type Session, tabletFromArrays } from "@ringtide/client";
import { seeded } from "./data-kinds.ts";
import type { QueryPair, QueryPairs } from "./query-pairs.ts";

const START_MS = 1_600_000_000_000;
const DAY_MS = 86_400_000;
/** The history is flushed in this many parts. */
const PARTS = 3;
const WINDOWS = 10;
const WRONG_SHARE = 0.001;
const WRONG_READINGS = [0, 0, Number.NaN, 2 ** 32 - 1];

interface Meters {
  readonly name: string;
  readonly devices: number;
  readonly days: number;
  readonly readingsPerDay: number;
  readonly resetsDaily: boolean;
}

const SHAPES: readonly Meters[] = [
  { name: "long", devices: 10, days: 60, readingsPerDay: 1440, resetsDaily: false },
  { name: "long_daily", devices: 10, days: 60, readingsPerDay: 1440, resetsDaily: true },
  { name: "fleet", devices: 600, days: 15, readingsPerDay: 96, resetsDaily: false },
  { name: "fleet_daily", devices: 600, days: 15, readingsPerDay: 96, resetsDaily: true },
  { name: "fleet_short", devices: 2000, days: 6, readingsPerDay: 24, resetsDaily: false },
];

/** Returns a function that must be called for each row in order. */
function meterOf({ readingsPerDay, resetsDaily }: Meters, random: () => number): (row: number) => number {
  let value = 50_000;
  return (row) => {
    value = resetsDaily && row % readingsPerDay === 0 ? 0 : value + random();
    if (random() < WRONG_SHARE) return WRONG_READINGS[Math.floor(random() * WRONG_READINGS.length)] as number;
    return Math.round(value * 100) / 100;
  };
}

async function load(session: Session, flush: () => Promise<unknown>): Promise<void> {
  const random = seeded(1);
  for (const shape of SHAPES) {
    const meters = Array.from({ length: shape.devices }, () => meterOf(shape, random));
    const length = (shape.days * shape.readingsPerDay) / PARTS;
    for (let part = 0; part < PARTS; part++) {
      const rows = Float64Array.from({ length }, (_, row) => part * length + row);
      const tablets = meters.map((meter, at) =>
        tabletFromArrays({
          device: `root.${shape.name}.d${at}`,
          times: rows.map((row) => START_MS + (row * DAY_MS) / shape.readingsPerDay),
          columns: [{ name: "kwh", type: "DOUBLE", values: rows.map(meter) }],
        }),
      );
      await session.insert(tablets);
      await flush();
    }
  }
}

function pairOf({ name }: Meters, range: string, fromDay: number, toDay: number): QueryPair {
  const from = START_MS + fromDay * DAY_MS;
  const to = START_MS + toDay * DAY_MS;
  const clauses = `FROM root.${name}.* GROUP BY ([${from}, ${to}), ${(to - from) / WINDOWS}ms) ALIGN BY DEVICE`;
  return {
    name: `${name}, ${range}`,
    sql: `SELECT consumption(kwh) ${clauses}`,
    baseline: `SELECT increase(kwh) ${clauses}`,
    limit: 1.5,
  };
}

export const METERS: QueryPairs = {
  // For the middle third, `consumption` also reads on both sides of the range.
  pairs: SHAPES.flatMap((shape) => [
    pairOf(shape, "all", 0, shape.days),
    pairOf(shape, "middle third", shape.days / 3, (2 * shape.days) / 3),
  ]),
  warmUpMs: 500,
  turns: 1,
  load,
};

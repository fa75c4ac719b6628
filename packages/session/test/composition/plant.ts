/* Four machines with a row each second. Every value holds for exactly one second, which keeps the model short. */

export interface Row {
  readonly device: string;
  readonly level: string;
  readonly line: string;
  readonly second: number;
  readonly state: string;
  readonly p: number;
  readonly q: number;
  /** A sensor with gaps. */
  readonly rare: number | null;
  readonly kwh: number;
  /** The steps of `kwh` that end and begin at this row. */
  readonly stepBefore: number;
  readonly stepAfter: number;
}

/** The queries read the seconds [START, END). The earlier ones are for `time_shift`. */
export const START = 12;
export const END = 24;
export const WINDOW = 4;

const MACHINES = [
  { site: "east", line: "x", states: "rrrriiiirrrr rrirrrrriiro" },
  { site: "east", line: "y", states: "iirrrrooiirr irrorrrrrrii" },
  { site: "west", line: "x", states: "rrrrrrrriioo riirooooorrr" },
  { site: "west", line: "y", states: "ooiirrrriirr rroiirrirrrr" },
];

/** No step crosses the ends of the range, where a subquery would not see it. */
function stepInto(second: number, machine: number): number {
  return second % START === 0 ? 0 : 2 + ((second + machine) % 3);
}

export const ROWS: readonly Row[] = MACHINES.flatMap(({ site, line, states }, machine) => {
  let kwh = 100 * (machine + 1);
  return Array.from(states.replace(" ", ""), (state, second): Row => {
    kwh += stepInto(second, machine);
    return {
      device: `root.plant.${site}.line:${line}`,
      level: `root.*.${site}.*`,
      line,
      second,
      state,
      p: ((second * 7 + machine * 3) % 11) + 0.5,
      q: ((second * 5) % 29) + (machine + 1) / 8,
      rare: second % 8 >= 5 ? second + machine + 0.25 : null,
      kwh,
      stepBefore: stepInto(second, machine),
      stepAfter: stepInto(second + 1, machine),
    };
  });
});

export const INSERTS: readonly string[] = Array.from(Map.groupBy(ROWS, ({ device }) => device)).flatMap(
  ([device, rows]) => {
    const values = rows.map(
      ({ second, state, p, q, rare, kwh }) => `(${1000 * second}, '${state}', ${p}, ${q}, ${rare}, ${kwh})`,
    );
    return [
      ...["p", "q", "rare", "kwh"].map((name) => `CREATE TIMESERIES ${device}.${name} DOUBLE`),
      `INSERT INTO ${device}(time, state, p, q, rare, kwh) VALUES ${values.join()}`,
    ];
  },
);

import type { TabletInput } from "@ringtide/client";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";

/* Untidy rows for each way in which rows reach a node. */

/** One request. `rows` and `rawRows` are tablets of one row each. */
export type Request = (
  | { readonly lines: readonly string[] }
  | { readonly rows: readonly TabletInput[] }
  | { readonly rawRows: readonly TabletInput[] }
  | { readonly sql: string }
) & {
  /** The request has a value of the wrong type. */
  readonly isRefused?: true;
  /** The request creates a series, so it cannot be repeated. */
  readonly isSetup?: true;
};

export interface RowInput {
  readonly name: string;
  readonly isLineProtocol: boolean;
  /** The requests write only to `root.DATABASE`. */
  readonly requests: (database: string) => readonly Request[];
}

/** Returns the fields of a line. `row` counts the rows of the line's device. */
type Fields = (random: SeededRandom, row: number) => string;

const START_MS = 1_700_000_000_000;
const STEP_MS = 10_000;
const DEVICES = 4;

const INT64S = [-(2n ** 63n), 2n ** 63n - 1n, 2n ** 53n + 1n, -(2n ** 53n) - 1n, 2n ** 32n, 0n];
const DOUBLES = [5e-324, Number.MAX_VALUE, -Number.MAX_VALUE, 0.1 + 0.2, 1e21, 1e-7, 2 ** 53];
const TEXTS = ["", "on", "off", "größer", "水温", "🌊", 'a "quoted" \\ word', "a, b=c", "long ".repeat(60)];
/** The largest and the smallest differences that need 1, 2, 4 and 8 bytes. */
const RANGES = [1, 255, 256, 65_535, 65_536, 2 ** 32 - 1, 2 ** 32];

const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const timeOf = (row: number): number => START_MS + row * STEP_MS;
const quoted = (text: string): string => `"${text.replace(/["\\]/g, "\\$&")}"`;

function shuffled<T>(random: SeededRandom, items: readonly T[]): T[] {
  const keyed = items.map((item) => ({ item, key: random.unit() }));
  return keyed.sort((a, b) => a.key - b.key).map(({ item }) => item);
}

const usual: Fields = (random, row) =>
  `count=${row * 3 + random.below(3)}i,load=${random.below(10_000) / 100},up=${random.chance(0.9)},` +
  `state=${quoted(random.pick(TEXTS.slice(1, 5)))}`;

const LAYOUTS: readonly Fields[] = [
  usual,
  (random) => `load=${random.below(100) / 4}`,
  (random) => `load=${random.below(100) / 4},count=${random.below(100)}i`,
  (random) => `count=${random.below(100)}i,load=${random.below(100) / 4}`,
  (random, row) => `up=true,extra${row >> 3}=${random.below(100)}i`,
];
const anyLayout: Fields = (random, row) => random.pick(LAYOUTS)(random, row);

interface Shape {
  readonly fields?: Fields;
  readonly devices?: number;
  readonly requests?: number;
  /** The rows of each device in one request. */
  readonly rows?: number;
  readonly firstRow?: number;
  readonly time?: (random: SeededRandom, row: number) => number;
  readonly isShuffled?: boolean;
}

/** By default, a request has 32 lines, in the order of their times. */
function lineRequests(random: SeededRandom, shape: Shape): Request[] {
  const { fields = usual, devices = DEVICES, requests = 4, rows = 8, firstRow = 0 } = shape;
  return times(requests, (request) => {
    const lines = times(rows * devices, (line) => {
      const row = firstRow + request * rows + Math.floor(line / devices);
      return `m,host=h${line % devices} ${fields(random, row)} ${shape.time?.(random, row) ?? timeOf(row)}`;
    });
    return { lines: shape.isShuffled === true ? shuffled(random, lines) : lines };
  });
}

const late = (random: SeededRandom, row: number): number =>
  random.chance(0.2) ? timeOf(row) - random.below(30 * 86_400_000) : timeOf(row);
const repeated = (random: SeededRandom): number => timeOf(random.below(6));

function input(
  name: string,
  isLineProtocol: boolean,
  requests: (random: SeededRandom, database: string) => readonly Request[],
): RowInput {
  return { name, isLineProtocol, requests: (database) => requests(new SeededRandom(SEED), database) };
}

function lines(name: string, ...shapes: readonly Shape[]): RowInput {
  return input(`line protocol with ${name}`, true, (random) => shapes.flatMap((shape) => lineRequests(random, shape)));
}

/** Deletes a range of one device, and a whole series of another. */
function deletions(first: string, second: string): Request[] {
  return [
    { sql: `DELETE FROM ${first}.* WHERE time >= ${timeOf(2)} AND time <= ${timeOf(11)}` },
    { sql: `DELETE TIMESERIES ${second}.load` },
  ];
}

const LINE_INPUTS: readonly RowInput[] = [
  lines("integers", {
    fields: (random, row) =>
      `same=7i,${RANGES.map((range, i) => `r${i}=${-100 + (row % 2) * range}i`).join()},any=${random.below(100)}i`,
  }),
  lines("decimals", {
    fields: (random, row) =>
      `whole=${random.below(100)},cents=${(random.below(20_000) - 10_000) / 100},` +
      `mixed=${random.below(1000) / 10 ** (row % 7)},large=${random.below(1000)}e15`,
  }),
  lines("arbitrary doubles", {
    fields: (random, row) =>
      `any=${random.between(-1, 1)},limit=${random.pick(DOUBLES)},rare=${row === 13 ? Math.PI : row / 2}`,
  }),
  lines("negative zeros", {
    fields: (_, row) => `always=-0,zeros=${row % 2 === 0 ? "0" : "-0.0"},rare=${row === 13 ? "-0" : row}`,
  }),
  lines("large INT64 values", {
    fields: (random, row) =>
      `limit=${random.pick(INT64S)}i,high=${2n ** 63n - 1n - BigInt(row)}i,low=${-(2n ** 63n) + BigInt(row)}i,` +
      `odd=${2n ** 53n + BigInt(row)}i,unsigned=${2n ** 62n + BigInt(row)}u`,
  }),
  lines("booleans", { fields: (random) => `yes=t,no=FALSE,any=${random.chance(0.5)}` }),
  lines("strings", { fields: (random, row) => `any=${quoted(random.pick(TEXTS))},own="é${row}",n=${row}i` }),
  lines("integers for a DOUBLE series", { fields: () => "v=0.5", requests: 1 }, { fields: (_, row) => `v=${row}i` }),
  input("line protocol with a field of the wrong type", true, (random) => [
    ...lineRequests(random, {}),
    { lines: times(DEVICES, (i) => `m,host=h${i} load=1.5,count=${i === 1 ? '"x"' : "1i"} 5`), isRefused: true },
  ]),
  lines("several layouts for one device", { fields: anyLayout, requests: 12 }),
  lines("shuffled and late rows", { time: late, isShuffled: true, devices: 12 }),
  lines("duplicate times", { time: repeated }),
  lines("duplicate times in several layouts", { time: repeated, fields: anyLayout, isShuffled: true }),
  lines("more than 1,024 rows of a device over many requests", { time: late, devices: 2, requests: 140 }),
  lines("more than 1,024 rows of a device in requests of 100 rows", { devices: 2, rows: 100, requests: 12 }),
  ...[1, 8, 9, 16, 17, 100, 600].map((rows) =>
    lines(`requests of ${rows} ${rows === 1 ? "row" : "rows"} per device`, { rows, requests: 3, time: late }),
  ),
  lines(
    "requests of changing sizes for the same times",
    ...[1, 17, 8, 600, 9, 100, 1].map((rows) => ({ rows, requests: 1, devices: 2 })),
  ),
  input("line protocol with deletions in between", true, (random, database) => [
    ...lineRequests(random, { requests: 2 }),
    ...deletions(`root.${database}.m.host:h0`, `root.${database}.m.host:h1`),
    ...lineRequests(random, { requests: 2, firstRow: 8 }),
  ]),
];

/** A row with some of the six types that every release has. Its time may be late, or that of an earlier row. */
function singleRow(random: SeededRandom, device: string, row: number): TabletInput {
  const columns: TabletInput["columns"] = [
    { name: "load", type: "DOUBLE", values: [random.pick([row / 4, random.unit(), -0, Number.NaN, ...DOUBLES])] },
    { name: "up", type: "BOOLEAN", values: [random.chance(0.5)] },
    { name: "small", type: "INT32", values: [random.pick([row, -(2 ** 31), 2 ** 31 - 1])] },
    { name: "count", type: "INT64", values: [random.pick([BigInt(row), ...INT64S])] },
    { name: "ratio", type: "FLOAT", values: [random.pick([row / 8, Math.fround(random.unit()), -0])] },
    { name: "state", type: "TEXT", values: [random.pick(TEXTS)] },
  ];
  const time = random.chance(0.2) ? repeated(random) : late(random, row);
  return { device, times: [time], columns: columns.filter((_, i) => i === 0 || random.chance(0.8)) };
}

function singleRows(name: string, requestOf: (rows: readonly TabletInput[]) => Request): RowInput {
  return input(name, false, (random, database) => {
    const device = (i: number) => `root.${database}.d${i % DEVICES}`;
    // The requests have 1 to 37 rows, so the larger ones have several rows of each device.
    const requests = (firstRow: number) =>
      times(10, (request) => requestOf(times(1 + request * 4, (i) => singleRow(random, device(i), firstRow + i))));
    const text: TabletInput = {
      device: device(0),
      times: [1],
      columns: [{ name: "load", type: "TEXT", values: ["x"] }],
    };
    return [
      ...requests(0),
      { ...requestOf([text]), isRefused: true },
      ...deletions(device(0), device(1)),
      ...requests(8),
    ];
  });
}

function insertStatements(random: SeededRandom, database: string): Request[] {
  const device = (i: number) => `root.${database}.d${i}`;
  const orNull = (value: unknown) => (random.chance(0.2) ? "NULL" : value);
  const valuesOf = (row: number) => {
    const time = random.chance(0.2) ? repeated(random) : late(random, row);
    const load = random.pick([row / 4, random.unit()]);
    const others = [random.pick(INT64S), random.chance(0.5), `'${random.pick(TEXTS.slice(0, 6))}'`];
    return `(${[time, load, ...others.map(orNull)].join()})`;
  };
  // This row has no nulls, so it creates all other series.
  const first = `(${timeOf(0)}, 0.5, ${2n ** 53n + 1n}, true, 'first')`;
  const insert = (i: number, rows: readonly string[]) => ({
    sql: `INSERT INTO ${device(i)}(time, load, total, up, state) VALUES ${rows.join()}`,
  });
  return [
    ...[0, 1].map((i): Request => ({ sql: `CREATE TIMESERIES ${device(i)}.total INT64`, isSetup: true })),
    ...[0, 1].flatMap((i) => [insert(i, [first]), ...[1, 8, 17].map((rows) => insert(i, times(rows, valuesOf)))]),
    { sql: `INSERT INTO ${device(0)}(time, load) VALUES (1, 1.5), (2, 'x')`, isRefused: true },
    ...deletions(device(0), device(1)),
    insert(1, [first]),
    ...[0, 1].flatMap((i) => [9, 100, 600 * i + 16].map((rows) => insert(i, times(rows, valuesOf)))),
  ];
}

export const ROW_INPUTS: readonly RowInput[] = [
  ...LINE_INPUTS,
  singleRows("single rows of the client library", (rows) => ({ rows })),
  singleRows("raw tablets of one row", (rawRows) => ({ rawRows })),
  input("INSERT with many rows", false, insertStatements),
];

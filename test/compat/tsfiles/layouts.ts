import type { Column, Device, Plan } from "./plan.ts";
import { hexOf, NULL } from "./points.ts";
import { type List, valuesOf } from "./values.ts";

/** Plans that cover the structure of a file rather than its encodings. */

export function column(type: string, encoding: string, compression: string, list: List, rows?: number): Column {
  const values = valuesOf(type, list).slice(0, rows);
  return { name: `${type}_${encoding}_${compression}`, type, encoding, compression, values };
}

const USUAL: Readonly<Record<string, string>> = {
  INT32: "RLE",
  INT64: "TS_2DIFF",
  FLOAT: "GORILLA",
  DOUBLE: "GORILLA",
};

const usual = (type: string, rows: number): Column => column(type, USUAL[type] ?? "PLAIN", "SNAPPY", "mild", rows);
const few = (rows: number): Column[] => ["INT64", "DOUBLE", "TEXT"].map((type) => usual(type, rows));

function withNulls(whole: Column, isNull: (row: number) => boolean): Column {
  return { ...whole, values: whole.values.map((value, row) => (isNull(row) ? NULL : value)) };
}

/** Three chunk groups per device, very large timestamps, and a multi-level index. */
export function groups(types: readonly string[]): Plan {
  const far = [0n, 1n, 2n ** 53n + 1n, 2n ** 62n];
  const devices: Device[] = [
    { name: "root.groups.all", columns: types.map((type) => usual(type, 50)) },
    { name: "root.groups.far", columns: few(far.length), timeOf: (row) => far[row] ?? 0 },
    ...Array.from({ length: 10 }, (_, at) => ({ name: `root.groups.many.d${at}`, columns: [usual("INT32", 2)] })),
  ];
  return { devices, pagePoints: 16, indexDegree: 3, flushes: [20, 49] };
}

/** Multi-page chunks, then single-page chunks. Nulls cover single values, pages, a chunk, or an entire column. */
export function aligned(types: readonly string[]): Plan {
  const gaps: Readonly<Record<string, (row: number) => boolean>> = {
    PLAIN: (row) => row < 32,
    RLE: (row) => row >= 16 && row < 48,
    TS_2DIFF: (row) => row >= 32,
    GORILLA: () => true,
  };
  const sparse = types.map((type, at) => withNulls(usual(type, 80), (row) => (row + at) % (at + 2) === 0));
  const gapped = Object.entries(gaps).map(([name, gap]) => withNulls(column("INT32", name, "LZ4", "mild", 80), gap));
  const devices: Device[] = [
    { name: "root.aligned.nulls", kind: "aligned", columns: sparse },
    { name: "root.aligned.gaps", kind: "aligned", columns: [usual("INT64", 80), ...gapped] },
    { name: "root.aligned.plain", columns: few(5) },
  ];
  return { devices, pagePoints: 16, flushes: [70] };
}

export function negative(hasAligned: boolean): Plan {
  const far = [-(2n ** 62n), -(2n ** 53n) - 1n, -1n, 0n, 2n ** 53n + 1n, 2n ** 62n];
  const near: Device = { name: "root.negative.near", columns: few(50), timeOf: (row) => (row - 30) * 1000 };
  const devices: Device[] = [near, { name: "root.negative.far", columns: few(6), timeOf: (row) => far[row] ?? 0 }];
  if (hasAligned) devices.push({ ...near, name: "root.negative.aligned", kind: "aligned" });
  return { devices, pagePoints: 16 };
}

/** Only one page, because readers before release 2 lose later pages if the times use GORILLA or CHIMP. */
export function times(timeEncoding: string, kind?: "aligned"): Plan {
  const timeOf = (row: number) => 1_700_000_000_000 + (row + Math.floor(row / 9) * 2) * 1000;
  const device = { name: "root.times.d", columns: [usual("INT32", 40)], timeOf };
  return { devices: [kind === undefined ? device : { ...device, kind }], timeEncoding };
}

/** Before 0.13 names are quoted with `"`, since then with backquotes. */
export function names(quote: string): Plan {
  const quoted = (name: string) => quote + name + quote;
  const measurements = ["温度", quoted("a.b"), quoted("123"), quoted("with space"), quoted("x``y")];
  const columns = measurements.map((name) => ({ ...usual("INT32", 2), name }));
  const paths = ["root.names", "root.names.a.b.c.d", "root.names.设备", `root.names.${quoted("d.1")}`];
  const more = [`root.names.${quoted("007")}.d`, `root.${quoted("a.b")}.${quoted("q``r")}.${quoted("c d")}`];
  return { devices: [...paths, ...more].map((name) => ({ name, columns })) };
}

/** An unquoted name that consists of digits, which only some releases accept. */
export function digits(): Plan {
  return { devices: [{ name: "root.digits.d", columns: [{ ...usual("INT32", 2), name: "456" }] }] };
}

export function tables(types: readonly string[]): Plan {
  const devices = [
    ["north", "m1"],
    ["north", "v1.2 beta"],
    ["south", null],
    [null, "m1"],
    [null, null],
    ["", "null"],
    ["温度", "`x`"],
  ];
  const rows = Array.from({ length: 80 }, (_, row) => devices[row < 40 ? 0 : row % devices.length] ?? []);
  const tag = (name: string, at: number): Column => {
    const values = rows.map((tags) => tags[at] ?? null).map((value) => (value === null ? NULL : hexOf(value)));
    return { ...usual("STRING", 0), name, values };
  };
  // the libraries lowercase column names
  const lower = (it: Column): Column => ({ ...it, name: it.name.toLowerCase() });
  const fields = types.map((type, at) => lower(withNulls(usual(type, 80), (row) => (row + at) % (at + 2) === 0)));
  const plant: Device = { name: "plant", kind: "table", tags: 2, columns: [tag("site", 0), tag("unit", 1), ...fields] };
  const other: Device = { name: "other", kind: "table", tags: 1, columns: [tag("id", 1), lower(usual("INT32", 80))] };
  return { devices: [plant, other], pagePoints: 16, flushes: [60] };
}

export function small(more: Partial<Plan>): Plan {
  return { devices: ["root.small.a", "root.small.b"].map((name) => ({ name, columns: few(50) })), ...more };
}

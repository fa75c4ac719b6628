import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { aligned, column, digits, groups, names, negative, small, tables, times } from "./layouts.ts";
import { compile, fetchJars, JVM, pythonDriver, run } from "./libraries.ts";
import { type Column, carryOut, type Outcome, type Plan, pointsOf } from "./plan.ts";
import { linesOf, writeExpected } from "./points.ts";
import { isFloat, type List } from "./values.ts";

export interface Writer {
  readonly name: string;
  /** The Maven group. Python has none. */
  readonly group?: string;
  /** The subfolders of `java` to compile. */
  readonly api: readonly string[];
}

const [OLD, NEW] = ["org.apache.iotdb", "org.apache.tsfile"];
export const WRITERS: readonly Writer[] = [
  { name: "0.11.4", group: OLD, api: ["before-2", "api-0.12"] },
  { name: "0.12.6", group: OLD, api: ["before-2", "api-0.12"] },
  { name: "0.13.4", group: OLD, api: ["before-2", "aligned", "api-0.13"] },
  { name: "1.0.1", group: OLD, api: ["before-2", "aligned", "api-1.0"] }, // for FREQ, which later releases dropped
  { name: "1.3.2", group: OLD, api: ["before-2", "aligned", "api-1"] },
  { name: "1.1.3", group: NEW, api: ["before-2", "aligned", "api-1"] },
  { name: "2.5.0", group: NEW, api: ["api-2"] },
  { name: "python-2.5.0", api: [] },
];

async function driverOf({ name, group, api }: Writer, work: string): Promise<readonly string[]> {
  if (group === undefined) return pythonDriver();
  const jars = await fetchJars(`writer-${name}`, [`${group}:tsfile:${name}`]);
  const older = (source: string) =>
    source.replaceAll(`${NEW}.enums`, `${NEW}.file.metadata.enums`).replaceAll(NEW, `${OLD}.tsfile`);
  const path = await compile(["writer", ...api], jars, join(work, "classes"), group === OLD ? older : undefined);
  return ["java", "-Xmx256m", ...JVM, "-XX:-OmitStackTraceInFastThrow", "-cp", path, "Driver"];
}

/** A series that is first tried in a file of its own, because one failing series spoils an entire file. */
interface Trial {
  readonly list: List;
  readonly column: Column;
  /** The values were read back as written, or the encoding is lossy by design. */
  readonly isTrue?: boolean;
}

const trial = (type: string, encoding: string, compression: string, list: List, rows?: number): Trial => ({
  list,
  column: column(type, encoding, compression, list, rows),
});
const isScaled = ({ type, encoding }: Column) => isFloat(type) && ["RLE", "TS_2DIFF"].includes(encoding);
const isRounding = ({ column, list }: Trial) => isScaled(column) || (column.encoding === "FREQ" && list !== "common");

function planOf(trials: readonly Trial[], more: Partial<Plan> = {}): Plan {
  const devices = [...Map.groupBy(trials, ({ list }) => list)].map(([list, own]) => ({
    name: `root.values.${list}`,
    columns: own.map((it) => it.column),
  }));
  return { devices, ...more };
}

/** Describes how the points read differ from those written. Returns "" if they are equal. */
function differenceOf(plan: Plan, read: readonly string[]): string {
  const written = pointsOf(plan);
  const [writtenSet, readSet] = [new Set(written), new Set(read)];
  const lost = written.filter((point) => !readSet.has(point));
  const place = lost[0]?.replace(/[^\t]*$/, "") ?? "";
  const added = read.filter((point) => !writtenSet.has(point) && point.startsWith(place));
  if (lost.length === 0 && read.length === written.length) return "";
  const shown = (point = "nothing") => point.replace(/^root\.values\.(?:[^\t]*\t){3}/, "").replaceAll("\t", " ");
  const counts = `${written.length} written, ${read.length} read, ${lost.length} not as written`;
  return `${counts}; first: ${shown(lost[0])} -> ${shown(added[0])}`;
}

/** The files of one library, and the notes on them. */
class Batch {
  readonly notes: string[] = [];
  readonly #driver: readonly string[];
  readonly #work: string;

  constructor(driver: readonly string[], work: string) {
    this.#driver = driver;
    this.#work = work;
  }

  /** Returns the series that can be written and read. */
  async attempt(title: string, trials: readonly Trial[], more: Partial<Plan> = {}): Promise<Trial[]> {
    const wanted = trials.filter((it) => it.column.values.length > 0);
    const outcomes = await carryOut(
      this.#driver,
      wanted.map((it) => planOf([it], more)),
      this.#work,
    );
    const byNote = new Map<string, string[]>();
    const passed = wanted.flatMap((it, at) => {
      const { points, failure } = outcomes[at] ?? {};
      const difference = points === undefined ? "" : differenceOf(planOf([it]), points);
      const general = failure?.replace(new RegExp(`\\b${it.column.type}\\b`, "g"), "TYPE");
      const note = `${title}, ${it.list}: ${general === undefined ? `differs: ${difference}` : `fails in the ${general}`}`;
      if (failure !== undefined || difference !== "") byNote.set(note, [...(byNote.get(note) ?? []), it.column.name]);
      const isRounded = isRounding(it) && points?.length === it.column.values.length;
      return points === undefined ? [] : [{ ...it, isTrue: difference === "" || isRounded }];
    });
    for (const [note, series] of byNote) this.notes.push(`${note}\n    ${series.join(" ")}`);
    return passed;
  }

  async keep(plans: Readonly<Record<string, Plan>>, to: string): Promise<void> {
    const outcomes = await carryOut(this.#driver, Object.values(plans), this.#work);
    for (const [at, [name, plan]] of Object.entries(plans).entries()) {
      const { file, points, failure }: Outcome = outcomes[at] ?? {};
      const isKept = points !== undefined || plan.isOpen || plan.isEncrypted || plan.devices.length === 0;
      if (file !== undefined && isKept) copyFileSync(file, join(to, `${name}.tsfile`));
      if (points !== undefined) writeExpected(join(to, `${name}.expected.zst`), points);
      const difference = points === undefined ? `fails in the ${failure}` : differenceOf(plan, points);
      if (difference !== "") this.notes.push(`${name}.tsfile: ${difference}`);
    }
  }
}

interface Enums {
  readonly types: readonly string[];
  readonly encodings: readonly string[];
  readonly compressions: readonly string[];
}

async function enumsOf([program = "", ...flags]: readonly string[]): Promise<Enums> {
  const lines = linesOf((await run(program, flags)).stdout).filter((line) => line.startsWith("@"));
  const [types = [], encodings = [], compressions = []] = lines.map((line) => line.slice(1).split(" "));
  return { types: types.filter((type) => !["VECTOR", "UNKNOWN"].includes(type)), encodings, compressions };
}

/**
 * Tries each pair of type and encoding with ever easier lists, until one is read back correctly. REGULAR gets only
 * `steps`, because other values take it many seconds and then make its reader throw.
 */
async function encodingTrials(batch: Batch, { types, encodings }: Enums): Promise<Trial[]> {
  const all = types.flatMap((type) => encodings.map((encoding) => trial(type, encoding, "UNCOMPRESSED", "common", 0)));
  const passed: Trial[] = [];
  for (const list of ["common", "mild", "steps", "positive"] as const) {
    const open = all
      .filter((it) => !passed.some(({ column, isTrue }) => isTrue && column.name === it.column.name))
      .filter((it) => list !== "common" || !isScaled(it.column))
      .filter((it) => list === "steps" || it.column.encoding !== "REGULAR")
      .filter((it) => list !== "positive" || it.column.encoding === "SPRINTZ")
      .map(({ column }) => trial(column.type, column.encoding, column.compression, list));
    const before = batch.notes.length;
    passed.push(...(await batch.attempt("encodings", open)));
    // An unsupported pair fails the same way with every list, so only the first note is kept.
    const known = new Set(batch.notes.slice(0, before).map((note) => note.replace(/^.*?:/, "")));
    batch.notes.push(...batch.notes.splice(before).filter((note) => !known.has(note.replace(/^.*?:/, ""))));
  }
  return passed;
}

async function valuePlans(batch: Batch, enums: Enums, isFull: boolean): Promise<Record<string, Plan>> {
  const passed = await encodingTrials(batch, enums);
  const pairs = passed.filter(({ isTrue }) => isTrue);
  const again = (it: Trial, list: List, rows?: number, compression = "UNCOMPRESSED") =>
    trial(it.column.type, it.column.encoding, compression, list, rows);
  const edges = pairs.flatMap((it) => [again(it, "nans"), again(it, "min"), again(it, "overflow")]);
  const wantedEdges = edges.filter((it) =>
    it.list === "overflow" ? isScaled(it.column) : it.column.encoding !== "REGULAR",
  );
  const paged = { pagePoints: isFull ? 70 : 13 };
  const pages = pairs.map((it) => again(it, it.list, isFull ? undefined : 30));
  const compressed = pairs
    .filter((it) => isFull || it.column.encoding === "PLAIN")
    .flatMap((it) => enums.compressions.map((compression) => again(it, it.list, isFull ? undefined : 45, compression)));
  const untrue = passed.filter(({ isTrue }) => !isTrue);
  return {
    encodings: planOf(pairs),
    ...(untrue.length > 0 ? { misread: planOf(untrue) } : {}),
    edges: planOf(await batch.attempt("edges", wantedEdges)),
    pages: planOf(await batch.attempt("pages", pages, paged), paged),
    compressions: planOf(await batch.attempt("compressions", compressed)),
  };
}

function layoutPlans({ name, api }: Writer, types: readonly string[], encodings: readonly string[]) {
  const plans: Record<string, Plan> = {
    groups: groups(types),
    names: names(name.startsWith("0.12") ? '"' : "`"),
    digits: digits(),
    empty: { devices: [] },
    open: small({ isOpen: true, flushes: [20, 40], pagePoints: 16 }),
  };
  const hasAligned = api.includes("aligned") || api.includes("api-2");
  plans["negative"] = negative(hasAligned);
  for (const encoding of encodings.filter((it) => it !== "TS_2DIFF" && it !== "FREQ"))
    plans[`times-${encoding}`] = times(encoding);
  if (hasAligned) Object.assign(plans, { aligned: aligned(types), "aligned-times-PLAIN": times("PLAIN", "aligned") });
  if (name.endsWith("2.5.0")) plans["table"] = tables(types);
  if (name === "2.5.0") plans["encrypted"] = small({ isEncrypted: true });
  return plans;
}

export async function makeFiles(writer: Writer, to: string, work: string, isFull: boolean): Promise<void> {
  mkdirSync(to, { recursive: true });
  const driver = await driverOf(writer, work);
  const batch = new Batch(driver, work);
  if (writer.name === "0.11.4") return batch.keep({ [writer.name]: small({}) }, to);
  const enums = await enumsOf(driver);
  const values = await valuePlans(batch, enums, isFull);
  const types = enums.types.filter((type) => type !== "OBJECT");
  const plans = Object.entries({ ...values, ...layoutPlans(writer, types, enums.encodings) });
  await batch.keep(Object.fromEntries(plans.map(([name, plan]) => [`${writer.name}-${name}`, plan])), to);
  const head = Object.entries(enums).map(([name, members]) => `${name}: ${members.join(" ")}`);
  writeFileSync(join(to, `${writer.name}.notes.txt`), `${[...head, "", ...batch.notes].join("\n")}\n`);
}

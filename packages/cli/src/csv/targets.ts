import { inLanes } from "@ringtide/backup";
import { type Session, sql } from "@ringtide/client";
import { asRingtideError, hasCode, splitPath, splitSeries } from "@ringtide/common";
import { ownPath } from "@ringtide/sql";
import type { SeriesTypeName } from "@ringtide/tsfile";
import { Refusal, shown } from "./options.ts";
import type { Plan, PlannedColumn } from "./plan.ts";
import type { CsvRecord } from "./records.ts";
import type { TimeReader } from "./times.ts";
import { nodeOf } from "./titles.ts";
import { type ValueReader, valueReader } from "./values.ts";

/** A device, and the columns of the file that go to it. */
export interface Target {
  readonly device: string;
  readonly columns: readonly TargetColumn[];
}

interface TargetColumn {
  readonly at: number;
  readonly name: string;
  readonly measurement: string;
  readonly type: SeriesTypeName;
  readonly read: ValueReader;
}

interface TargetParts {
  readonly session: Session;
  readonly plan: Plan;
  readonly times: TimeReader;
  readonly into: string | undefined;
  readonly say: (line: string) => void;
}

const QUERIES_AT_ONCE = 8;
/** With more devices than this, the cluster is asked for their types again. */
const MAX_KNOWN_DEVICES = 50_000;

/** Knows where the values of a row go, and as which type: that of the title, of the series, or of all values. */
export class Targets {
  readonly #parts: TargetParts;
  /** By the text in the column Device, or by "" without one. */
  readonly #known = new Map<string, readonly Target[] | Refusal>();
  /** Devices share their columns. */
  readonly #columns = new Map<string, TargetColumn>();

  constructor(parts: TargetParts) {
    this.#parts = parts;
  }

  /** Has to be awaited before `of` is asked for these records. */
  async learn(records: readonly CsvRecord[]): Promise<void> {
    if (this.#known.size > MAX_KNOWN_DEVICES) this.#known.clear();
    const keys = new Set(records.map((record) => this.#keyOf(record)).filter((key) => !this.#known.has(key)));
    await inLanes(keys, QUERIES_AT_ONCE, async (key) => {
      // A part of a text would keep the whole piece of the file in memory.
      const copy = Buffer.from(key).toString();
      this.#known.set(copy, await this.#find(copy));
    });
  }

  of(record: CsvRecord): readonly Target[] | Refusal {
    return this.#known.get(this.#keyOf(record)) as readonly Target[] | Refusal;
  }

  #keyOf({ fields }: CsvRecord): string {
    const { deviceAt } = this.#parts.plan;
    return deviceAt === undefined ? "" : (fields[deviceAt] ?? "");
  }

  async #find(key: string): Promise<readonly Target[] | Refusal> {
    const { columns, deviceAt } = this.#parts.plan;
    const named = deviceAt === undefined ? "" : deviceOf(key.trim(), this.#parts.into);
    if (named instanceof Refusal) return named;
    const targets: Target[] = [];
    await inLanes(
      Map.groupBy(columns, ({ device }) => device ?? named),
      QUERIES_AT_ONCE,
      async ([device, own]) => {
        const types = own.every(({ type }) => type !== undefined) ? undefined : await this.#typesOf(device);
        const columns = own.map((column) => this.#column(column, types?.get(`${device}.${column.measurement}`)));
        targets.push({ device, columns });
      },
    );
    return targets;
  }

  #column(column: PlannedColumn, existing: SeriesTypeName | undefined): TargetColumn {
    const { plan, times, say } = this.#parts;
    const { at, name, measurement, whyText } = column;
    const type = column.type ?? existing ?? column.inferred;
    const known = this.#columns.get(`${at} ${type}`);
    if (known !== undefined) return known;
    if (column.type === undefined && existing === undefined && whyText !== undefined)
      say(
        `${plan.file.path}: ${name} becomes TEXT, because ${whyText}. For numbers, delete the series and write the title ${name}(DOUBLE)`,
      );
    const made = { at, name, measurement, type, read: valueReader(type, column, times) };
    this.#columns.set(`${at} ${type}`, made);
    return made;
  }

  /** None for a user who may write and not look, and for a name that only tablets can say. */
  async #typesOf(device: string): Promise<ReadonlyMap<string, SeriesTypeName>> {
    const { session, plan } = this.#parts;
    const types = new Map<string, SeriesTypeName>();
    try {
      const result = await session.execute(sql`SHOW TIMESERIES ${sql.path(device)}`, { signal: plan.file.signal });
      const names = result.columns.map(({ name }) => name.toLowerCase());
      for await (const { values } of result) {
        const [path, alias] = [String(values[0]), values[names.indexOf("alias")]];
        const type = values[names.indexOf("datatype")] as SeriesTypeName;
        types.set(path, type);
        if (typeof alias === "string") types.set(`${splitSeries(path).device}.${alias}`, type);
      }
    } catch (error) {
      if (!hasCode(error, "NO_PERMISSION", "PATH_INVALID", "PATH_NOT_FOUND", "SQL_SYNTAX")) throw error;
    }
    return types;
  }
}

function deviceOf(text: string, into: string | undefined): string | Refusal {
  if (text === "") return new Refusal("the row has no device");
  const isPath = text.startsWith("root.");
  if (isPath === (into !== undefined))
    return new Refusal(`the device ${shown(text)} ${isPath ? "is a path: leave out" : "is no path: it needs"} --into`);
  const device = isPath ? ownPath(text) : `${into}.${nodeOf(text)}`;
  try {
    splitPath(device);
    return device;
  } catch (error) {
    return new Refusal(asRingtideError(error).message);
  }
}

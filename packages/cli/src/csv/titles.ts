import { asRingtideError, isNode, quotedNode, splitSeries } from "@ringtide/common";
import { ownPath } from "@ringtide/sql";
import type { SeriesTypeName } from "@ringtide/tsfile";
import type { Layout } from "./layout.ts";
import { shown } from "./options.ts";
import { hasReasons } from "./reason-title.ts";
import { unreadable } from "./text.ts";

const TYPED = /^(.*?)\s?[(\uff08](BOOLEAN|INT32|INT64|FLOAT|DOUBLE|TEXT|STRING|DATE|TIMESTAMP|BLOB|OBJECT)[)\uff09]$/s;
const DEVICE = /^device(?:\((?:TEXT|STRING)\))?$/i;

/** A column of values. */
export interface Title {
  readonly at: number;
  /** As in the file, without the type. */
  readonly name: string;
  /** Undefined: each row names it. */
  readonly device: string | undefined;
  readonly measurement: string;
  readonly type: SeriesTypeName | undefined;
}

export interface Titles {
  readonly columns: readonly Title[];
  readonly deviceAt: number | undefined;
  /** The columns of types that the cluster cannot keep. */
  readonly foreign: readonly string[];
  /** The places of the columns without a title. */
  readonly untitled: readonly number[];
  /** True for the two forms that IoTDB's tool and export-csv.sh write. */
  readonly isExported: boolean;
}

/** The node of a path for any name. */
export function nodeOf(name: string): string {
  const own = /^`.+`$/s.test(name) ? ownPath(name) : name;
  return isNode(own) ? own : quotedNode(name);
}

/** Says which series each column is. */
export function titlesOf(path: string, layout: Layout, into: string | undefined): Titles {
  const { titles, timeAt, clockAt } = layout;
  const refuse = (what: string) => unreadable(path, `line ${titles.line}: ${what}`);
  const names = titles.fields.map((field) => field.trim());
  const first = hasReasons(layout) ? 1 : 0;
  const deviceAt = names.findIndex((name) => DEVICE.test(name));
  const [columns, foreign, untitled]: [Title[], string[], number[]] = [[], [], []];
  const taken = new Set<string>();
  for (const [at, title] of names.entries()) {
    if (at < first || at === timeAt || at === clockAt || at === deviceAt) continue;
    const [, name = title, type] = TYPED.exec(title) ?? [];
    if (name === "") untitled.push(at);
    else if (type === "OBJECT") foreign.push(`${name}: there is no type OBJECT`);
    else {
      const series = seriesOf(name, deviceAt >= 0, into);
      if (typeof series === "string") throw refuse(series);
      const key = `${series.device}.${series.measurement}`;
      if (taken.has(key)) throw refuse(`the title ${shown(name)} is there twice: rename or remove one column`);
      taken.add(key);
      columns.push({ at, name, ...series, type: type as SeriesTypeName | undefined });
    }
  }
  const hasPaths = deviceAt === timeAt + 1 || columns.every(({ name }) => name.startsWith("root."));
  const isExported = names[first] === "Time" && into === undefined && hasPaths;
  return { columns, deviceAt: deviceAt < 0 ? undefined : deviceAt, foreign, untitled, isExported };
}

/** A text says why there is none. */
function seriesOf(name: string, hasDevices: boolean, into: string | undefined) {
  const isPath = name.startsWith("root.");
  if (isPath && (hasDevices || into !== undefined))
    return `the title ${shown(name)} has its device, so ${hasDevices ? "the column Device" : "--into"} cannot name one`;
  if (hasDevices) return { device: undefined, measurement: nodeOf(name) };
  if (!isPath && into === undefined)
    return `the title ${shown(name)} is no path: name the device, as in --into root.plant.d1 (INTO in the shell)`;
  try {
    return splitSeries(isPath ? ownPath(name) : `${into}.${nodeOf(name)}`);
  } catch (error) {
    return asRingtideError(error).message;
  }
}

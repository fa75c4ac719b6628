import type { ClusterApi, Written } from "@ringtide/cluster";
import { type BrokenRule, hasCode, PathPattern, type RequestId, RingtideError, splitSeries } from "@ringtide/common";
import type { Alteration, Pairs, SeriesDefinition, SeriesProperties } from "@ringtide/engine";
import { type Note, plainNote } from "@ringtide/query";
import {
  type AlterTimeseriesStatement,
  type CreateTimeseriesStatement,
  encodingsFor,
  NO_RENAMING,
  type Statement,
  type WrittenAlteration,
  type WrittenProperties,
} from "@ringtide/sql";
import { SeriesType, type TypeChange, typedAs } from "@ringtide/tsfile";
import type { Dialect } from "./dialects/dialect.ts";

/** The series of one device are created atomically. */
export async function createSeries(
  cluster: ClusterApi,
  request: RequestId | undefined,
  statements: readonly CreateTimeseriesStatement[],
  isAligned: boolean,
): Promise<Written & { readonly notes?: readonly Note[] }> {
  const wanted = statements.map(definitionOf);
  const series = wanted.map((one) => ({ ...one, isAligned }));
  const written = await cluster.data.write({ kind: "series", series }, request);
  const isPlain = wanted.every((one) => (one.alias ?? one.tags ?? one.attributes ?? one.settings) === undefined);
  const note = isPlain && !isAligned ? noteOnExpiry(cluster, statements[0]?.path ?? "") : undefined;
  return note === undefined ? written : { ...written, notes: [plainNote(note)] };
}

/** Expiry removes a device without live points even if it never had any, and the declared type is then lost. */
function noteOnExpiry({ metaState, expiry }: ClusterApi, path: string): string | undefined {
  const database = metaState.storageGroupOf(path);
  if (database === undefined || !expiry.createsSeries || !metaState.expiresSeries(database)) return undefined;
  if (metaState.ttlMsOf(splitSeries(path).device) === undefined) return undefined;
  return `${database} has EXPIRE_SERIES, so this series is removed while its device has no points, and the next write then chooses its type. To keep it, give a series of the device a tag or an attribute`;
}

/** With `aliasesCount`, the path may end in an alias instead of a measurement. */
export async function alterSeries(
  cluster: ClusterApi,
  request: RequestId | undefined,
  { path, alteration }: AlterTimeseriesStatement,
  aliasesCount: boolean,
): Promise<Written> {
  const write = { kind: "alterSeries", path, alteration: alterationOf(alteration), aliasesCount } as const;
  return cluster.data.write(write, request).catch((error: unknown) => {
    const isOfSeries =
      alteration.kind === "rename" && (path === alteration.from || path.endsWith(`.${alteration.from}`));
    if (!isOfSeries || !hasCode(error, "PROPERTY_INVALID")) throw error;
    const message = `${error.message}. RENAME changes the key of a tag or an attribute, and ${NO_RENAMING}`;
    throw new RingtideError(error.code, message, { details: error.details, cause: error });
  });
}

const OTHER_TYPES: Readonly<Record<TypeChange, string>> = {
  integerToDouble: "neither INT32 nor INT64. To widen FLOAT series, add FROM FLOAT",
  int32ToInt64: "not INT32",
  floatToDouble: "not FLOAT",
};

/** Executes SET DATA TYPE. `affected` includes series that had the type before, so a retry returns the same count. */
export async function widenSeries(
  cluster: ClusterApi,
  { path, change: written }: Extract<Statement, { kind: "widenTimeseries" }>,
  { rules }: Dialect,
): Promise<{ readonly affected: number; readonly notes: readonly Note[] }> {
  // The change is irreversible, so a path without wildcards names one series in every dialect.
  const pattern = rules.fixesDepth || new PathPattern(path).isExact ? `${path}!` : path;
  let change: TypeChange = written ?? "integerToDouble";
  let report = await cluster.data.widen({ pattern, change });
  // Scripts for earlier releases rely on a pattern that matches integers leaving FLOAT series unchanged.
  // Former FLOAT series do not count, because an interrupted run of this statement may have widened them.
  const otherNumbers = report.doubles - (report.formerFloats ?? 0) + report.refused;
  if (written === undefined && otherNumbers === 0 && report.others > 0) {
    change = "floatToDouble";
    report = await cluster.data.widen({ pattern, change });
  }
  const { doubles, others, refused, refusals } = report;
  const [first] = refusals.toSorted((a, b) => (a.path < b.path ? -1 : 1));
  if (first !== undefined) {
    const totals =
      refused + doubles > 1 ? `. ${refused} series kept the type INT64, and ${doubles} are DOUBLE now` : "";
    throw new RingtideError("VALUE_OUT_OF_RANGE", `${first.path}: ${first.reason}${totals}`, {
      details: { path: first.path },
    });
  }
  if (doubles + others === 0)
    throw new RingtideError("PATH_NOT_FOUND", `no series ${path} exists`, { details: { path } });
  if (doubles === 0) {
    const message = `${path} is ${written === undefined ? "not numeric" : OTHER_TYPES[written]}, so its type stays. Use SELECT … INTO to copy its points to a new series`;
    throw new RingtideError("UNSUPPORTED", message);
  }
  return {
    affected: doubles,
    notes: others === 0 ? [] : [plainNote(`skipped ${others} series whose type is ${OTHER_TYPES[change]}`)],
  };
}

function alterationOf(written: WrittenAlteration): Alteration {
  if (written.kind === "upsert") return { kind: "upsert", ...propertiesOf(written) };
  return "pairs" in written ? { ...written, pairs: new Map(written.pairs) } : written;
}

function propertiesOf({ alias, tags, attributes }: WrittenProperties): SeriesProperties {
  return { alias, tags: tags && new Map(tags), attributes: attributes && new Map(attributes) };
}

function definitionOf(statement: CreateTimeseriesStatement): SeriesDefinition {
  const { path, type, encoding = "", compression = "" } = statement;
  checkEncoding(path, type, encoding);
  const settings = settingsOf(statement);
  return { path, ...typedAs(SeriesType[type]), encoding, compression, ...propertiesOf(statement), settings };
}

/** Throws PROPERTY_INVALID for an encoding that no IoTDB release accepts for the type. Empty means the default. */
export function checkEncoding(path: string, type: string, encoding: string): void {
  const fitting = encodingsFor(type);
  if (encoding === "" || fitting.includes(encoding)) return;
  const message = `${path}: the encoding ${encoding} is not valid for ${type}; use one of ${fitting.join(", ")}`;
  throw new RingtideError("PROPERTY_INVALID", message, {
    details: { rule: "encodingOfType", path, encoding, type } satisfies BrokenRule,
  });
}

function settingsOf({ path, settings: written }: CreateTimeseriesStatement): Pairs | undefined {
  if (written === undefined) return undefined;
  // Later IoTDB releases use the name DEADBAND for LOSS.
  const settings = new Map(written.map(([key, value]) => [key.toUpperCase().replace(/^DEADBAND$/, "LOSS"), value]));
  if (settings.get("LOSS")?.toUpperCase() !== "SDT") return settings;
  checkDeadband(path, settings);
  return settings.set("LOSS", "SDT");
}

/** Throws DEADBAND_INVALID unless the settings of LOSS=SDT are complete and in range. */
function checkDeadband(path: string, settings: Pairs): void {
  type Broken = Extract<BrokenRule, { rule: "deadbandSetting" }>;
  const invalid = (setting: Broken["setting"], problem: Broken["problem"], reason: string) =>
    new RingtideError("DEADBAND_INVALID", `${path}: ${setting} ${reason}`, {
      details: { rule: "deadbandSetting", path, setting, problem } satisfies Broken,
    });
  const deviation = settings.get("COMPDEV");
  if (deviation === undefined) throw invalid("COMPDEV", "missing", "is missing");
  if (deviation.trim() === "" || Number.isNaN(Number(deviation)))
    throw invalid("COMPDEV", "malformed", "is not a number");
  if (Number(deviation) < 0) throw invalid("COMPDEV", "negative", "is negative");
  const times = { COMPMINTIME: 0n, COMPMAXTIME: 2n ** 63n - 1n };
  for (const key of ["COMPMINTIME", "COMPMAXTIME"] as const) {
    const text = settings.get(key);
    if (text === undefined) continue;
    if (!/^[+-]?\d{1,19}$/.test(text)) throw invalid(key, "malformed", "is not an integer");
    times[key] = BigInt(text);
    if (times[key] < 0n) throw invalid(key, "negative", "is negative");
  }
  if (times.COMPMAXTIME <= times.COMPMINTIME)
    throw invalid("COMPMAXTIME", "notAboveMinimum", "must be greater than COMPMINTIME");
}

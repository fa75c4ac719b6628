import { hash } from "node:crypto";
import type { SeriesTypeName } from "@ringtide/tsfile";
import { ownText, type ReadOptions, shown } from "../options.ts";
import { columnsNamed } from "../parsing/layout.ts";
import type { CsvRecord } from "../parsing/records.ts";
import { unreadable } from "../parsing/text-file.ts";

/* Derives the role and type of each column from the annotations and the header of one of InfluxDB's tables. */

/** `tagSet` holds tags such as `host=a,dc=b`. `fieldName` and `value` are Flux's `_field` and `_value`. */
type Role = "measurement" | "tag" | "tagSet" | "time" | "field" | "fieldName" | "value" | "ignored";

interface Declared {
  readonly name: string;
  /** The annotated data type, or "". */
  readonly datatype: string;
  /** The part of the data type after its colon. */
  readonly format: string;
  /** Replaces an empty field. */
  readonly fallback: string;
  readonly isGrouped?: boolean;
  /** The fallback has the placeholders of #concat. */
  readonly isTemplate?: boolean;
}

export interface Column extends Declared {
  readonly at: number;
  readonly role: Role;
}

export interface Table {
  /** The annotations and the header as they are in the file. */
  readonly heading: string;
  /** Equal for tables with the same heading. */
  readonly id: string;
  /** The number of columns in the file. Those of #constant and #concat follow them. */
  readonly width: number;
  /** A space follows each separator, and is not part of the field. */
  readonly isPadded: boolean;
  readonly columns: readonly Column[];
  /** The columns that select a row's series. */
  readonly keys: readonly Column[];
  readonly values: readonly Column[];
  readonly time: Column;
  readonly fieldNameAt: number | undefined;
  readonly zone: string | undefined;
}

const TYPES =
  /^(?:|measurement|tag|dateTime|time|field|ignored?|string|double|long|unsignedLong|boolean|duration|base64Binary)$/;
const TYPED_NAME = /^([^|]*)\|([a-zA-Z\d]+(?::[^|]*)?)(?:\|(.*))?$/s;
const ANNOTATION = /^\s*#(datatype|group|default|constant|concat|timezone)(?: +(.*))?$/is;
const FLUX_ROLES = new Map<string, Role>([
  ["_measurement", "measurement"],
  ["_field", "fieldName"],
  ["_value", "value"],
  ["_time", "time"],
  ["_start", "ignored"],
  ["_stop", "ignored"],
]);

/** Returns the kind of an annotation row. Other rows that start with `#` are comments. */
export function annotationOf({ fields }: CsvRecord): string | undefined {
  return ANNOTATION.exec(fields[0] ?? "")?.[1]?.toLowerCase();
}

/** The first cell follows the annotation's name after a space, or is empty. */
function cellsOf({ fields }: CsvRecord): readonly string[] {
  return [ANNOTATION.exec(fields[0] ?? "")?.[2] ?? "", ...fields.slice(1).map((field) => field.trimStart())];
}

/** Returns the index of the time in a header of InfluxQL's CSV, or -1 for another row. */
function influxQlTimeAt([first, second, third]: readonly string[]): number {
  if (first?.trim() !== "name") return -1;
  if (second?.trim() === "time") return 1;
  return second?.trim() === "tags" && third?.trim() === "time" ? 2 : -1;
}

/** True for the header of a query result, which needs no annotations. */
export function isResultHeader({ text, fields }: CsvRecord): boolean {
  if (influxQlTimeAt(fields) >= 0) return true;
  if (fields.length === 3 && fields[1] === "error" && fields[2] === "reference") return true;
  const has = (name: string) => text.includes(name) && fields.some((field) => field.trim() === name);
  return (has("_measurement") && has("_time")) || (has("result") && has("table") && fields[0] === "");
}

/** True for a header such as `host|tag,time|dateTime`. */
export function isTypedHeader({ fields }: CsvRecord): boolean {
  return fields.length > 1 && fields.some((field) => /\|(?:measurement|dateTime)(?:$|[:|])/.test(field));
}

function declared(name: string, type: string, fallback: string): Declared {
  const [datatype = "", ...format] = type.split(":");
  return {
    name: ownText(name.trim()),
    datatype: datatype.trim(),
    format: ownText(format.join(":")),
    fallback: ownText(fallback),
  };
}

function declaredColumns(annotations: readonly CsvRecord[], header: CsvRecord): Declared[] {
  const [types, groups, defaults] = ["datatype", "group", "default"].map((kind) => {
    const row = annotations.findLast((one) => annotationOf(one) === kind);
    return row && cellsOf(row);
  });
  const columns = header.fields.map((label, at): Declared => {
    // In a query result, a vertical bar is part of the name.
    const isPlain = Boolean(types?.[at]) || (annotations.length === 0 && !isTypedHeader(header));
    const [, name = label, type = types?.[at] ?? "", fallback = defaults?.[at] ?? ""] =
      (isPlain ? null : TYPED_NAME.exec(label)) ?? [];
    return { ...declared(name, type, fallback), isGrouped: /true/i.test(groups?.[at] ?? "") };
  });
  for (const row of annotations) {
    const kind = annotationOf(row);
    if (kind !== "constant" && kind !== "concat") continue;
    const cells = cellsOf(row);
    const [type = "", name = "", value = ""] = cells[0] === "" ? cells.slice(1) : cells;
    const isUnnamed = value === "" && /^(?:measurement|dateTime|time)\b/.test(type);
    const column = isUnnamed ? declared(`#${kind}`, type, name) : declared(name, type, value);
    columns.push({ ...column, isTemplate: kind === "concat" });
  }
  return columns;
}

function roleOf({ name, datatype, isGrouped }: Declared, at: number, names: readonly string[]): Role {
  if (name === "" || datatype.startsWith("ignore")) return "ignored";
  if (datatype === "measurement" || datatype === "tag") return datatype;
  const timeAt = influxQlTimeAt(names);
  if (datatype === "" && timeAt >= 0) {
    if (at >= timeAt) return at === timeAt ? "time" : "field";
    return at === 0 ? "measurement" : "tagSet";
  }
  if ((name === "result" || name === "table") && at === names.indexOf(name)) {
    const isFlux = names[0] === "" || names.includes("_time");
    if (isFlux && names.includes("result") && names.includes("table")) return "ignored";
  }
  const known = FLUX_ROLES.get(name);
  if (known !== undefined) return known;
  if (datatype === "dateTime" || datatype === "time") return "time";
  // Flux's group() removes tags from the group key.
  const isBesideValue = (datatype === "" || datatype === "string") && names.includes("_field");
  return isGrouped === true || isBesideValue ? "tag" : "field";
}

/** Returns the type that --type gives to a field. */
export function givenType({ columnTypes }: ReadOptions, name: string): SeriesTypeName | undefined {
  return columnTypes?.findLast(([column]) => column === name)?.[1];
}

/** Tables have different columns, so a list may name some that this table lacks. */
export function listedColumns(names: readonly string[], list: string | undefined): readonly number[] {
  if (list === undefined) return [];
  return columnsNamed(names, list) ?? list.split(",").flatMap((name) => columnsNamed(names, name.trim()) ?? []);
}

function withRoles(all: readonly Declared[], options: ReadOptions): readonly Column[] {
  const names = all.map(({ name }) => name);
  const roles = all.map((column, at) => roleOf(column, at, names));
  for (const at of listedColumns(names, options.tagColumn)) roles[at] = "tag";
  for (const list of options.skipped ?? []) for (const at of listedColumns(names, list)) roles[at] = "ignored";
  const [timeAt = roles[names.indexOf("_time")] === "time" ? names.indexOf("_time") : roles.lastIndexOf("time")] =
    listedColumns(names, options.timeColumn);
  if (timeAt >= 0) roles[timeAt] = "time";
  const columns = all.map((column, at) => ({ ...column, at, role: roles[at] as Role }));
  // Further times are stored as text.
  return columns.map((column) =>
    column.role === "time" && column.at !== timeAt ? { ...column, role: "field" } : column,
  );
}

function zoneOf(annotations: readonly CsvRecord[]): string | undefined {
  const row = annotations.findLast((one) => annotationOf(one) === "timezone");
  const zone = row && cellsOf(row).join("").trim();
  if (zone?.toLowerCase() === "local") return Intl.DateTimeFormat().resolvedOptions().timeZone;
  return zone?.replace(/^([+-]\d\d)(\d\d)$/, "$1:$2") || undefined;
}

/** Throws CSV_UNREADABLE if the table's rows cannot become points. */
export function tableOf(
  path: string,
  annotations: readonly CsvRecord[],
  header: CsvRecord,
  options: ReadOptions,
): Table {
  const refuse = (what: string) => unreadable(path, `line ${header.line}: ${what}`);
  const columns = withRoles(declaredColumns(annotations, header), options);
  const having = (...roles: readonly Role[]) => columns.filter(({ role }) => roles.includes(role));
  const [time] = having("time");
  const values = having("field", "value");
  const unknown = columns.find(({ datatype, role }) => role !== "ignored" && !TYPES.test(datatype));
  if (unknown !== undefined)
    throw refuse(`column ${shown(unknown.name)} has the unknown type ${shown(unknown.datatype)}`);
  if (time === undefined && header.fields.includes("error") && header.fields.includes("reference"))
    throw refuse("the query failed, so the file is incomplete. The next line has InfluxDB's error");
  if (time === undefined && annotations.length > 0 && columns.every(({ datatype }) => datatype === ""))
    throw refuse(`${shown(header.text)} is read as the header, but has no #datatype above it and no time column`);
  if (time === undefined) throw refuse("the table has no time column: name one with --time-column");
  if (values.length === 0) throw refuse("the table has no field");
  const seen = new Set<string>();
  const twice = values.find(({ name }) => seen.size === seen.add(name).size);
  if (twice !== undefined) throw refuse(`the column ${shown(twice.name)} appears twice`);
  if (having("measurement").length === 0 && options.measurement === undefined)
    throw refuse("the table has no measurement: name it with --measurement");
  const heading = [...annotations, header].map(({ text }) => text).join("\n");
  return {
    heading,
    id: hash("sha256", heading, "base64").slice(0, 12),
    width: header.fields.length,
    isPadded: header.fields.length > 1 && header.fields.slice(1).every((field) => field.startsWith(" ")),
    columns,
    keys: having("measurement", "tag", "tagSet", "fieldName"),
    values,
    time,
    fieldNameAt: having("fieldName")[0]?.at,
    zone: options.zone ?? zoneOf(annotations),
  };
}

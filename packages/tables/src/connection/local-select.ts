/* The SELECT statements that need the connection's state, or that drivers send so often that no engine should start. */
import type { BoundStatement, Parameter, ResultColumn, SettingValues } from "../base/executor.ts";
import { DATABASE } from "../base/names.ts";
import { formatAt, int32, message, valueFields } from "../protocol/messages.ts";
import { decodeText } from "../protocol/reader.ts";
import { VERSION_TEXT } from "../settings/definitions.ts";
import { onOrOff } from "../settings/formats.ts";
import { findValue, settingValue, statementSettings } from "../settings/values.ts";
import type { TokenStream } from "./token-stream.ts";

export const TEXT = { typeOid: 25, typeSize: -1, typeModifier: -1 };
const NAME = { typeOid: 19, typeSize: 64, typeModifier: -1 };
const INT4 = { typeOid: 23, typeSize: 4, typeModifier: -1 };
const MAX_COLUMNS = 100;

interface Context {
  readonly processId: number;
  readonly settings: SettingValues;
  set(name: string, value: string | undefined, isLocal: boolean): string;
}

/** Undefined is NULL. */
type Value = string | undefined;
type Binding = Pick<BoundStatement, "parameters" | "formats">;
type Evaluate = (context: Context, values: readonly Value[]) => Value;

export interface SelectItem {
  readonly column: ResultColumn;
  /** Constants, or indexes of parameters. */
  readonly operands: readonly (string | number)[];
  readonly evaluate: Evaluate;
}

const isTrue = (value: Value): boolean => onOrOff(value ?? "") === "on";
const user: Evaluate = ({ settings }) => settings["session_authorization"];
const schema: Evaluate = ({ settings }) => (statementSettings(settings).searchPath ?? ["public"])[0];
const getSetting: Evaluate = ({ settings }, [name = "", mayBeMissing]) =>
  isTrue(mayBeMissing) ? findValue(settings, name) : settingValue(settings, name);

/** By name and, for a call with parentheses, the number of arguments. */
const FUNCTIONS = new Map<string, readonly [typeof TEXT, Evaluate]>([
  ["current_catalog", [NAME, () => DATABASE]],
  ["current_database/0", [NAME, () => DATABASE]],
  ["current_schema", [NAME, schema]],
  ["current_schema/0", [NAME, schema]],
  ["current_setting/1", [TEXT, getSetting]],
  ["current_setting/2", [TEXT, getSetting]],
  ["current_user", [NAME, user]],
  ["pg_advisory_unlock_all/0", [TEXT, () => ""]],
  ["pg_backend_pid/0", [INT4, ({ processId }) => String(processId)]],
  ["session_user", [NAME, user]],
  ["set_config/3", [TEXT, (context, [name = "", value, isLocal]) => context.set(name, value, isTrue(isLocal))]],
  ["version/0", [TEXT, () => VERSION_TEXT]],
]);

/** Undefined if the statement needs an engine. */
export function parseLocalSelect(input: TokenStream): SelectItem[] | undefined {
  const items = input.list(",", () => parseItem(input));
  if (input.next !== undefined || items.length > MAX_COLUMNS) return undefined;
  return items.every((item) => item !== undefined) ? items : undefined;
}

function parseItem(input: TokenStream): SelectItem | undefined {
  const aliasOr = (name: string): string => (input.accept("as") ? input.name() : name);
  const number = input.take("number");
  if (number !== undefined) {
    if (!/^(0|[1-9]\d{0,8})$/.test(number)) return undefined;
    return { column: { ...INT4, name: aliasOr("?column?") }, operands: [], evaluate: () => number };
  }
  input.accept("pg_catalog .");
  const name = input.take("word") ?? "";
  const opening = input.accept("( )", "(");
  const operands = opening === "(" ? input.list(",", () => parseOperand(input)) : [];
  if (!operands.every((operand) => operand !== undefined) || (opening === "(" && !input.accept(")"))) return undefined;
  const found = FUNCTIONS.get(opening === undefined ? name : `${name}/${operands.length}`);
  return found && { column: { ...found[0], name: aliasOr(name) }, operands, evaluate: found[1] };
}

function parseOperand(input: TokenStream): string | number | undefined {
  const parameter = input.take("parameter");
  return parameter ? Number(parameter.slice(1)) - 1 : (input.take("string") ?? input.accept("true", "false"));
}

export function selectRow(items: readonly SelectItem[], context: Context, { parameters, formats }: Binding): Buffer {
  const values = items.map(({ column, operands, evaluate }, index) => {
    const texts = operands.map((operand) => (typeof operand === "string" ? operand : textOf(parameters[operand])));
    const value = evaluate(context, texts);
    if (column.typeOid === INT4.typeOid && formatAt(formats, index) === "binary") return int32(Number(value));
    return value === undefined ? null : Buffer.from(value);
  });
  return message("D", valueFields(values)); // DataRow
}

function textOf(parameter: Parameter | undefined): Value {
  if (!parameter?.bytes) return undefined;
  const isBinaryBoolean = parameter.bytes.length === 1 && Number(parameter.bytes[0]) <= 1;
  return isBinaryBoolean ? String(parameter.bytes[0]) : decodeText(parameter.bytes);
}

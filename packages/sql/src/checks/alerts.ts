/* Validates CREATE ALERT, and builds its syntax tree. */

import { TICKS_PER_MS } from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { CreateAlertStatement, Expression, ParseOptions, PathText, Place } from "../ast/ast.ts";
import { callOf, callsIn, seriesIn } from "../ast/expressions.ts";
import { aggregatesLocf, aggregatesLocfOverTime } from "../ast/locf-aggregates.ts";
import { DEVICE_KEY } from "../ast/tag-sets.ts";
import { nodesOfTarget } from "../ast/targets.ts";
import { entryOf, isAggregate, OF_ROWS } from "../catalogue/functions.ts";
import { type Operand, pathOf, placeOf } from "../grammar/operand.ts";
import { quote, refuse } from "../grammar/tokens.ts";
import { nameOf } from "./access.ts";
import { operandOf } from "./calls.ts";
import { newName, type WrittenSpan } from "./continuous.ts";
import type { Arguments } from "./function-calls.ts";
import { checkRows } from "./items.ts";
import { resolveOverKeys } from "./over.ts";
import { isFullPath, withReferences } from "./references.ts";

export interface WrittenLabel {
  readonly name: string;
  readonly value: string;
  readonly place: Place;
}

interface WrittenAlert extends Pick<CreateAlertStatement, "paths" | "tagCondition" | "tagKeys" | "when" | "until"> {
  readonly name: IToken;
  readonly over: WrittenSpan;
  /** FOR is accepted in several places. */
  readonly forSpans: readonly WrittenSpan[];
  readonly every: WrittenSpan | undefined;
  readonly labels: readonly WrittenLabel[];
  readonly receiver: IToken | undefined;
  readonly orReplace: boolean;
}

/** A run keeps the measurements of an instance in a bit mask, so this must not exceed 24. */
const MAX_MEASUREMENTS = 16;
const MAX_LABELS = 16;
const MAX_LABEL_LENGTH = 256;
const MAX_OVER_DAYS = 366n;
const SILENT_USAGE = "SILENT takes one measurement or *, and OVER sets the time: SILENT(temperature) OVER 10m";
const TIME_USAGE =
  "an alert cannot test the time of a row: OVER sets its time range, and hour(now()) or day_of_week(now()) tests the time of a run";

export const RECEIVER_NAME: RegExp = /^[\p{L}\p{M}\p{N}_. -]{1,64}$/u;

export function buildAlert(written: WrittenAlert, { precision }: ParseOptions): CreateAlertStatement {
  const { paths, tagKeys, over, every } = written;
  const when = resolveCondition(written.when, tagKeys);
  const until = written.until && resolveCondition(written.until, tagKeys);
  const series = seriesIn(when);
  if (series[0] === undefined)
    refuse(placeOf(written.name), "WHEN needs an aggregate, as in max_value(power) > 5 AND hour(now()) < 6");
  if (series.every(isFullPath))
    refuse(series[0].place, `WHEN needs a measurement name besides ${quote(series[0].text)}: put the devices after ON`);
  const second = 1000n * TICKS_PER_MS[precision];
  const overTicks = fixedTicks(over);
  if (overTicks < 2n * second || overTicks > MAX_OVER_DAYS * 86_400n * second)
    refuse(over.place, `OVER must be between 2s and ${MAX_OVER_DAYS}d`);
  const defaultSeconds = Math.min(60, Number(overTicks / second / 2n));
  const everyTicks = every === undefined ? BigInt(defaultSeconds) * second : fixedTicks(every);
  if (every !== undefined && (everyTicks < second || 2n * everyTicks > overTicks))
    refuse(every.place, "EVERY must be at least 1s, and at most half of OVER so that consecutive windows overlap");
  if (new Set([when, until].flatMap(seriesIn).map(({ text }) => text)).size > MAX_MEASUREMENTS)
    refuse(placeOf(written.name), `an alert can read at most ${MAX_MEASUREMENTS} measurements: create several alerts`);
  return {
    kind: "createAlert",
    ...(written.orReplace && { orReplace: true }),
    name: newName(written.name),
    paths,
    tagCondition: written.tagCondition,
    tagKeys,
    when,
    until,
    overTicks,
    forTicks: forTicksOf(written, second),
    everyTicks,
    labels: checkedLabels(written),
    receiver: written.receiver && receiverName(written.receiver),
  };
}

function forTicksOf({ forSpans: [span, repeated] }: WrittenAlert, second: bigint): bigint | undefined {
  if (span === undefined) return undefined;
  if (repeated !== undefined) refuse(repeated.place, "an alert can have only one FOR");
  const ticks = fixedTicks(span);
  if (ticks > MAX_OVER_DAYS * 86_400n * second) refuse(span.place, `FOR must be at most ${MAX_OVER_DAYS}d`);
  return ticks;
}

function resolveCondition(condition: Expression, tagKeys: readonly string[] | undefined): Expression {
  const rows = { alignment: tagKeys ?? [DEVICE_KEY], within: "nothing" } as const;
  return resolveOverKeys(withReferences(condition, tagKeys !== undefined), rows);
}

/** The URL of a webhook is often a secret, and the text of a rule goes into the audit log and backups. */
function receiverName(token: IToken): string {
  const name = nameOf(token);
  if (RECEIVER_NAME.test(name)) return name;
  return refuse(
    placeOf(token),
    "NOTIFY takes the name of a receiver, with 1 to 64 letters, digits, spaces or _ . -; its URL belongs in alert_receivers_file",
  );
}

export function fixedTicks({ duration, place }: WrittenSpan): bigint {
  return duration.months === 0 ? duration.ticks : refuse(place, "months and years vary in length: use days, as in 30d");
}

function checkedLabels({ labels, tagKeys }: WrittenAlert): CreateAlertStatement["labels"] {
  const taken = new Set(["alertname", "cluster", ...(tagKeys ?? ["device"])]);
  for (const [at, { name, value, place }] of labels.entries()) {
    if (at === MAX_LABELS) refuse(place, `an alert can have at most ${MAX_LABELS} labels`);
    if (!/^[a-z]\w{0,63}$/i.test(name))
      refuse(place, "a label name has up to 64 ASCII letters, digits and underscores, and begins with a letter");
    if (taken.has(name)) refuse(place, `the alert already has the label ${quote(name)}: choose another name`);
    if (value === "" || value.length > MAX_LABEL_LENGTH)
      refuse(place, `a label value needs 1 to ${MAX_LABEL_LENGTH} characters`);
    taken.add(name);
  }
  return Object.fromEntries(labels.map(({ name, value }) => [name, value]));
}

/** Builds `SILENT(x)` as `count(x) = 0`. */
export function silentCallOf({ inputs: [input, ...others], parameters, type }: Arguments, place: Place): Operand {
  const path = input && pathOf(input);
  if (path === undefined || others.length > 0 || parameters.length > 0 || type !== undefined)
    refuse(place, SILENT_USAGE);
  const count = callOf("count", [{ kind: "series", path }]);
  const zero: Expression = { kind: "constant", value: { kind: "integer", value: 0n } };
  return operandOf(callOf("=", [count, zero]), place, "BOOLEAN", []);
}

/** Returns x for `SILENT(x)` or `count(x) = 0`, and otherwise undefined. */
export function silentMeasurement(condition: Expression): string | undefined {
  if (condition.kind !== "call" || condition.function !== "=") return undefined;
  const [count, zero] = condition.inputs;
  const isZero = zero?.kind === "constant" && zero.value.kind === "integer" && zero.value.value === 0n;
  const input = isZero && count?.kind === "call" && count.function === "count" ? count.inputs[0] : undefined;
  return input?.kind === "series" ? input.path.text : undefined;
}

export function checkedCondition(condition: Expression, place: Place): Expression {
  if (condition.kind === "call" && ["and", "or", "not"].includes(condition.function))
    for (const input of condition.inputs) checkedCondition(input, place);
  else if (silentMeasurement(condition) !== "*") {
    const series = seriesIn(condition);
    for (const path of series) if (!isFullPath(path)) checkMeasurement(path);
    checkOperands(condition, place);
    if (series.length > 0) checkRows([{ expression: condition }]);
    else if (!readsNow(condition) || callsIn(condition).some((call) => !OF_ROWS.includes(call.function)))
      refuse(place, "each comparison needs an aggregate, as in max_value(temperature) > 90");
  }
  return condition;
}

function readsNow(expression: Expression): boolean {
  if (expression.kind === "constant") return expression.value.kind === "now";
  return expression.kind === "call" && expression.inputs.some(readsNow);
}

function checkMeasurement({ text, place }: PathText): void {
  if (text === "root" || nodesOfTarget(text).length > 1)
    refuse(place, `an alert takes measurement names, not ${quote(text)}: put the devices after ON`);
  if (/^[^"]*\*/.test(text)) refuse(place, "only SILENT(*) takes a wildcard: name a measurement");
}

/** Throws unless the expression consists of aggregates, constants and scalar functions. */
function checkOperands(expression: Expression, whole: Place): void {
  if (expression.kind === "constant") return;
  if (expression.kind === "time") refuse(whole, TIME_USAGE);
  if (expression.kind === "series") {
    const { text, place } = expression.path;
    if (text.toUpperCase() === "SILENT") refuse(place, SILENT_USAGE);
    if (/^(hour|weekday|day_of_week)$/i.test(text))
      refuse(place, `write hour(now()) or day_of_week(now()) for the time, or last_value(${text}) for a measurement`);
    const name = /^\w{1,40}$/.test(text) ? text : "x";
    refuse(
      place,
      `${quote(text)} needs an aggregate over the window, such as last_value(${name}), min_value(${name}) or max_value(${name}); if it is a text, put it in single quotes`,
    );
  }
  const { function: name, inputs, place = whole } = expression;
  if (name === "locf") refuse(place, "locf needs an aggregate over the window, as in last_value(locf(state))");
  if (!isAggregate(name)) {
    if (!OF_ROWS.includes(name) && name !== "over")
      refuse(place, `${name} needs several rows, but an alert computes one row for each device or tag set`);
    for (const input of inputs) checkOperands(input, whole);
    return;
  }
  const unsupported = callsIn(expression).find(
    (call) => call.function === "time_shift" || entryOf(call.function).kind === "choice",
  );
  if (unsupported !== undefined) refuse(place, `an alert cannot use ${unsupported.function}`);
  if (aggregatesLocf(expression) && !aggregatesLocfOverTime(expression) && name !== "avg")
    refuse(
      place,
      `${name} ignores how long a value holds: use time_weighted_avg, duration_if, integral, min_value, max_value or last_value`,
    );
}

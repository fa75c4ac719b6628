/* Builds the calls of date and time functions. Those of constants become times, so that they can narrow a range. */

import { RingtideError } from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { Call, ParseOptions, Place, TimeUnit } from "../ast/ast.ts";
import { TIME_FUNCTIONS } from "../catalogue/times.ts";
import { callWith, type Input, inputOf } from "../checks/calls.ts";
import type { Arguments } from "../checks/function-calls.ts";
import { type Operand, placeOf, timeLiteralOf, timeOf, unquote } from "../grammar/operand.ts";
import { DoubleQuoted, excerpt, Fault, quote, refuse, SingleQuoted } from "../grammar/tokens.ts";
import { OWN_SYNTAX } from "../syntax.ts";
import { RESOLUTION_MS } from "./local-clock.ts";
import { truncatedTime } from "./moved-time.ts";
import { offsetsOf } from "./times.ts";

type TimeFunction = keyof typeof TIME_FUNCTIONS | "today";

/** Returns undefined for other functions. Throws in a dialect that has no date and time functions. */
export function timeFunctionAt(word: IToken, { syntax = OWN_SYNTAX }: ParseOptions): TimeFunction | undefined {
  const name = word.image.toLowerCase();
  if (name !== "today" && !Object.hasOwn(TIME_FUNCTIONS, name)) return undefined;
  if (syntax.hasLocalTime) return name as TimeFunction;
  return refuse(placeOf(word), `unknown function ${quote(word.image)}: SHOW FUNCTIONS lists all functions`, {
    rule: "unknownFunction",
    quoted: excerpt(word.image),
  });
}

export function timeCallOf(name: TimeFunction, written: Arguments, place: Place, session: ParseOptions): Operand {
  const { inputs, parameters } = written;
  if (name === "today") {
    if (inputs.length + parameters.length > 0 || written.type !== undefined) refuse(place, "today takes no arguments");
    return { kind: "time", time: truncatedTime({ kind: "now", offset: 0n }, "day", place, session), place };
  }
  const { takes, result, example } = TIME_FUNCTIONS[name];
  const isOfRowTime = inputs.length === 0 && result === "INT32";
  if ((inputs.length !== takes.length && !isOfRowTime) || written.type !== undefined)
    refuse(place, `${name} takes ${takes.length === 1 ? "1 argument" : "2 arguments"}: ${example}`);
  const options = { ...session, zone: zoneOf(name, written) ?? session.zone };
  const unit = name === "date_trunc" ? unitOf(inputs[0] as Operand) : undefined;
  const subject = subjectOf(inputs.at(-1), place, session);
  if (subject.kind === "time" && result === "TIMESTAMP")
    return { ...subject, time: unit ? truncatedTime(subject.time, unit, place, options) : subject.time, place };
  const input = inputOf(subject, options, true);
  if (name === "to_timestamp") return callWith(name, [input], place);
  if (input.type === "DOUBLE")
    refuse(
      subject.place,
      `${name} needs a timestamp: convert a number with to_timestamp. For days that start at 6:00, use GROUP BY time(1d, 6h)`,
    );
  return callWith(name, unit === undefined ? [input] : [textInput(unit, place), input], place, {
    parameters: new Map([
      ["zone", options.zone],
      ["precision", options.precision],
    ]),
    shownParameters: parameters.length === 0 ? [] : [`"zone"="${options.zone}"`],
  });
}

/** Returns the unit within which a call has one result, or undefined if the call does not read the local clock. */
export function timeUnitOf({ function: name, inputs: [first] }: Call): TimeUnit | undefined {
  if (name === "date_trunc" && first?.kind === "constant" && first.value.kind === "text")
    return first.value.value as TimeUnit;
  if (name === "day_of_week") return "day";
  return isUnit(name) ? name : undefined;
}

function subjectOf(operand: Operand | undefined, place: Place, options: ParseOptions): Operand {
  if (operand === undefined) return { kind: "series", path: { text: "time", place }, isTime: true, place };
  const isQuotedName = operand.kind === "string" && operand.token.tokenType === DoubleQuoted;
  if (operand.kind === "series" || operand.kind === "call" || isQuotedName) return operand;
  const time = timeOf(operand, options);
  return { kind: "time", time, literal: timeLiteralOf(operand, time), place: operand.place };
}

function isUnit(text: string): text is TimeUnit {
  return Object.hasOwn(RESOLUTION_MS, text);
}

function unitOf(operand: Operand): TimeUnit {
  const unit = operand.kind === "string" ? unquote(operand.token).toLowerCase() : "";
  if (isUnit(unit)) return unit;
  const units = Object.keys(RESOLUTION_MS).map(quote);
  throw new Fault(
    "SQL_SEMANTIC",
    operand.place,
    `the first argument of date_trunc must be one of ${units.join(", ")}`,
    units,
  );
}

function zoneOf(name: TimeFunction, { parameters: [first, second] }: Arguments): string | undefined {
  if (first === undefined) return undefined;
  if (name === "to_timestamp") refuse(placeOf(first.key), "to_timestamp has no parameters");
  const isText = first.value.tokenType === SingleQuoted || first.value.tokenType === DoubleQuoted;
  if (second !== undefined || unquote(first.key) !== "zone" || !isText)
    refuse(placeOf((second ?? first).key), `the only parameter of ${name} is a time zone: 'zone'='Europe/Berlin'`);
  const zone = unquote(first.value);
  try {
    offsetsOf(zone);
  } catch (error) {
    if (!(error instanceof RingtideError)) throw error;
    refuse(placeOf(first.value), error.message);
  }
  return zone;
}

function textInput(value: string, place: Place): Input {
  return { expression: { kind: "constant", value: { kind: "text", value } }, type: "TEXT", depth: 0, place };
}

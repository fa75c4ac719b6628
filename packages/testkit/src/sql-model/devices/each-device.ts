/* A statement over several devices must equal the same statement for each device alone. This needs no model. */
import { asRingtideError, RingtideError } from "@ringtide/common";
import type { Value } from "@ringtide/tsfile";
import type { Answer, ResultRow } from "../clauses.ts";
import type { Dice } from "../dice.ts";
import { differenceBetween } from "../expected-answer.ts";
import { type Machines, TICK } from "./random-machines.ts";
import { type DevicesStatement, devicesSql, randomDevicesStatement } from "./random-statements.ts";

type Ask = (sql: string) => Promise<Answer>;

/** Compares random statements, and counts their outcomes. */
export class EachDevice {
  statements = 0;
  /** Those that are refused for one device too. */
  refused = 0;
  /** Those whose result has no value, apart from counts of 0. */
  empty = 0;
  readonly differences: string[] = [];

  async check(dice: Dice, machines: Machines, ask: Ask, context: string): Promise<void> {
    const statement = randomDevicesStatement(dice, machines);
    const sql = devicesSql(statement);
    const actual = await ask(sql).catch(asRingtideError);
    const alone = await askEach(statement, ask);
    const difference =
      actual instanceof RingtideError ? wrongRefusal(actual, alone) : await wrongAnswer(statement, actual, alone, ask);
    this.statements++;
    if (difference !== undefined) this.differences.push(`${context}: ${sql}\n  ${difference}`);
    else if (actual instanceof RingtideError) this.refused++;
    else if (!actual.rows.some(({ values }) => values.some((value) => value !== null && value !== 0n))) this.empty++;
  }

  toString(): string {
    const { statements, differences, refused, empty } = this;
    return `${statements} statements: ${differences.length} differ, ${refused} refused, ${empty} empty`;
  }
}

interface Alone {
  /** FROM's exact path does not exist. The outcome is that of a pattern that matches only this device. */
  readonly lacksSeries: boolean;
  readonly outcome: Answer | RingtideError;
}

async function askEach(statement: DevicesStatement, ask: Ask): Promise<readonly Alone[]> {
  const askFrom = (from: string): Promise<Alone["outcome"]> =>
    ask(devicesSql({ ...statement, from, wildcard: "", page: undefined })).catch(asRingtideError);
  const all: Alone[] = [];
  for (const device of statement.devices) {
    const outcome = await askFrom(device);
    const lacksSeries = outcome instanceof RingtideError && outcome.code === "PATH_NOT_FOUND";
    all.push({ lacksSeries, outcome: lacksSeries ? await askFrom(`${device}*`) : outcome });
  }
  return all;
}

function wrongRefusal({ code, message }: RingtideError, alone: readonly Alone[]): string | undefined {
  if (code === "PATH_NOT_FOUND" && alone.every(({ lacksSeries }) => lacksSeries)) return undefined;
  const isShared = alone.some(({ outcome }) => outcome instanceof RingtideError && outcome.code === code);
  return code === "SQL_SEMANTIC" && isShared ? undefined : `${code}: ${message}`;
}

async function wrongAnswer(
  statement: DevicesStatement,
  actual: Answer,
  alone: readonly Alone[],
  ask: Ask,
): Promise<string | undefined> {
  const failure = alone.map(({ outcome }) => outcome).find((outcome) => outcome instanceof RingtideError);
  if (failure !== undefined) return `an answer, but for one device ${failure.code}: ${failure.message}`;
  const answers = answersOf(alone);
  const names = [...new Set(answers.flatMap((answer) => answer.names))].sort();
  if (String(actual.names.toSorted()) !== String(names))
    return `columns ${actual.names.join("; ")}, not ${names.join("; ")}`;
  const cells = cellsOf(answers);
  if (!statement.isAggregated && names.some(isHeld)) {
    const everyTime = await askEach({ ...statement, items: [...statement.items, TICK] }, ask);
    addHeldValues(cells, cellsOf(answersOf(everyTime)), actual);
  }
  const times = [...cells.keys()].sort((a, b) => Number(a) - Number(b));
  if (statement.isDescending) times.reverse();
  const { offset = 0, limit = times.length } = statement.page ?? {};
  const rows = times.slice(offset, offset + limit).map((time): ResultRow => {
    return { time, values: actual.names.map((name) => cells.get(time)?.get(name) ?? null) };
  });
  const types = new Map(answers.flatMap((answer) => answer.types.map((type, at) => [answer.names[at], type])));
  return differenceBetween(actual, {
    names: actual.names,
    types: actual.names.flatMap((name) => types.get(name) ?? []),
    rows,
  });
}

function answersOf(alone: readonly Alone[]): readonly Answer[] {
  return alone.flatMap(({ outcome }) => (outcome instanceof RingtideError ? [] : [outcome]));
}

/** The values by time and column name. */
type Cells = Map<ResultRow["time"], Map<string, Value>>;

/** Merges results by time. A column of full paths is in all of them, and has a value if any has one. */
function cellsOf(answers: readonly Answer[]): Cells {
  const cells: Cells = new Map();
  for (const { names, rows } of answers)
    for (const { time, values } of rows) {
      const row = cells.get(time) ?? new Map<string, Value>();
      cells.set(time, row);
      for (const [at, value] of values.entries()) if (value !== null) row.set(names[at] as string, value);
    }
  return cells;
}

/** True if all series of a column are inside locf. */
function isHeld(name: string): boolean {
  return !name.replaceAll(/locf\([^()]*\)/g, "").includes("root.");
}

/** A held value also shows in the rows of other devices. `everyTime` has its value at each time. */
function addHeldValues(cells: Cells, everyTime: Cells, actual: Answer): void {
  // A function of null need not show there, because nothing may hold.
  for (const { time, values } of actual.rows)
    for (const [name, value] of everyTime.get(time) ?? [])
      if (isHeld(name) && !(/coalesce|NULL|CASE/.test(name) && values[actual.names.indexOf(name)] === null))
        cells.set(time, new Map([[name, value], ...(cells.get(time) ?? [])]));
}

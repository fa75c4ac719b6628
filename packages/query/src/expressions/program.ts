import { assert, RingtideError } from "@ringtide/common";
import { type FunctionName, type Literal, resultTypeOf } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  DataType,
  emptyColumn,
  type SeriesType,
  seriesTypeNamed,
  typeName,
  valueAt,
} from "@ringtide/tsfile";
import { type Computation, type Input, keepsFloats, ofColumns } from "../functions/kernel.ts";
import { toDoubles } from "../functions/numbers.ts";
import { timeColumn } from "../functions/points.ts";
import { type Composer, EXPANSIONS, ROW_FUNCTIONS } from "../functions/row-functions.ts";
import { constantColumn } from "../functions/rows/constants.ts";
import { literalOf } from "../functions/value-text.ts";
import { isWork } from "../work.ts";
import type { BoundExpression, Program } from "./bound.ts";
import { runOf } from "./run.ts";
import type { Slot, Step } from "./steps.ts";

type Call = Extract<BoundExpression, { kind: "call" }>;
type Parameters = Call["parameters"];

const NO_PARAMETERS: Parameters = new Map();

/** Bounds the work per batch. */
const MAX_STEPS = 10_000;

/**
 * Compiles an expression into steps that each compute a column, with common subexpressions eliminated and constants
 * folded. Throws SQL_SEMANTIC or TYPE_MISMATCH if the types are wrong.
 */
export function programOf(expression: BoundExpression): Program {
  const builder = new ProgramBuilder();
  const output = builder.add(expression);
  const { slots, steps } = builder;
  const { type, hasFloats } = builder.slotAt(output);
  return { type, hasFloats, begin: () => runOf(slots, steps, output) };
}

/** Lists the subexpressions in postorder. It is iterative, so deep expressions cannot overflow the stack. */
function inOrder(expression: BoundExpression): BoundExpression[] {
  const order: BoundExpression[] = [];
  const open = [expression];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    order.push(next);
    if (next.kind === "call") for (const input of computedInputs(next)) open.push(input);
  }
  return order.reverse();
}

/** The members of an IN list get no columns, because they are constants and may be very numerous. */
function computedInputs(call: Call): readonly BoundExpression[] {
  return isList(call) ? call.inputs.slice(0, 1) : call.inputs;
}

function isList(call: Call): boolean {
  return call.function === "in" || call.function === "not in";
}

class ProgramBuilder {
  readonly slots: Slot[] = [];
  readonly steps: Step[] = [];
  /** The slots, keyed by what they compute. */
  readonly #known = new Map<string, number>();
  readonly #composer: Composer = {
    call: (name, ...inputs) => this.#call(name, inputs),
    constant: (value) => this.#constant(typeOfLiteral(value), value),
  };

  /** Adds an expression and returns its slot. */
  add(expression: BoundExpression): number {
    const done: number[] = [];
    for (const next of inOrder(expression)) {
      if (next.kind === "call") {
        const places = done.splice(done.length - computedInputs(next).length);
        done.push(isList(next) ? this.#list(next, places) : this.#call(next.function, places, next.parameters));
      } else done.push(this.#leaf(next));
    }
    const [output] = done;
    assert(output !== undefined, "an expression has a value");
    return output;
  }

  slotAt(at: number): Slot {
    const slot = this.slots[at];
    assert(slot !== undefined, "the slot exists in the program");
    return slot;
  }

  #leaf(leaf: Exclude<BoundExpression, Call>): number {
    switch (leaf.kind) {
      case "constant":
        return this.#constant(typeOfLiteral(leaf.value), leaf.value);
      case "time": {
        const name = leaf.windowEnds === undefined ? "time" : "__endTime";
        return this.#slot(name, () => ({ type: DataType.INT64, name, read: leaf.windowEnds ?? timeColumn }));
      }
      case "missing": {
        const { type } = leaf;
        return this.#slot(`missing ${type}`, () => ({
          type,
          name: "NULL",
          read: ({ rows }) => emptyColumn(type, rows),
        }));
      }
      case "column": {
        const { at, type, name, hasFloats } = leaf;
        return this.#slot(`column ${at}`, () => ({ type, name, hasFloats, read: (batch) => columnAt(batch, at) }));
      }
    }
  }

  #constant(type: SeriesType, constant: Literal): number {
    const text = constant.kind === "null" ? "NULL" : Object.is(constant.value, -0) ? "-0" : String(constant.value);
    return this.#slot(`${type} ${text}`, () => {
      let column: Column | undefined;
      let rows = -1;
      const read = (batch: ColumnBatch) => {
        if (column === undefined || rows !== batch.rows) column = constantColumn(type, constant, batch.rows);
        rows = batch.rows;
        return column;
      };
      return { type, name: constant.kind === "text" ? `'${text}'` : text, constant, read };
    });
  }

  #slot(key: string, make: () => Slot): number {
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const at = this.slots.push(make()) - 1;
    this.#known.set(key, at);
    return at;
  }

  #call(name: FunctionName, places: readonly number[], parameters: Parameters = NO_PARAMETERS): number {
    const key = `${name} ${JSON.stringify([...parameters])} ${places.join()}`;
    const output = this.#known.get(key) ?? this.#newCall(name, places, parameters);
    this.#known.set(key, output);
    return output;
  }

  #newCall(name: FunctionName, places: readonly number[], parameters: Parameters): number {
    const inputs = places.map((place) => this.slotAt(place));
    const type = checkedType(name, inputs, parameters);
    if (name in EXPANSIONS) return EXPANSIONS[name as keyof typeof EXPANSIONS](places, this.#composer, parameters);
    const slot = { type, name: `${name}(…)`, hasFloats: keepsFloats(name, inputs[0]) };
    return this.#compute(slot, computationOf(name, inputs, parameters), places);
  }

  #list({ function: name, inputs, parameters }: Call, places: readonly number[]): number {
    const subjects = places.map((place) => this.slotAt(place));
    const members = inputs.slice(places.length).map(memberOf);
    const ofEachType = new Map(members.map((member) => [member.type, member])).values();
    const type = checkedType(name, [...subjects, ...ofEachType], parameters);
    return this.#compute({ type, name }, computationOf(name, subjects.concat(members), parameters), places);
  }

  #compute(slot: Slot, computation: Computation, places: readonly number[]): number {
    const read = computation.reads.map((at) => {
      const place = places[at];
      assert(place !== undefined, "a function reads only inputs that it has");
      return computation.doubles?.includes(at) === true ? this.#asDouble(place) : place;
    });
    const isConstant = places.every((place) => this.slotAt(place).constant !== undefined);
    const constant = isConstant ? this.#fold(slot.type, computation, read) : undefined;
    return constant === undefined ? this.#step(slot, computation, read) : this.#constant(slot.type, constant);
  }

  #step(slot: Slot, computation: Computation, inputs: readonly number[]): number {
    if (this.steps.length >= MAX_STEPS)
      throw new RingtideError("SQL_SEMANTIC", `an expression has more than ${MAX_STEPS} operators and functions`);
    const output = this.slots.push(slot) - 1;
    this.steps.push({ computation, inputs, output });
    return output;
  }

  /** Evaluates a call whose inputs are all constants. Returns undefined if the result is null or the call pauses. */
  #fold(type: SeriesType, computation: Computation, inputs: readonly number[]): Literal | undefined {
    const columns = inputs.map((at) => this.slotAt(at).read?.(ONE_ROW)).filter((column) => column !== undefined);
    const made = computation.kernel(columns, ONE_ROW, (rows) => new Float64Array(rows));
    const first = isWork(made) ? made.next() : ({ done: true, value: made } as const);
    const value = first.done === true ? valueAt(first.value, 0) : null;
    return value === null ? undefined : literalOf(value, type);
  }

  #asDouble(at: number): number {
    const { type, name, constant } = this.slotAt(at);
    if (type === DataType.DOUBLE) return at;
    if (constant !== undefined && constant.kind !== "null")
      return this.#constant(DataType.DOUBLE, { kind: "decimal", value: Number(constant.value) });
    const key = `double ${at}`;
    const output = this.#known.get(key) ?? this.#step({ type: DataType.DOUBLE, name }, TO_DOUBLES, [at]);
    this.#known.set(key, output);
    return output;
  }
}

export const ONE_ROW: ColumnBatch = { rows: 1, times: undefined, columns: [] };

const TO_DOUBLES = ofColumns([0], ([column], _, allocate) => {
  assert(column !== undefined, "the input column exists");
  return toDoubles(column, allocate);
});

function typeOfLiteral({ kind }: Literal): SeriesType {
  switch (kind) {
    case "boolean":
      return DataType.BOOLEAN;
    case "integer":
      return DataType.INT64;
    case "decimal":
      return DataType.DOUBLE;
    case "blob":
      return DataType.BLOB;
    case "text":
    case "null":
      return DataType.TEXT;
  }
}

function memberOf(member: BoundExpression): Input {
  if (member.kind !== "constant") throw new RingtideError("SQL_SEMANTIC", "an IN list may contain only constants");
  return { type: typeOfLiteral(member.value), name: "a value", constant: member.value };
}

function checkedType(name: FunctionName, inputs: readonly Input[], parameters: Parameters): SeriesType {
  const typed = inputs.map((input) => ({
    type: typeName(input.type),
    name: input.name,
    isConstant: input.constant !== undefined,
  }));
  return seriesTypeNamed(resultTypeOf(name, typed, parameters));
}

function computationOf(name: FunctionName, inputs: readonly Input[], parameters: Parameters): Computation {
  const prepare = name in ROW_FUNCTIONS ? ROW_FUNCTIONS[name as keyof typeof ROW_FUNCTIONS] : undefined;
  assert(prepare !== undefined, `${name} is a scalar function`);
  return prepare(inputs, parameters);
}

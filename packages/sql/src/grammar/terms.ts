import { assert } from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { ParseOptions } from "../ast/ast.ts";
import { arithmeticOf, comparisonOf, joined, negated, signed } from "../checks/conditions.ts";
import { type Operand, placeOf } from "./operand.ts";
import { AndSign, Fault, K, Minus, OrSign, Percent, Plus, quote, Slash, Star } from "./tokens.ts";

/** Operator precedence. Higher levels bind more tightly. */
export const LEVELS = {
  or: 0,
  and: 1,
  not: 2,
  in: 3,
  isNull: 4,
  between: 5,
  like: 6,
  comparison: 7,
  sum: 8,
  product: 9,
} as const;

function levelOf({ tokenType }: IToken): number {
  switch (tokenType) {
    case K.OR:
    case OrSign:
      return LEVELS.or;
    case K.AND:
    case AndSign:
      return LEVELS.and;
    case Plus:
    case Minus:
      return LEVELS.sum;
    case Star:
    case Slash:
    case Percent:
      return LEVELS.product;
    default:
      return LEVELS.comparison;
  }
}

/** A postfix predicate, such as `IN (…)`. `judge` applies it to the preceding value. */
export interface Judge {
  readonly level: number;
  readonly judge: (subject: Operand) => Operand;
}

interface Waiting {
  readonly sign: IToken | undefined;
  readonly level: number;
  /** The size of the value stack when the operator was pushed. */
  readonly after: number;
}

/** A unary sign has the highest precedence. */
const SIGN = 10;
/** Marks the start of an expression, so that nothing is reduced across an opening parenthesis. */
const BEGIN = -1;

/**
 * An operator-precedence parser with explicit stacks of values and operators. It reduces them as soon as precedence
 * allows, so that long expressions need no recursion.
 */
export class Terms {
  #options: ParseOptions = { precision: "ms", zone: "Z" };
  readonly #values: Operand[] = [];
  readonly #operators: Waiting[] = [];

  /** Discards the state left by a failed parse. */
  clear(): void {
    if (this.#operators.length === 0) return;
    this.#values.length = 0;
    this.#operators.length = 0;
  }

  /** Starts an expression, possibly nested in another. */
  begin(options: ParseOptions): void {
    this.#options = options;
    this.#wait(undefined, BEGIN);
  }

  /** Called before each value. `sign` is the operator between it and the previous value. */
  next(sign: IToken): void {
    const last = this.#operators.at(-1);
    if (last?.level === BEGIN && last.after === this.#values.length) return;
    const level = levelOf(sign);
    // A chain of ANDs or ORs is reduced only when it is complete, so that it becomes one call.
    this.#join(level > LEVELS.and ? level : level + 1);
    this.#wait(sign, level);
  }

  /** Pushes a unary sign or NOT. */
  prefix(sign: IToken): void {
    const last = this.#operators.at(-1);
    if (sign.tokenType === Minus || sign.tokenType === Plus) this.#wait(sign, SIGN);
    else if (last?.level === SIGN)
      throw new Fault("SQL_SYNTAX", placeOf(sign), `expected a value or a series but found ${quote(sign.image)}`);
    // Two NOTs cancel out, so any number of them is allowed.
    else if (last?.level === LEVELS.not && last.after === this.#values.length) this.#operators.pop();
    else this.#wait(sign, LEVELS.not);
  }

  value(value: Operand): void {
    this.#values.push(value);
    if (this.#operators.at(-1)?.level === SIGN) this.#join(SIGN);
  }

  /** Applies a postfix predicate. */
  test({ level, judge }: Judge, isNegated: boolean): void {
    this.#join(level);
    const result = judge(this.#take());
    this.#values.push(isNegated ? negated(result, this.#options) : result);
  }

  /** Ends the innermost expression and returns its value. */
  end(): Operand {
    this.#join(0);
    this.#operators.pop();
    return this.#take();
  }

  #wait(sign: IToken | undefined, level: number): void {
    this.#operators.push({ sign, level, after: this.#values.length });
  }

  /** Reduces all pending operators whose precedence is at least `level`. */
  #join(level: number): void {
    for (let last = this.#operators.at(-1); last !== undefined && last.level >= level; last = this.#operators.at(-1)) {
      if (last.level <= LEVELS.and) this.#joinAll(last.level);
      else {
        this.#operators.pop();
        this.#values.push(this.#joined(last));
      }
    }
  }

  #joined({ sign, level }: Waiting): Operand {
    const right = this.#take();
    if (level === LEVELS.not || sign === undefined) return negated(right, this.#options);
    if (level === SIGN) return signed(sign, right, this.#options);
    const join = level === LEVELS.comparison ? comparisonOf : arithmeticOf;
    return join(this.#take(), sign, right, this.#options);
  }

  #joinAll(level: number): void {
    const first = this.#operators.findLastIndex((operator) => operator.level !== level) + 1;
    const count = this.#operators.length - first;
    this.#operators.length = first;
    this.#values.push(joined(level === LEVELS.and ? "and" : "or", this.#values.splice(-count - 1), this.#options));
  }

  #take(): Operand {
    const value = this.#values.pop();
    assert(value !== undefined, "each operator has its values");
    return value;
  }
}

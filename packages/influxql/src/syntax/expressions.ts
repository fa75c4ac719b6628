import type { Cast, Expression, Literal, Operator, Pattern } from "../ast.ts";
import { errorAt, shown } from "./errors.ts";
import { alternativesOf, patternOf, wholePatternOf } from "./patterns.ts";
import type { Parsing, Token, Tokens } from "./tokens.ts";

/** The limit of Ringtide's SQL. Each level uses stack when the tree is walked. */
const MAX_DEPTH = 1_000;
const MAX_INT64 = 2n ** 63n - 1n;

const AND = 2;
const COMPARISON = 3;
export const PRECEDENCE: ReadonlyMap<string, number> = new Map(
  ["OR", "AND", "= != < <= > >= =~ !~", "+ - | ^", "* / % &"].flatMap((level, at) =>
    level.split(" ").map((operator) => [operator, at + 1] as const),
  ),
);

const CASTS: readonly Cast[] = ["float", "integer", "string", "boolean", "field", "tag"];

export const NANOSECONDS: Readonly<Record<string, bigint>> = {
  ns: 1n,
  u: 1_000n,
  µ: 1_000n,
  ms: 1_000_000n,
  s: 1_000_000_000n,
  m: 60_000_000_000n,
  h: 3_600_000_000_000n,
  d: 86_400_000_000_000n,
  w: 604_800_000_000_000n,
};

/** How many pairs of parentheses were written around an expression. Only printing needs that. */
export const PARENTHESES = new WeakMap<Expression, number>();

/** An expression with the depth of its tree. */
interface Operand {
  readonly tree: Expression;
  readonly depth: number;
}

/** SELECT takes no conditions. */
type Clause = "select" | "other";

export function* expression(tokens: Tokens, clause: Clause = "other"): Parsing<Expression> {
  return (yield* operation(tokens, clause, 1)).tree;
}

/** Takes a pattern, if one comes next. */
export function* pattern(tokens: Tokens): Parsing<Pattern | undefined> {
  const token = tokens.takePattern();
  return token === undefined ? undefined : yield* patternOf(token.text, token);
}

/** Parses operands that are joined by operators of at least this precedence. */
function* operation(tokens: Tokens, clause: Clause, lowest: number): Parsing<Operand> {
  let left = yield* operand(tokens, clause);
  for (;;) {
    const { next } = tokens;
    const { kind } = next;
    const precedence = PRECEDENCE.get(kind) ?? 0;
    if (precedence < lowest) return left;
    if (clause === "select" && precedence <= COMPARISON)
      throw errorAt(next, `invalid operator ${kind} in SELECT clause; operator is intended for WHERE clause`);
    if (precedence <= AND) {
      const operands = [left];
      while (tokens.accept(kind)) operands.push(yield* operation(tokens, clause, precedence + 1));
      left = yield* balanced(kind === "OR" ? "or" : "and", operands);
      continue;
    }
    tokens.take();
    if (kind === "=~" || kind === "!~") left = yield* match(tokens, kind, left);
    else left = joined(kind as Operator, left, yield* operation(tokens, clause, precedence + 1));
  }
}

function* match(tokens: Tokens, operator: "=~" | "!~", left: Operand): Parsing<Operand> {
  const token = tokens.takePattern();
  if (token === undefined) throw tokens.unexpected("regex");
  // Only a name is repeated for each alternative, because repeating a tree would multiply its size.
  const rights = left.tree.kind === "name" ? yield* alternativesOf(token) : [yield* wholePatternOf(token.text, token)];
  const equality = operator === "=~" ? "=" : "!=";
  const tests: Operand[] = [];
  for (const right of rights) {
    tests.push(joined(right.kind === "pattern" ? operator : equality, left, leaf(right)));
    if (tokens.isPauseDue()) yield;
  }
  return yield* balanced(operator === "=~" ? "or" : "and", tests);
}

/** Joins operands in pairs, so that a chain of a thousand hosts is ten levels deep. */
function* balanced(operator: "and" | "or", operands: readonly Operand[]): Parsing<Operand> {
  let level = operands;
  while (level.length > 1) {
    const above: Operand[] = [];
    for (let at = 0; at < level.length; at += 2) {
      const [left, right] = [level[at] as Operand, level[at + 1]];
      above.push(right === undefined ? left : joined(operator, left, right));
      if (at % 2048 === 2046) yield;
    }
    level = above;
  }
  return level[0] as Operand;
}

function joined(operator: Operator, { tree: left, depth }: Operand, { tree: right, depth: other }: Operand): Operand {
  const { offset } = left.place;
  const place = { offset, length: right.place.offset + right.place.length - offset };
  return above({ kind: "binary", operator, left, right, place }, Math.max(depth, other));
}

function above(tree: Expression, depth: number): Operand {
  if (depth < MAX_DEPTH) return { tree, depth: depth + 1 };
  throw errorAt(tree.place, `operators and functions are nested deeper than ${MAX_DEPTH} levels`, "SQL_SEMANTIC");
}

function leaf(tree: Expression): Operand {
  return { tree, depth: 0 };
}

function* operand(tokens: Tokens, clause: Clause): Parsing<Operand> {
  if (tokens.isPauseDue()) yield;
  if (tokens.at("(")) {
    tokens.open();
    const inner = yield* operation(tokens, clause, 1);
    tokens.close();
    PARENTHESES.set(inner.tree, (PARENTHESES.get(inner.tree) ?? 0) + 1);
    return inner;
  }
  if (tokens.at("+", "-")) return yield* signed(tokens, clause);
  if (!tokens.at("identifier", "DISTINCT", "*")) return leaf(literal(tokens));
  const first = tokens.take();
  if (first.kind === "*") {
    const cast = castAfter(tokens, ["field", "tag"] as const);
    return leaf({ kind: "wildcard", ...(cast && { cast }), place: tokens.since(first) });
  }
  if (tokens.isAdjacent && tokens.at("(")) return yield* call(tokens, clause, first);
  if (first.kind === "DISTINCT") {
    const { text: name, offset, length } = tokens.expect("identifier");
    const inputs = [{ kind: "name", name, place: { offset, length } }] as const;
    return above({ kind: "call", name: "distinct", inputs, place: tokens.since(first) }, 0);
  }
  const name = segments(tokens, first).join(".");
  const cast = castAfter(tokens, CASTS);
  return leaf({ kind: "name", name, ...(cast && { cast }), place: tokens.since(first) });
}

function* signed(tokens: Tokens, clause: Clause): Parsing<Operand> {
  const sign = tokens.take();
  const factor = sign.kind === "-" ? -1n : 1n;
  if (tokens.at("integer", "number", "duration")) {
    const size = literal(tokens);
    const place = tokens.since(sign);
    if (size.kind === "number") return leaf({ kind: "number", value: Number(factor) * size.value, place });
    if (size.kind === "integer" || size.kind === "duration")
      return leaf({ kind: size.kind, value: factor * size.value, place });
  }
  if (!tokens.at("identifier", "(")) throw tokens.unexpected("identifier, number, duration, (");
  const left = leaf({ kind: "integer", value: factor, place: tokens.since(sign) });
  return joined("*", left, yield* operand(tokens, clause));
}

function* call(tokens: Tokens, clause: Clause, name: Token): Parsing<Operand> {
  const inputs: Expression[] = [];
  let depth = 0;
  tokens.open();
  if (!tokens.at(")"))
    do {
      const found = yield* pattern(tokens);
      const input = found === undefined ? yield* operation(tokens, clause, 1) : leaf(found);
      inputs.push(input.tree);
      depth = Math.max(depth, input.depth);
    } while (tokens.accept(","));
  tokens.close();
  return above({ kind: "call", name: name.text.toLowerCase(), inputs, place: tokens.since(name) }, depth);
}

/** Reads the rest of `a.b.c`. In `a..c`, the middle name is empty. A dot before a pattern adds no name. */
export function segments(tokens: Tokens, first: Token): readonly string[] {
  const names = [first.text];
  while (tokens.isAdjacent && tokens.accept(".") && !tokens.at("/", "regex", ":")) {
    names.push(tokens.isAdjacent && tokens.at(".") ? "" : tokens.expect("identifier").text);
    if (names.length > 3) throw errorAt(first, `too many segments in ${shown(names.join("."))}`);
  }
  return names;
}

function castAfter<Allowed extends Cast>(tokens: Tokens, allowed: readonly Allowed[]): Allowed | undefined {
  if (!tokens.isAdjacent || !tokens.accept("::")) return undefined;
  const word = tokens.isAdjacent && tokens.at("identifier", "FIELD", "TAG") ? tokens.next.text.toLowerCase() : "";
  // Line protocol stores unsigned integers as INT64.
  const cast = allowed.find((each) => each === (word === "unsigned" ? "integer" : word));
  if (cast === undefined) throw tokens.unexpected(allowed.join(", "));
  tokens.take();
  return cast;
}

export function literal(tokens: Tokens): Literal {
  if (!tokens.at("string", "integer", "number", "duration", "TRUE", "FALSE"))
    throw tokens.unexpected("identifier, string, number, bool");
  return literalOf(tokens.take());
}

export function literalOf({ kind, text, offset, length }: Token): Literal {
  const place = { offset, length };
  if (kind === "string") return { kind, value: text, place };
  if (kind === "duration") return { kind, value: nanosecondsOf(text, offset), place };
  if (kind === "TRUE" || kind === "FALSE") return { kind: "boolean", value: kind === "TRUE", place };
  const value = Number(text);
  if (Math.abs(value) > (kind === "integer" ? 2 ** 64 : Number.MAX_VALUE))
    throw errorAt(place, `unable to parse ${kind}: it is too large`);
  const whole = kind === "integer" ? BigInt(text) : undefined;
  if (whole === undefined || whole > MAX_INT64 || whole < -MAX_INT64) return { kind: "number", value, place };
  return { kind: "integer", value: whole, place };
}

function nanosecondsOf(text: string, offset: number): bigint {
  const parts = /(\d{1,30})(ns|ms|[uµsmhdw])/y;
  let sum = 0n;
  do {
    const [, count, unit = ""] = (text.length <= 200 && parts.exec(text)) || [];
    if (count === undefined)
      throw errorAt({ offset }, `invalid duration ${shown(text)}: the units are ns, u, ms, s, m, h, d and w`);
    sum += BigInt(count) * (NANOSECONDS[unit] ?? 0n);
  } while (parts.lastIndex < text.length);
  if (sum > MAX_INT64) throw errorAt({ offset }, `overflowed duration ${shown(text)}: choose a smaller duration`);
  return sum;
}

import { RingtideError } from "@ringtide/common";
import type { Expression, Select, SelectInto, Target } from "../ast.ts";
import { segments } from "./expressions.ts";
import { durationLiteral } from "./print.ts";
import { select } from "./queries.ts";
import { checkSize } from "./size.ts";
import type { Parsing, Tokens } from "./tokens.ts";

/** Parses an outermost SELECT, which may have INTO. */
export function* selectOrInto(tokens: Tokens, { needsTarget = false } = {}): Parsing<Select | SelectInto> {
  let target: Target | undefined;
  const query = yield* select(tokens, () => {
    if (needsTarget || tokens.at("INTO")) target = into(tokens);
  });
  yield* checkSize(query);
  return target === undefined ? query : { kind: "selectInto", select: query, target, place: query.place };
}

function into(tokens: Tokens): Target {
  tokens.expect("INTO");
  const first = tokens.expect("identifier");
  const names = [...segments(tokens, first)];
  const keepsName = names.length < 3 && tokens.isAdjacent && tokens.accept(":");
  if (keepsName) tokens.expect("MEASUREMENT");
  const name = keepsName ? undefined : names.pop() || undefined;
  const policy = names.pop() || undefined;
  const database = names.pop() || undefined;
  return { database, policy, name, place: tokens.since(first) };
}

/** The checks that InfluxDB makes while it parses a continuous query. */
export function checkResampling(tokens: Tokens, { fields, dimensions }: Select, every: bigint, span: bigint): void {
  const time = dimensions.find((one) => one.kind === "call" && one.name === "time");
  const length = time?.kind === "call" ? time.inputs[0] : undefined;
  const interval = length?.kind === "duration" ? length.value : 0n;
  if (interval <= 0n && fields.some(({ expression }) => hasCall(expression)))
    throw tokens.unexpected("GROUP BY time(...)");
  const least = every > interval ? every : interval;
  if (span === 0n || span >= least) return;
  throw new RingtideError(
    "SQL_SEMANTIC",
    `FOR duration must be >= GROUP BY time duration: must be a minimum of ${durationLiteral(least)}, got ${durationLiteral(span)}`,
  );
}

function hasCall(expression: Expression): boolean {
  return expression.kind === "binary"
    ? hasCall(expression.left) || hasCall(expression.right)
    : expression.kind === "call";
}

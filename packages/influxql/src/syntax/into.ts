import type { Select, SelectInto, Target } from "../ast.ts";
import { segments } from "./expressions.ts";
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

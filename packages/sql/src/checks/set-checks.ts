import type { Call, Expression, PathText, Place, SelectItem } from "../ast/ast.ts";
import { seriesIn, singleTime } from "../ast/expressions.ts";
import { entryOf } from "../catalogue/functions.ts";
import { quote, refuse } from "../grammar/tokens.ts";
import { isAggregated } from "./items.ts";
import { seriesOutside } from "./window-items.ts";

/** Checks the select items of a query without ALIGN BY TAGS. */
export function refuseTags(items: readonly SelectItem[]): void {
  for (const { expression } of items) {
    const tag = expression.kind === "series" ? expression.path : seriesIn(expression).find(isTag);
    if (tag?.isTag) refuse(tag.place, "TAGS(key) in SELECT needs ALIGN BY TAGS(…) at the end of the query");
  }
}

function isTag(path: PathText): boolean {
  return path.isTag === true;
}

/** Checks the select items of ALIGN BY TAGS, whose result has a column for each key before them. */
export function checkSetItems(items: readonly SelectItem[], keys: readonly string[], place: Place): void {
  const paths = items.flatMap(({ expression }) => seriesIn(expression));
  if (paths.every(isTag))
    refuse(paths[0]?.place ?? place, "ALIGN BY TAGS needs a measurement in SELECT; SHOW TAG VALUES lists tags alone");
  const tag = items.some(isAggregated)
    ? items
        .flatMap(({ expression }) => seriesOutside(expression))
        .find((path) => isTag(path) || keys.includes(path.text))
    : undefined;
  if (tag !== undefined) {
    const advice = keys.includes(tag.text)
      ? "remove it, since the result has a column for each key of ALIGN BY TAGS"
      : "add the key to ALIGN BY TAGS instead, which gives it a column";
    refuse(tag.place, `the tag ${quote(tag.text)} cannot be selected together with aggregates: ${advice}`);
  }
  for (const { alias, expression } of items)
    if (alias !== undefined && keys.includes(alias))
      refuse(
        seriesIn(expression)[0]?.place ?? place,
        `ALIGN BY TAGS already has a column for the key ${quote(alias)}: choose another alias`,
      );
}

/** Checks what ALIGN BY TAGS cannot compute. `fill` is the position of FILL, if there is one. */
export function checkSetRows(
  items: readonly SelectItem[],
  where: Expression | undefined,
  having: Expression | undefined,
  fill: Place | undefined,
): void {
  for (const expression of [...items.map((item) => item.expression), having]) {
    const call = choiceIn(expression);
    if (call?.place !== undefined)
      refuse(call.place, `ALIGN BY TAGS does not support ${call.function}: use ALIGN BY DEVICE`);
  }
  const wildcard = seriesIn(where).find((path) => !isTag(path) && /^[^"]*\*/.test(path.text));
  if (wildcard !== undefined)
    refuse(wildcard.place, `ALIGN BY TAGS filters on single measurements, not on ${quote(wildcard.text)}`);
  if (fill !== undefined && singleTime(where) !== undefined && !items.some(isAggregated))
    refuse(
      fill,
      "ALIGN BY TAGS cannot be combined with FILL at a single timestamp: use ALIGN BY DEVICE, or last_value with WHERE time <= …",
    );
}

function choiceIn(expression: Expression | undefined): Call | undefined {
  if (expression?.kind !== "call") return undefined;
  if (entryOf(expression.function).kind === "choice") return expression;
  return expression.inputs
    .values()
    .map(choiceIn)
    .find((call) => call !== undefined);
}

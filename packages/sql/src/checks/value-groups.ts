/* Rewrites GROUP BY with values or episodes, DISTINCT, and the items `time` and `device`, into the other clauses. */

import { hasWildcard } from "@ringtide/common";
import type { Call, Expression, OrderItem, Place, SelectItem, SelectStatement } from "../ast/ast.ts";
import { callOf, callsIn, isDevice, isTimeName, seriesIn } from "../ast/expressions.ts";
import { GROUP_RATE, groupKey, isGroupKey, type KeyClause } from "../ast/group-keys.ts";
import { aggregatesLocfOverTime } from "../ast/locf-aggregates.ts";
import { entryOf, type FunctionName, isAggregate, isChoice } from "../catalogue/functions.ts";
import { quote, refuse } from "../grammar/tokens.ts";
import { isAggregated } from "./items.ts";
import { hasDeviceKey, hasSetKey, withPartitionKeys } from "./partition-keys.ts";
import type { Clause, SelectParts } from "./select.ts";
import { WINDOW_END } from "./window-items.ts";

type Key = Extract<Clause, { kind: "groupByValue" }>;

/** Bounds the work of finding the keys in the other clauses. */
const MAX_KEYS = 64;

/** Resolves DISTINCT, the keys of GROUP BY, and references to columns by position or alias. */
export function withGroupKeys(written: SelectParts): SelectParts {
  if (written.distinct !== undefined) return withDistinct(written, written.distinct);
  const { subquery } = written;
  if (written.clauses.length === 0 && subquery === undefined) return written;
  const hasKeys = written.clauses.some(({ kind }) => kind === "groupByValue");
  const isPlain = !hasKeys && !written.items.some(isAggregated);
  if (isPlain && subquery === undefined) return written;
  const clauses = written.clauses.map((clause) => resolveReferences(clause, written.items));
  const hasTime = isPlain && subquery !== undefined ? hasTimeColumn(subquery) : hasWindows(clauses);
  return withPartitionKeys(withKeys(withoutBuiltInColumns({ ...written, clauses }, hasTime), "GROUP BY"));
}

/** True if the rows of a subquery have a time, and no alias takes its name. */
function hasTimeColumn({ items, groupBy, groupByClock, groupByRows, subquery }: SelectStatement): boolean {
  if (items.some(({ alias }) => /^time(?:stamp)?$/i.test(alias ?? ""))) return false;
  if (items.some(isAggregated)) return (groupBy ?? groupByClock ?? groupByRows) !== undefined;
  return subquery === undefined || hasTimeColumn(subquery.select);
}

function withDistinct(written: SelectParts, place: Place): SelectParts {
  if (written.items.some(isAggregated) || written.clauses.some(({ kind }) => kind.startsWith("groupBy")))
    refuse(place, "SELECT DISTINCT cannot be combined with aggregates or GROUP BY: compute those in a subquery");
  if (written.subquery !== undefined && written.items.some(isStar))
    refuse(place, "SELECT DISTINCT cannot take * from a subquery: name the columns");
  const clauses = written.clauses.map((clause) => resolveReferences(clause, written.items));
  const parts = withoutBuiltInColumns({ ...written, clauses }, false);
  const keys = parts.items.map(
    ({ expression }): Key => ({ kind: "groupByValue", expression, isEpisode: false, place }),
  );
  return withKeys({ ...parts, clauses: [...clauses, ...keys] }, "SELECT DISTINCT");
}

function nameOf(expression: Expression): string | undefined {
  return expression.kind === "series" && expression.path.isTag !== true ? expression.path.text : undefined;
}

function isStar({ expression }: SelectItem): boolean {
  return nameOf(expression) === "*";
}

function itemWithAlias(expression: Expression, items: readonly SelectItem[]): SelectItem | undefined {
  const name = nameOf(expression);
  return name === undefined ? undefined : items.find(({ alias }) => alias === name);
}

/** A position arrives as a series, because a number is a valid name. */
function itemAtPosition({ expression, place }: Key | OrderItem, items: readonly SelectItem[]): SelectItem | undefined {
  const name = nameOf(expression) ?? "";
  if (!/^\d+$/.test(name) || itemWithAlias(expression, items) !== undefined) return undefined;
  if (items.slice(0, Number(name)).some(isStar)) refuse(place, "a position cannot count through *: name the column");
  return items[Number(name) - 1] ?? refuse(place, `SELECT has no item at position ${quote(name)}`);
}

/** Replaces the positions in GROUP BY and ORDER BY, and the aliases in GROUP BY. */
function resolveReferences(clause: Clause, items: readonly SelectItem[]): Clause {
  if (clause.kind === "orderBy") {
    const keys = clause.items.map((key): OrderItem => {
      const expression = itemAtPosition(key, items)?.expression;
      if (expression === undefined) return key;
      // Windows end in the order in which they begin.
      const isTime = isTimeName(expression) || nameOf(expression) === WINDOW_END;
      return { ...key, expression: isTime ? { kind: "time" } : expression };
    });
    if (keys.every((key, at) => key === clause.items[at])) return clause;
    // A repeated position does not affect the order, but would have its expression planned again.
    const repeats = Map.groupBy(keys, ({ expression }) => expression);
    return { ...clause, items: Array.from(repeats.values(), ([first]) => first as OrderItem) };
  }
  if (clause.kind !== "groupByValue") return clause;
  const named = itemWithAlias(clause.expression, items);
  const { expression } =
    named !== undefined && !isAggregated(named) ? named : (itemAtPosition(clause, items) ?? clause);
  const { place, isEpisode } = clause;
  if (isEpisode || expression.kind !== "series") return { ...clause, expression };
  if (expression.path.isTag === true) return { kind: "groupByTags", keys: [expression.path.text], place };
  return isDevice(expression) ? { kind: "alignByDevice", place } : { ...clause, expression };
}

function hasWindows(clauses: readonly Clause[]): boolean {
  return clauses.some((clause) =>
    clause.kind === "groupByValue" ? clause.isEpisode : clause.kind === "groupByTime" || clause.kind === "groupByRows",
  );
}

/** Removes the items that name the time, the device or a tag, if the result has such a column anyway. */
function withoutBuiltInColumns(parts: SelectParts, hasTime: boolean): SelectParts {
  const { clauses } = parts;
  const isBuiltIn = (expression: Expression): boolean => {
    if (expression.kind !== "series") return false;
    if (isTimeName(expression)) return hasTime;
    if (isDevice(expression) && hasDeviceKey(parts)) return true;
    return clauses.some(
      (clause) =>
        (clause.kind === "groupByTags" || clause.kind === "alignByTags") && clause.keys.includes(expression.path.text),
    );
  };
  if (!parts.items.some(({ expression }) => isBuiltIn(expression))) return parts;
  const items = parts.items.flatMap((item): SelectItem[] => {
    const { expression, alias } = item;
    if (expression.kind !== "series" || !isBuiltIn(expression)) return [item];
    if (alias === undefined) return [];
    if (isTimeName(expression)) return [{ expression: callOf("to_timestamp", [{ kind: "time" }]), alias }];
    return refuse(expression.path.place, `the column ${quote(expression.path.text)} cannot be renamed: remove AS`);
  });
  const [first] = parts.items.flatMap(({ expression }) => seriesIn(expression));
  if (items.length === 0 && first !== undefined)
    refuse(
      first.place,
      "SELECT needs a series besides time, device and tags: to list devices or tags, use SHOW DEVICES or SHOW TAG VALUES",
    );
  return { ...parts, items };
}

function withKeys(parts: SelectParts, name: KeyClause): SelectParts {
  const keys = parts.clauses.filter((clause) => clause.kind === "groupByValue");
  if (keys[0] === undefined) return parts;
  const { place } = keys[0];
  if (keys.length > MAX_KEYS) refuse(place, `${name} takes at most ${MAX_KEYS} values`);
  const [episode, second] = keys.filter(({ isEpisode }) => isEpisode);
  if (second !== undefined) refuse(second.place, "EPISODE is given twice: write GROUP BY EPISODE(a), b");
  const subject = episode === undefined ? SUBJECTS[name] : "GROUP BY EPISODE";
  for (const key of keys) checkKey(key, name);
  for (const clause of parts.clauses) checkClause(clause, subject, name);

  const hasTime = hasWindows(parts.clauses);
  const replace = (expression: Expression, aliases: readonly SelectItem[]): Expression => {
    const named = itemWithAlias(expression, aliases);
    // The ends of time windows are added after HAVING and ORDER BY.
    if (episode === undefined && aliases.length > 0 && nameOf(named?.expression ?? expression) === WINDOW_END)
      refuse(place, `with ${subject}, HAVING and ORDER BY cannot use ${WINDOW_END}: use time`);
    if (named !== undefined) return expression;
    const key = findKey(expression, keys);
    if (key !== undefined) return groupKey(key.expression, name);
    if (expression.kind === "time" && !hasTime)
      refuse(place, `the rows of ${subject} have no time: use min_time(s1), or GROUP BY time(1d) or EPISODE`);
    if (expression.kind !== "call") return expression;
    if (aggregatesLocfOverTime(expression)) return expression;
    if (expression.function === "rate") return rateOfGroup(expression, parts, subject, place);
    if (episode === undefined) checkFunction(expression.function, subject, hasTime, expression.place ?? place);
    if (isAggregate(expression.function)) return expression;
    return { ...expression, inputs: expression.inputs.map((input) => replace(input, aliases)) };
  };
  const selected = parts.items.map(({ expression, alias }) => ({ expression: replace(expression, []), alias }));
  for (const { expression } of selected) checkGrouped(expression, hasTime);
  const isCondition = episode?.expression.kind === "call" && entryOf(episode.expression.function).result === "BOOLEAN";
  const unselected = keys
    .filter((key) => findKey(key.expression, keys) === key && !(key === episode && isCondition))
    .filter(
      (key) => !selected.some(({ expression }) => isGroupKey(expression) && expression.inputs[0] === key.expression),
    )
    .map(({ expression }) => ({ expression: groupKey(expression, name), alias: undefined }));
  const items = [...unselected, ...selected];
  if (items.flatMap(({ expression }) => seriesIn(expression)).every(({ text }) => text === WINDOW_END))
    refuse(place, `${subject} needs a series in SELECT, such as count(s1) or duration(s1)`);

  const clauses = parts.clauses.flatMap((clause): Clause[] => {
    if (clause.kind === "groupByValue") return [];
    if (clause.kind === "having") return [{ ...clause, condition: replace(clause.condition, items) }];
    if (clause.kind === "withoutNull")
      return [
        { ...clause, columns: clause.columns.map((one) => ({ ...one, expression: replace(one.expression, items) })) },
      ];
    if (clause.kind !== "orderBy") return [clause];
    return [{ ...clause, items: clause.items.map((key) => ({ ...key, expression: replace(key.expression, items) })) }];
  });
  if (episode !== undefined) {
    const groupBy = { windows: { kind: "episode", isCondition }, decider: groupKey(episode.expression, name) } as const;
    clauses.push({ kind: "groupByRows", groupBy, place: episode.place });
  }
  return { ...parts, items, clauses };
}

const SUBJECTS: Readonly<Record<KeyClause, string>> = {
  "GROUP BY": "GROUP BY a value",
  "SELECT DISTINCT": "SELECT DISTINCT",
};

/** The series of a key hold in any case, so `s` also finds the key `locf(s, 1h)`. */
function findKey(expression: Expression, keys: readonly Key[]): Key | undefined {
  return (
    keys.find((key) => areEqual(expression, key.expression)) ??
    keys.find(
      ({ expression: key }) => key.kind === "call" && key.function === "locf" && areEqual(expression, key.inputs[0]),
    )
  );
}

/** Ignores the positions in the statement, and the spelling of functions. */
function areEqual(a: Expression, b: Expression | undefined): boolean {
  switch (a.kind) {
    case "time":
      return b?.kind === "time";
    case "series":
      return b?.kind === "series" && a.path.text === b.path.text && a.path.isTag === b.path.isTag;
    case "constant":
      return b?.kind === "constant" && Object.values(a.value).join() === Object.values(b.value).join();
    case "call":
      return (
        b?.kind === "call" &&
        a.function === b.function &&
        a.inputs.length === b.inputs.length &&
        a.parameters?.size === b.parameters?.size &&
        (a.parameters?.entries().every(([key, value]) => b.parameters?.get(key) === value) ?? true) &&
        a.inputs.every((input, at) => areEqual(input, b.inputs[at]))
      );
  }
}

function checkKey({ expression, place }: Key, name: KeyClause): void {
  if (isTimeName(expression))
    refuse(place, `${name} cannot take the time itself: use windows such as GROUP BY time(1h), or hour(time)`);
  if (expression.kind === "constant") refuse(place, `${name} takes a series, not a constant: remove the quotes`);
  const call = callsIn(expression).find((one) => isAggregate(one.function) || isChoice(one.function));
  if (call !== undefined) refuse(place, `${name} cannot contain ${call.function}: compute that in a subquery`);
}

/** Throws for a series that is neither in a key nor in an aggregate. */
function checkGrouped(expression: Expression, hasTime: boolean): void {
  if (expression.kind === "call" && !isAggregate(expression.function))
    for (const input of expression.inputs) checkGrouped(input, false);
  if (expression.kind !== "series" || (hasTime && expression.path.text === WINDOW_END)) return;
  const { text, place } = expression.path;
  if (text === WINDOW_END || isTimeName(expression))
    refuse(place, `${quote(text)} must be an item of its own, and needs GROUP BY time() or EPISODE`);
  refuse(place, `${quote(text)} must be in GROUP BY, or in an aggregate such as last_value`);
}

/** A clause that is refused, and what to write instead. */
type Refusals = Readonly<Partial<Record<Clause["kind"], string>>>;

const REFUSALS: Readonly<Record<KeyClause, Refusals>> = {
  "GROUP BY": { groupByRows: "VARIATION, CONDITION, SESSION or COUNT: use one of them in a subquery" },
  // These would make different rows equal.
  "SELECT DISTINCT": {
    fill: "FILL: use coalesce to replace nulls",
    columnLimit: "SLIMIT: use LIMIT, or select fewer series",
    columnOffset: "SOFFSET: use OFFSET, or select fewer series",
  },
};

function checkClause({ kind, place }: Clause, subject: string, name: KeyClause): void {
  const refusal = REFUSALS[name][kind];
  if (refusal !== undefined) refuse(place, `${subject} cannot be combined with ${refusal}`);
}

function checkFunction(name: FunctionName, subject: string, hasTime: boolean, place: Place): void {
  const unsupported = (advice: string): never => refuse(place, `${subject} does not support ${name}: ${advice}`);
  // The line between two points may cross several groups.
  if (name === "integral") unsupported("write integral(locf(s1))");
  if (isChoice(name) && name !== "over" && !hasTime)
    unsupported("groups do not follow each other in time, so add time windows or use EPISODE");
}

/** The length of a group is the time for which its keys hold. Each device has its own, so the planner adds up their rates. */
function rateOfGroup(rate: Call, parts: SelectParts, subject: string, place: Place): Expression {
  const { from, subquery } = parts;
  const hasOneSource = subquery === undefined && from.length === 1 && !hasWildcard(from[0]?.text ?? "");
  if (
    !(hasOneSource || hasDeviceKey(parts) || hasSetKey(parts.clauses)) ||
    seriesIn(rate).some(({ text }) => hasWildcard(text))
  )
    refuse(
      rate.place ?? place,
      `with ${subject}, rate takes one measurement: name it, and add ALIGN BY DEVICE to separate the devices or ALIGN BY TAGS() to combine them`,
    );
  const increase: Call = { ...rate, function: "increase", typed: "increase" };
  return callOf("/", [increase, callOf("duration", rate.inputs)], GROUP_RATE);
}

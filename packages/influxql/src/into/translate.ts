import type { ClusterApi } from "@ringtide/cluster";
import { databasePath, type PolicyDatabase, plainNode, RingtideError, splitPath } from "@ringtide/common";
import type { SelectIntoStatement } from "@ringtide/sql";
import type { Expression, Pattern, SelectInto, Target } from "../ast.ts";
import type { Context } from "../context.ts";
import { type PolicyName, policyName } from "../names/databases.ts";
import { refuseAmbiguous } from "../select/ambiguity.ts";
import { namesOfTop } from "../select/calls.ts";
import { invalid } from "../select/errors.ts";
import { columnNames, nameOf, subjectOf } from "../select/fields.ts";
import { measurementNames, type Query, queryOf } from "../select/query.ts";
import { translate } from "../select/translate.ts";
import { item, treeOver } from "../select/trees.ts";
import { cast, column, isNumeric, typeIn } from "../select/values.ts";
import { integerSources, mayRound } from "./integers.ts";

type Policies = ClusterApi["metaState"]["policies"];
type Databases = Pick<Policies, "find">;

/** Completes a source or a target with the request's database and policy, or else with the default policy. */
export function policyOf(
  written: Pick<Target, "database" | "policy">,
  request: PolicyName,
  policies: Policies,
): PolicyName {
  const { database, policy } = policyName(written.database || request.database, written.policy || request.policy);
  return { database, policy: policy || policies.defaultOf(database) };
}

export function existingDatabase(database: string, policies: Databases): PolicyDatabase {
  const found = policies.find(database);
  if (found === undefined) throw new RingtideError("STORAGE_GROUP_NOT_FOUND", `database not found: ${database}`);
  return found;
}

/** Throws if the database does not exist. */
export function hasPolicy({ database, policy }: PolicyName, policies: Databases): boolean {
  return existingDatabase(database, policies).policies.some(({ name }) => name === policy);
}

/** Returns the path of a measurement, or without a name, that of its policy. */
export function pathOf({ database, policy }: PolicyName, name: string | Pattern | undefined): string {
  return databasePath(database, policy) + (typeof name === "string" ? `.${plainNode(name)}` : "");
}

/** Yields one statement of SQL for each measurement that is read. */
export async function* intoStatements(
  { select, target }: SelectInto,
  context: Context,
  policies: Policies,
  warn?: (text: string) => void,
): AsyncGenerator<SelectIntoStatement> {
  const policy = policyOf(target, context, policies);
  existingDatabase(policy.database, policies);
  const checked = await queryOf(select, context);
  // As in InfluxDB, an empty window is not written, not even as a count of 0.
  const query: Query = select.fill === "null" ? { ...checked, select: { ...checked.select, fill: "none" } } : checked;
  const { fields, tags } = columnsOf(query);
  if (fields.size === 0) return;
  await refuseAmbiguous(query, "copy", context);
  const order = { keys: query.keys, descending: select.descending === true };
  const names = order.descending ? measurementNames(query).toReversed() : measurementNames(query);
  // If the target is also a source, it is read before the others write to it.
  for (const name of names.toSorted((a, b) => Number(b === target.name) - Number(a === target.name))) {
    if (context.pacer.isDue) await context.pacer.pace();
    const needed = neededFields(query, name);
    const own = { ...query, fields: query.fields.filter((_, at) => needed.has(at)) };
    if (warn !== undefined) typeWarnings(own, name).forEach(warn);
    const tree = translate(own, name, context);
    const ownFields = [...fields].filter(([, at]) => needed.has(at));
    if (tree === undefined || ownFields.length === 0) continue;
    // A write would create a policy that was dropped, and without its duration.
    if (!hasPolicy(policy, policies))
      throw new RingtideError("STORAGE_GROUP_NOT_FOUND", `retention policy not found: ${policy.policy}`);
    const items = [...ownFields, ...tags].map(([label, at]) => {
      const value = column(tree.items[needed.get(at) as number]?.alias as string);
      // Sums and arithmetic give DOUBLE in SQL.
      return item(query.fields[at]?.type === "integer" ? cast(value, "integer") : value, `"${label}"`);
    });
    const device = splitPath(pathOf(policy, target.name ?? name));
    yield {
      kind: "selectInto",
      select: treeOver([tree], order, { items }),
      into: {
        form: "devices",
        devices: [{ device, measurements: ownFields.map(([field]) => plainNode(field)), isAligned: false }],
      },
      asLines: {
        tagColumns: Array.from(tags.keys()),
        integerSources: integerSources(query, name),
        mayRound: ownFields.map(([, at]) => mayRound(query, name, at)),
      },
    };
  }
}

/**
 * A wildcard stands for the fields of all measurements, so most columns of a whole database are null. Returns the
 * positions of the columns that one measurement needs, each with its position among those.
 */
function neededFields({ fields, measurements, select }: Query, name: string): ReadonlyMap<number, number> {
  const sources = typeof select.fill === "string" ? measurements.get(name) : undefined;
  const needed = new Map<number, number>();
  let absent = 0;
  for (const [at, { expression }] of fields.entries()) {
    const subject = subjectOf(expression);
    const isAbsent =
      subject?.kind === "name" &&
      subject.isExpanded &&
      subject.cast !== "tag" &&
      sources?.every((one) => !one.fields.has(subject.name));
    // One of them stays, because a selector that stood alone would give its rows another time.
    if (isAbsent !== true || absent++ === 0) needed.set(at, needed.size);
  }
  return needed;
}

/** As in InfluxDB, a name has one type in a statement, so a copy of several measurements may lack a field. */
function typeWarnings({ fields, measurements }: Query, name: string): readonly string[] {
  const [source] = measurements.get(name) ?? [];
  return fields.flatMap(({ expression, type }) => {
    if (expression.kind !== "name" || !expression.isExpanded || type === "tag" || !source?.fields.has(expression.name))
      return [];
    const own = typeIn(source, expression.name);
    if (own === type || (isNumeric(own) && isNumeric(type))) return [];
    return `the ${own} field ${expression.name} of ${name} was not written, because it is ${type} in another measurement: copy ${name} by itself`;
  });
}

/** Returns the positions of the columns by name. The tags inside `top` and `bottom` stay tags, and others become fields. */
function columnsOf(query: Query): Record<"fields" | "tags", ReadonlyMap<string, number>> {
  const ofTop = new Set<Expression>(query.fields.flatMap(({ expression }) => namesOfTop(expression)));
  const isTag = ({ expression, type }: Query["fields"][number]): boolean => ofTop.has(expression) && type === "tag";
  const names = columnNames(
    query.fields.filter((field) => !isTag(field)),
    "time",
  ).values();
  const fields = new Map<string, number>();
  const tags = new Map<string, number>();
  for (const [at, field] of query.fields.entries()) {
    const name = isTag(field) ? nameOf(field) : (names.next().value as string);
    if (name === "time" || name.startsWith("\uFEFF"))
      invalid(field.expression, `invalid field name: INTO cannot write a field called "${name}"`);
    if (!isTag(field)) fields.set(name, at);
    else if (!query.keys.includes(name)) tags.set(name, at);
  }
  return { fields, tags };
}

/* Parameters become constants in the syntax tree, so that the dialect and pushdown need no cases for them. */
import { SqlError, SqlState } from "../base/errors.ts";
import { argumentsOf, call, cast, constant, type Expression, NULL, type Select, walk } from "../syntax/tree.ts";
import type { ParameterValue } from "../values/parameters.ts";
import { TYPES, typeFromOid, type ValueType } from "../values/types.ts";

type Types = (ValueType | undefined)[];
/** Binds a statement, and returns the types that DuckDB found for its parameters. Undefined if it is invalid. */
type Probe = (select: Select) => Promise<Types | undefined>;

const UNKNOWN_OID = 705;
const MAX_PARAMETERS = 65_535;
const GUESSES = [TYPES.text, TYPES.float8, TYPES.int4, TYPES.interval, TYPES.timestamptz];

export async function parameterTypes(select: Select, oids: readonly number[], probe: Probe): Promise<ValueType[]> {
  const types: Types = oids.map((oid, index) => {
    const type = typeFromOid(oid);
    if (type || oid === 0 || oid === UNKNOWN_OID) return type;
    throw new SqlError(SqlState.featureNotSupported, `parameter $${index + 1} has the unsupported type OID ${oid}`);
  });
  const unknown = new Set<number>();
  const peers = new Map<number, Expression>();
  walk(select, {
    expression(node) {
      if (node.class === "PARAMETER" && !types[indexOf(node)]) unknown.add(indexOf(node));
      const operands = operandsOfOneType(node);
      const peer = operands.find((operand) => operand.class !== "PARAMETER");
      for (const operand of operands) if (peer && operand.class === "PARAMETER") peers.set(indexOf(operand), peer);
    },
  });
  const typedAsPeer = (index: number): Expression => {
    const bare: Expression = { class: "PARAMETER", type: "VALUE_PARAMETER", alias: "", identifier: `p${index}` };
    const peer = peers.get(index);
    const children = peer && [bare, substitute(peer, () => NULL)];
    return children ? { class: "OPERATOR", type: "OPERATOR_COALESCE", alias: "", children } : bare;
  };
  // DuckDB stops at the first parameter that it cannot resolve, so the rest are tried in ever smaller groups.
  const infer = async (group: readonly number[]): Promise<void> => {
    const attempt = (replace: (index: number) => Expression) =>
      probe(substitute(select, (at) => (types[at] ? placeholder(types[at]) : group.includes(at) ? replace(at) : NULL)));
    const found = group.length > 0 ? await attempt(typedAsPeer) : undefined;
    for (const index of group) types[index] = found?.[index];
    const rest = group.filter((index) => !types[index]);
    if (group.length > 1) return infer(rest.splice(0, rest.length >> 1)).then(() => infer(rest));
    for (const index of rest) {
      for (const guess of GUESSES.map((scalar) => ({ scalar, isArray: false }))) {
        if (!types[index] && (await attempt(() => placeholder(guess)))) types[index] = guess;
      }
    }
  };
  await infer([...unknown]);
  return Array.from(types, (type) => type ?? { scalar: TYPES.text, isArray: false });
}

/** PostgreSQL gives a parameter the type of the other operand. DuckDB does that only in some of these cases. */
function operandsOfOneType(node: Expression): Expression[] {
  if (node.class === "CAST") return [node.child, { ...node, child: NULL }];
  if (node.class === "COMPARISON") return [node.left, node.right];
  if (node.class === "BETWEEN") return [node.input, node.lower, node.upper];
  if (node.class === "FUNCTION" && /^[-+*/%]+$/.test(node.function_name)) return argumentsOf(node);
  if (node.class === "FUNCTION" && node.function_name === "round") return [...argumentsOf(node).slice(1), constant(0)];
  if (node.class !== "SUBQUERY" || !node.child || node.subquery.node.type !== "SELECT_NODE") return [];
  const [item] = node.subquery.node.select_list;
  const isArray = item?.class === "FUNCTION" && item.function_name.toLowerCase() === "unnest";
  return isArray ? [call("list_value", node.child), ...argumentsOf(item)] : [];
}

/** Returns a copy of a tree without its parameters. */
export function substitute<Tree>(tree: Tree, replace: (index: number) => Expression): Tree {
  return walk(structuredClone(tree), {
    expression: (node) => (node.class === "PARAMETER" ? structuredClone(replace(indexOf(node))) : undefined),
  });
}

/** Stands for any value of a type. NULL would not do for numbers: arithmetic on a decimal and NULL has no type. */
export function placeholder(type: ValueType): Expression {
  return literal(!type.isArray && /INT$|INTEGER|FLOAT|DOUBLE/.test(type.scalar.sql) ? "1" : null, type);
}

export function literal(value: ParameterValue, { scalar, isArray }: ValueType): Expression {
  if (typeof value === "string") {
    if (scalar.sql === "VARCHAR") return constant(value);
    if (scalar !== TYPES.numeric || !/^-?\d+(\.\d+)?$/.test(value)) return cast(constant(value), scalar.sql);
    // Unlike a double, a decimal constant is exact.
    return { ...NULL, literal: { kind: "NUMERIC", text: value.includes(".") ? value : `${value}.` } } as Expression;
  }
  const children = value?.map((item) => literal(item, { scalar, isArray: false }));
  if (children?.length) return { class: "OPERATOR", type: "ARRAY_CONSTRUCTOR", alias: "", children };
  if (!isArray) return cast(NULL, scalar.sql);
  const list = cast(value === null ? NULL : call("list_value"), "list");
  list.type_expr.children.push(cast(NULL, scalar.sql).type_expr);
  return list;
}

function indexOf({ identifier }: Expression<"PARAMETER">): number {
  if (Number(identifier) >= 1 && Number(identifier) <= MAX_PARAMETERS) return Number(identifier) - 1;
  throw new SqlError(SqlState.undefinedParameter, `there is no parameter $${identifier}`);
}

/* Comparisons, BETWEEN, IN and ANY. */
import { argumentsOf, cast, type Expression } from "../syntax/tree.ts";
import { readAs } from "./literals.ts";
import { checkRounding } from "./numbers.ts";
import { type Context, type Operands, refuse } from "./rules.ts";
import { typeOf } from "./types.ts";

export function rewriteComparison(node: Expression, context: Context): Expression {
  if (node.class === "COMPARISON")
    return { ...node, left: compared(node.left, node.right, context), right: compared(node.right, node.left, context) };
  if (node.class === "BETWEEN") {
    node.lower = compared(node.lower, node.input, context);
    node.upper = compared(node.upper, node.input, context);
  } else if (node.class === "OPERATOR" && /_IN$|_NULL$/.test(node.type)) {
    const [subject, ...list] = node.children as Operands;
    refuseRow(subject);
    // PostgreSQL compares a real with one number as a double, but with several as a real.
    if (typeOf(subject) === "float4" && list.length > 1) return node;
    node.children = [subject, ...list.map((item) => compared(item, subject, context))];
  }
  return node;
}

/** Prepares `node` for a comparison with `other`. */
export function compared(node: Expression, other: Expression, context: Context): Expression {
  refuseRow(node);
  checkRounding("a comparison", [typeOf(node), typeOf(other)], context);
  if (typeOf(other) === "float4" && /int|numeric/.test(typeOf(node))) return cast(node, "DOUBLE");
  return readAs(node, typeOf(other));
}

/** DuckDB treats NULL in a row as an ordinary value. */
function refuseRow(node: Expression): void {
  if (node.class === "FUNCTION" && node.function_name === "row") refuse("comparing rows", "Compare each column.");
}

/** The parser turns `= ANY(array)` into a subquery. With IN, strings take the operand's type, and scans are pruned. */
export function rewriteAny(node: Expression<"SUBQUERY">): Expression {
  const query = node.subquery.node;
  const [item] = query.type === "SELECT_NODE" && node.comparison_type === "COMPARE_EQUAL" ? query.select_list : [];
  if (!node.child || item?.class !== "FUNCTION" || item.function_name !== "unnest" || item.query_location) return node;
  const items = argumentsOf(item).flatMap(elementsOf);
  return items[0] ? { class: "OPERATOR", type: "COMPARE_IN", alias: "", children: [node.child, ...items] } : node;
}

/** Empty unless the statement lists the elements. A NULL array counts as one NULL. */
function elementsOf(array: Expression): Expression[] {
  if (array.class === "CAST" && array.child.class === "CONSTANT") return [array.child];
  if (array.class === "CAST" && typeOf(array) === "text[]") return elementsOf(array.child);
  if (array.class === "FUNCTION" && array.function_name === "list_value") return argumentsOf(array);
  return array.class === "OPERATOR" && array.type === "ARRAY_CONSTRUCTOR" ? array.children : [];
}

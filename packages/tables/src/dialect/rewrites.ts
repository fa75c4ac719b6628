/* Chooses the rule for an expression whose result would differ from PostgreSQL's. */
import { argumentsOf, call, constant, type Expression } from "../syntax/tree.ts";
import { CAST_MACROS, rewriteCast, rewriteType } from "./casts.ts";
import { compared, rewriteAny, rewriteComparison } from "./comparisons.ts";
import { NUMBER_FORMAT_RULES } from "./number-formats.ts";
import { NUMBER_MACROS, NUMBER_RULES } from "./numbers.ts";
import { PATTERN_RULES } from "./patterns.ts";
import { byName, type CallSite, type Context, mapArguments, type Operands, refuse } from "./rules.ts";
import { TEXT_MACROS, TEXT_RULES } from "./text.ts";
import { FORMAT_MACROS, FORMAT_RULES } from "./time-formats.ts";
import { TIME_MACROS, TIME_RULES } from "./times.ts";
import { typeOf } from "./types.ts";

/**
 * Each macro replaces the function of its name, except those with a leading underscore, which rules choose by type.
 * A macro evaluates an argument at each mention, even a subquery; `apply` evaluates it once.
 */
export const MACROS: string[] = [NUMBER_MACROS, CAST_MACROS, TIME_MACROS, FORMAT_MACROS, TEXT_MACROS].flat();

const MACRO_NAMES = new Set(MACROS.map((definition) => definition.split("(")[0]));
const RULES = [TIME_RULES, NUMBER_FORMAT_RULES, FORMAT_RULES, NUMBER_RULES, PATTERN_RULES, TEXT_RULES];
const SYNONYMS = byName({ substr: "substring", btrim: "trim", every: "bool_and", pow: "power" });

/** DuckDB has these functions and operators, but with other results. The values are hints. */
const REFUSED = byName({
  "format to_hex": "Use printf.",
  "to_json row_to_json array_to_json json_object": "Cast to json.",
  "-> ->> json_extract_path json_extract_path_text": "Use json_extract_string(value, '$.key'), which reformats JSON.",
  "@> <@": "Use = ANY(array).",
  "sha256 pg_typeof pg_size_pretty inet_client_addr inet_client_port inet_server_addr inet_server_port": undefined,
});

/** The operands of `node` are already rewritten. `source` is the start of its text. */
export function rewrite(node: Expression, source: string, context: Context): Expression {
  if (node.class === "CONSTANT" && /HEX|BIT/.test(node.literal.kind)) refuse("a bit string");
  if (node.class === "LAMBDA" && node.syntax_type !== "LAMBDA_KEYWORD") refuse('"->"', REFUSED.get("->"));
  if (node.type === "ARRAY_SLICE") refuse("an array slice", "Use list_slice.");
  if (node.class === "FUNCTION" || node.class === "WINDOW") return rewriteCall(node, source, context);
  if (node.class === "TYPE") return rewriteType(node, source);
  if (node.class === "CAST") return rewriteCast(node, context);
  if (node.class === "SUBQUERY") return rewriteAny(node);
  if (node.class === "OPERATOR" && node.type === "ARRAY_EXTRACT") return rewriteSubscript(node);
  return rewriteComparison(node, context);
}

function rewriteCall(node: CallSite["node"], source: string, context: Context): Expression {
  const name = SYNONYMS.get(node.function_name) ?? node.function_name;
  // The parser also turns the operator ~ into regexp_matches.
  if (/^regexp_matches\s*\(/i.test(source)) refuse(`"${name}"`, "Use substring(text FROM pattern).");
  if (REFUSED.has(name)) refuse(`"${name}"`, REFUSED.get(name));
  if (node.qualified_name.path.length === 1) node.qualified_name.path = MACRO_NAMES.has(name) ? ["pg", name] : [name];
  if (node.arguments.length === 0) return node;
  const site = { ...context, node, name, operands: argumentsOf(node) as Operands };
  if (name === "nullif") return mapArguments(node, (item) => compared(item, site.operands[0], context));
  for (const rules of RULES) {
    const rewritten = rules.get(name)?.(site);
    if (rewritten) return rewritten;
  }
  return node;
}

/** DuckDB counts a negative subscript from the end. */
function rewriteSubscript(node: Expression<"OPERATOR">): Expression {
  const [array, index] = node.children as Operands;
  return typeOf(index).startsWith("int") ? { ...node, children: [array, call("greatest", index, constant(0))] } : node;
}

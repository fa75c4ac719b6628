/* Functions on strings and arrays. */
import { call, cast, constant, type Expression } from "../syntax/tree.ts";
import { asText } from "./casts.ts";
import { arrayOf } from "./literals.ts";
import { byName, type CallSite, mapArguments, type Rules, refuse, textOf } from "./rules.ts";
import { typeOf } from "./types.ts";

export const TEXT_MACROS: readonly string[] = [
  // DuckDB counts negative positions from the end.
  `substring(s, i) AS substring(s, if(i < 1, 1, i)), (s, i, n) AS substring(left(s, if(n < 0,
    error('negative substring length not allowed'), if(i::BIGINT + n < 1, 0, i::BIGINT + n - 1))), if(i < 1, 1, i))`,
  "_match(s, pattern, n) AS regexp_extract_all(s, pattern, n)[1]",
  // The results for empty strings and arrays differ.
  "split_part(s, d, n) AS if(d = '' AND s IS NOT NULL, if(abs(n) = 1, s, ''), split_part(s, d, n))",
  "string_to_array(s, d) AS CASE WHEN s = '' THEN [] WHEN d = '' AND s <> '' THEN [s] ELSE split(s, coalesce(d, '')) END",
  "array_length(l, n := 1) AS nullif(array_length(l, n), 0)",
  "array_to_string(l, d) AS if(list_count(l) = 0, '', array_to_string(l, d))",
  // By default, DuckDB trims all kinds of spaces, and has no padding character.
  ...["trim", "ltrim", "rtrim"].map((name) => `${name}(s, c := ' ') AS ${name}(s, c)`),
  ...["lpad", "rpad"].map((name) => `${name}(s, n, c := ' ') AS ${name}(s, n, c)`),
  "upper(s) AS replace(upper(s), 'ẞ', 'ß')",
  String.raw`initcap(s) AS
    array_to_string([pg.upper(w[1]) || lower(w[2:]) FOR w IN regexp_extract_all(s, '(?s)[\pL\pN]+|.')], '')`,
];

export const TEXT_RULES: Rules = byName({
  "|| concat concat_ws": concatenate,
  "array_agg string_agg": sortDistinctValues,
  array_to_string: checkElementType,
  unnest: ({ node }) => mapArguments(node, (item) => (textOf(item) ? arrayOf(textOf(item) ?? "") : item)),
});

function concatenate(site: CallSite): Expression {
  return mapArguments(site.node, (item) => {
    if (typeOf(item).endsWith("[]")) refuse(`${site.name} of an array`, "Use array_cat or array_to_string.");
    const isAbbreviated = typeOf(item) === "bool" && site.name !== "||";
    return isAbbreviated ? call("left", cast(item, "TEXT"), constant(1)) : asText(item, site);
  });
}

function sortDistinctValues({ node, operands: [value] }: CallSite): undefined {
  if (node.class !== "FUNCTION" || !node.distinct || node.order_bys.orders?.length) return;
  node.order_bys.orders = [{ type: "ASCENDING", null_order: "ORDER_DEFAULT", expression: structuredClone(value) }];
}

function checkElementType({ name, operands: [array] }: CallSite): undefined {
  const [type] = /^(float\d|bool|numeric|interval)/.exec(typeOf(array)) ?? [];
  if (type) refuse(`${name} of ${type}[]`, "Cast each element to text.");
}

/* `current_setting` and `version` in a statement that reads a table. DuckDB's own functions would describe DuckDB. */
import { unsupported } from "../base/errors.ts";
import type { SettingValues } from "../base/executor.ts";
import { VERSION_TEXT } from "../settings/definitions.ts";
import { onOrOff } from "../settings/formats.ts";
import { findValue, settingValue } from "../settings/values.ts";
import { argumentsOf, call, cast, constant, type Expression, NULL, type Select, walk } from "../syntax/tree.ts";

/** Replaces the calls by their results. */
export function substituteSettings(select: Select, values: SettingValues): void {
  walk(select, {
    expression(node) {
      if (node.class !== "FUNCTION" || !/^(version|current_setting)$/i.test(node.function_name)) return undefined;
      const [name = "", mayBeMissing = ""] = argumentsOf(node).map(literalText);
      const read = onOrOff(mayBeMissing) === "on" ? findValue : settingValue;
      const value = /^version$/i.test(node.function_name) ? VERSION_TEXT : read(values, name);
      // The name of a result column comes from the text of a call, so the value is wrapped in one that returns it.
      return { ...node, ...call("greatest", cast(value === undefined ? NULL : constant(value), "TEXT")) };
    },
  });
}

function literalText(node: Expression): string {
  if (node.class === "CAST") return literalText(node.child);
  return node.class === "CONSTANT" ? node.literal.text : unsupported("a setting whose name is not a constant");
}

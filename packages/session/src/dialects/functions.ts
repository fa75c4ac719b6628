import { CALLED, entryOf } from "@ringtide/sql";

export const FUNCTIONS_0_12: ReadonlySet<string> = new Set([
  ...["count", "sum", "avg", "extreme", "min_value", "max_value", "first_value", "last_value", "min_time", "max_time"],
  ...["abs", "sign", "ceil", "floor", "round", "exp", "ln", "log10", "sqrt"],
  ...["sin", "cos", "tan", "asin", "acos", "atan", "degrees", "radians"],
  ...["string_contains", "string_matches", "top_k", "bottom_k"],
  ...["difference", "non_negative_difference", "time_difference", "derivative", "non_negative_derivative"],
]);

export const FUNCTIONS_0_13: ReadonlySet<string> = new Set([
  ...FUNCTIONS_0_12,
  ...["cast", "const", "e", "pi", "sinh", "cosh", "tanh", "in_range", "on_off"],
  ...["zero_count", "non_zero_count", "zero_duration", "non_zero_duration"],
]);

/** IoTDB 1 has none of the newer functions built in. */
export const FUNCTIONS_1: ReadonlySet<string> = new Set(CALLED.filter((name) => entryOf(name).since === undefined));

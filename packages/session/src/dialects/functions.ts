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

export const FUNCTIONS_1: ReadonlySet<string> = new Set([
  ...FUNCTIONS_0_13,
  ...["stddev", "stddev_pop", "stddev_samp", "variance", "var_pop", "var_samp"],
  ...["time_duration", "mode", "count_if", "count_time", "max_by", "min_by"],
  ...[
    "length",
    "locate",
    "startswith",
    "endswith",
    "concat",
    "substring",
    "replace",
    "upper",
    "lower",
    "trim",
    "strcmp",
  ],
  ...["diff", "change_points", "m4", "equal_size_bucket_random_sample", "equal_size_bucket_agg_sample"],
  ...["equal_size_bucket_m4_sample", "equal_size_bucket_outlier_sample"],
]);

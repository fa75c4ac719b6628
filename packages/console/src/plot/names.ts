/* What the names of a result's columns say: their series, their unit, and a shorter label. */

const NODE = String.raw`(?:(?:[\w:@#$%&+/-]|[^\0-\x7f])+|"(?:[^"\\\n]|"")+")`;
const PATH = new RegExp(String.raw`^${NODE}(?:\.${NODE})*$`);
const FULL_PATH = new RegExp(String.raw`\broot(?:\.${NODE})+`);

/** The functions whose result has the unit of their first argument. */
const KEEPS_UNIT = new Set(
  `abs avg bottom_k ceil change_points diff difference extreme first first_value floor increase lag last last_value locf
  m4 max max_by max_value mean median min min_by min_value mode moving_average non_negative_difference percentile round
  spread stddev stddev_pop stddev_samp sum time_weighted_avg top_k`.split(/\s+/),
);

export function nodesIn(path: string): string[] {
  return path.match(new RegExp(NODE, "g")) ?? [];
}

/** The path or measurement whose unit a column has. A count or a product has none. */
export function unitSource(column: string): string | undefined {
  if (PATH.test(column)) return column;
  const [, name = "", argument = ""] = /^(\w+)\((.+?)(?:, [^()]*)?\)$/.exec(column) ?? [];
  return KEEPS_UNIT.has(name.toLowerCase()) ? unitSource(argument) : undefined;
}

export function withUnit(value: string, unit: string | undefined): string {
  return unit ? `${value} ${unit}` : value;
}

/** Removes the start of the path that all labels share, but keeps the last `kept` levels. */
export function shortLabels(labels: readonly string[], kept = 2): readonly string[] {
  const nodes = nodesIn(FULL_PATH.exec(labels[0] ?? "")?.[0] ?? "");
  for (let count = nodes.length - kept; count > 0; count--) {
    const prefix = `${nodes.slice(0, count).join(".")}.`;
    const shorten = (label: string): string => label.replace(prefix, "").replaceAll(` ${prefix}`, " ");
    if (labels.every((label) => label.includes(prefix))) return labels.map(shorten);
  }
  return labels;
}

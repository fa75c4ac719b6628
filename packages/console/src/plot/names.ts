/* The labels of series and values. */

const NODE = String.raw`(?:(?:[\w:@#$%&+/-]|[^\0-\x7f])+|"(?:[^"\\\n]|"")+")`;
const FULL_PATH = new RegExp(String.raw`\broot(?:\.${NODE})+`);

function nodesIn(path: string): string[] {
  return path.match(new RegExp(NODE, "g")) ?? [];
}

/** True if the statement may sort its rows by something other than their names. Its rows then keep their order. */
export function choosesOrder(sql: string): boolean {
  return /\bORDER\s+BY\s+(?!(?:device|timeseries)\b(?!\s+DESC))/i.test(sql);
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

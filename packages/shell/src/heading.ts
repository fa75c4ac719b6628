import { PathPattern } from "@ringtide/common";

export interface Heading {
  /** The path prefix that all columns share, or undefined if the names are not shortened. */
  readonly path: string | undefined;
  readonly names: readonly string[];
}

/** Splits `root.a.b` or `avg(root.a.b)` into the text before the path, and the path. */
const SERIES = /^([a-z_]+\()?(root\..+?)\)?$/;

/** Removes the shared path prefix from the column names, to leave more space for values. */
export function headingOf(header: readonly string[]): Heading {
  const isTime = (index: number) => index === 0 && header[0] === "Time";
  const series = header.map((name, index) => (isTime(index) ? undefined : seriesOf(name)));
  const shared = sharedNodes(series.filter((each) => each !== undefined).map(({ nodes }) => nodes));
  // `root` alone is not worth a line. A column that is not a series, such as an alias, would wrongly appear to be below
  // the path.
  if (shared.length < 2 || series.some((each, index) => each === undefined && !isTime(index)))
    return { path: undefined, names: header };
  const path = shared.join(".");
  const names = series.map((each, index) =>
    each === undefined ? (header[index] ?? "") : each.before + each.name.slice(each.before.length + path.length + 1),
  );
  return { path, names };
}

interface Series {
  readonly name: string;
  readonly before: string;
  readonly nodes: readonly string[];
}

function seriesOf(name: string): Series | undefined {
  const [, before = "", path = ""] = SERIES.exec(name) ?? [];
  if (path === "") return undefined;
  try {
    return { name, before, nodes: new PathPattern(path).nodes };
  } catch {
    return undefined; // an alias may look like a path
  }
}

/** Returns the common prefix of the paths, which never includes the last node of a path. */
function sharedNodes(paths: readonly (readonly string[])[]): readonly string[] {
  const [first = [], ...others] = paths;
  let length = Math.max(first.length - 1, 0);
  for (const nodes of others) {
    length = Math.min(length, nodes.length - 1);
    for (let i = 0; i < length; i++) if (nodes[i] !== first[i]) length = i;
  }
  return first.slice(0, length);
}

/** Wraps a name after the separators between its words. Only a single long word can exceed `width`. */
export function wrapName(name: string, width: number, widthOf: (text: string) => number): readonly string[] {
  const lines: string[] = [];
  for (const word of wordsOf(name)) {
    const last = lines.at(-1);
    if (last !== undefined && widthOf(last + word) <= width) lines[lines.length - 1] = last + word;
    else lines.push(word);
  }
  return lines;
}

export function wordsOf(name: string): readonly string[] {
  return name.match(/[^._(-]*[._(-]+|[^._(-]+$/g) ?? [""];
}

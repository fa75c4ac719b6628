/**
 * Returns the shape of a JSON value: each path with the types that occur there, such as `nodes[].diskLevel: number`.
 * All elements of a list share one path.
 */
export function shapeOf(value: unknown, path = ""): string[] {
  if (Array.isArray(value)) return unique([`${path}: list`, ...value.flatMap((each) => shapeOf(each, `${path}[]`))]);
  if (value === null || typeof value !== "object") return [`${path}: ${value === null ? "null" : typeof value}`];
  return unique(Object.entries(value).flatMap(([key, each]) => shapeOf(each, `${path}.${key}`)));
}

const unique = (lines: readonly string[]): string[] => [...new Set(lines)].sort();
const placeOf = (line: string): string => line.slice(0, line.lastIndexOf(": "));

/** Returns the paths of `released` that are missing in `today` or have different types. New paths are allowed. */
export function brokenShape(released: readonly string[], today: readonly string[]): string[] {
  const places = new Set(released.map(placeOf));
  const missing = released.filter((line) => !today.includes(line)).map((line) => `missing ${line}`);
  const other = today.filter((line) => places.has(placeOf(line)) && !released.includes(line));
  return [...missing, ...other.map((line) => `other ${line}`)];
}

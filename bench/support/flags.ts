/** Returns the items whose names begin with one of the comma-separated values of a flag, or all without that flag. */
export function onlyOf<Item extends { readonly name: string }>(
  all: readonly Item[],
  list: string | undefined,
  flag = "only",
): Item[] {
  const only = list?.split(",") ?? [""];
  const unknown = only.find((start) => !all.some(({ name }) => name.startsWith(start)));
  if (unknown !== undefined)
    throw new Error(`--${flag}: "${unknown}" is not one of ${all.map(({ name }) => name).join(", ")}`);
  return all.filter(({ name }) => only.some((start) => name.startsWith(start)));
}

/** Parses a flag's value as a positive integer. Accepts the form `1e9`. */
export function countOf(flag: string, text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1) throw new Error(`--${flag}: "${text}" is not a positive integer`);
  return value;
}

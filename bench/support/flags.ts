/** Parses a flag's value as a positive integer. Accepts the form `1e9`. */
export function countOf(flag: string, text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1) throw new Error(`--${flag}: "${text}" is not a positive integer`);
  return value;
}

/** Quotes an argument so that a POSIX shell reads it back unchanged. */
export function shellQuoted(argument: string): string {
  if (/^[\w./:@=-]+$/.test(argument)) return argument;
  // These characters remain special inside double quotes.
  return /["$`\\!]/.test(argument) ? `'${argument.replaceAll("'", "'\\''")}'` : `"${argument}"`;
}

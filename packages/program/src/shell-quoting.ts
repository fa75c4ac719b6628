/** The argument as a user would type it in a shell, which reads back the same text. */
export function quoted(argument: string): string {
  if (/^[\w./:@=-]+$/.test(argument)) return argument;
  // Within double quotes a shell still looks for these.
  return /["$`\\!]/.test(argument) ? `'${argument.replaceAll("'", "'\\''")}'` : `"${argument}"`;
}

/** Returns the directory to which `--replace` moves the files of the previous node. */
export function replacedIn(dataDirectory: string): string {
  return `${dataDirectory}/replaced`;
}

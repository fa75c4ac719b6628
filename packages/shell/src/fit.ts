/** Matches a line of carets that points into the line above. */
const POINTER = /^ *\^+$/;

/**
 * Wraps messages at word boundaries for a terminal of `width` columns. A long line with carets below it is cropped
 * around the carets instead.
 */
export function fitted(text: string, width: number): string {
  const lines = text.split("\n");
  const shown: string[] = [];
  for (let i = 0; i < lines.length; i++) {
    const line = lines[i] ?? "";
    const pointer = lines[i + 1] ?? "";
    if (POINTER.test(pointer)) {
      shown.push(...around(line, pointer, width));
      i++;
    } else shown.push(...wrapped(line, width));
  }
  return shown.join("\n");
}

function around(line: string, pointer: string, width: number): string[] {
  if (line.length <= width) return [line, pointer];
  const middle = Math.floor(width / 2);
  const from = Math.max(Math.min(pointer.indexOf("^") - middle, line.length - width), 0);
  return [line.slice(from, from + width), pointer.slice(from, from + width)];
}

function wrapped(line: string, width: number): string[] {
  const lines: string[] = [];
  let rest = line;
  while (rest.length > width) {
    const blank = rest.lastIndexOf(" ", width);
    if (blank <= 0) break; // a single long word: the terminal breaks it
    lines.push(rest.slice(0, blank));
    rest = rest.slice(blank + 1);
  }
  return [...lines, rest];
}

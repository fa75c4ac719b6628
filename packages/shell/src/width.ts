import stringWidth from "string-width";

/** Number of terminal columns that a text takes. Most East Asian characters take two. */
export function widthOf(text: string): number {
  return /^[ -~]*$/.test(text) ? text.length : stringWidth(text);
}

export const padded = (text: string, width: number): string => text + " ".repeat(Math.max(width - widthOf(text), 0));

import { TextBuffer } from "@ringtide/tsfile/text";

const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/** Returns a function that indents JSON piece by piece, for `pretty=true`. */
export function indenter(): (piece: Uint8Array) => Uint8Array {
  const json = new TextBuffer();
  let depth = 0;
  let isInString = false;
  let isEscaped = false;
  const newLine = () => json.ascii(`\n${"    ".repeat(depth)}`);
  return (piece) => {
    for (const code of piece) {
      const character = isInString ? "" : String.fromCharCode(code);
      if (code === QUOTE && !isEscaped) isInString = !isInString;
      isEscaped = code === BACKSLASH && !isEscaped;
      if (character === "}" || character === "]") {
        depth--;
        newLine();
      }
      json.byte(code);
      if (character === "{" || character === "[") depth++;
      if (character === "{" || character === "[" || character === ",") newLine();
      if (character === ":") json.ascii(" ");
    }
    return json.take().slice();
  };
}

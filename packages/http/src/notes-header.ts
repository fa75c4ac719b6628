/** Proxies limit all headers together to as little as 4 KiB. */
const MAX_NOTES_CHARACTERS = 2000;

/** Returns the notes as a JSON array in ASCII, or no header if there are none. `advice` is for too many notes. */
export function notesHeader(
  notes: readonly string[],
  advice = "format=json returns all",
): Readonly<Record<string, string>> {
  if (notes.length === 0) return {};
  const texts: string[] = [];
  let room = MAX_NOTES_CHARACTERS;
  for (const note of notes) {
    const text = JSON.stringify(note).replaceAll(/[^ -~]/g, escaped);
    if (text.length > room) continue;
    room -= text.length + 1;
    texts.push(text);
  }
  const left = notes.length - texts.length;
  if (left > 0) texts.push(`"notes that do not fit in this header: ${left}; ${advice}"`);
  return { "ringtide-notes": `[${texts.join(",")}]` };
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

import { decoderFor } from "@ringtide/common";

/* Decodes a file that can be read several times, and chooses its encoding if the user gives none. */

/** What spreadsheets and data loggers write on Western Windows. Any bytes are valid in it. */
const FALLBACK = "windows-1252";
/** Control characters, and consecutive Japanese letters, whose first bytes read as the florin sign. */
const NOT_WESTERN = /[\x80-\x9f]|ƒ.ƒ/;
/** How common words in windows-1250 read in the fallback. Western languages do not have these sequences. */
const CENTRAL_EUROPEAN = new RegExp(
  [
    // ł, ą, ż, ľ and ş within a word, but not the signs of m³h or nºserie.
    /[a-z](?<![mn]|ft)[³¹¿¾º][a-z]/,
    // ś after a vowel, and č before one.
    /[aeioy]œ|[èÈ][aeiouyáéí]/,
    // ě and ů within a word. Italian and French have ì and ù only at its end.
    /[ìù][a-zøíé]/,
    // ř.
    /ø[áéíì]|[áéíì]ø|[pP]ø[ei]|tøe[bd]/,
    // ő and ă.
    /õ(?!\p{L})|õ[a-df-z]\p{L}{0,20}[áéí]|[aeiou][rt]ã(?!\p{L})/u,
  ]
    .map(({ source }) => source)
    .join("|"),
  "u",
);
const NON_ASCII = /[^\0-\x7f]+/g;
const WORD_WITH_NON_ASCII = /\w{0,20}[^\0-\x7f][^\s,;|"]{0,20}/;

export interface FileEncoding {
  readonly encoding: string;
  /** If nothing proves the encoding: a word as it is read, from which the user can tell whether it is right. */
  readonly example?: string | undefined;
}

/** Yields the text in pieces. Throws an error for which `isInvalidText` is true at bytes that are not in the encoding. */
export async function* decoded(pieces: AsyncIterable<Uint8Array>, encoding?: string): AsyncGenerator<string> {
  let decoder: ReturnType<typeof decoderFor> | undefined;
  for await (const piece of pieces) {
    decoder ??= decoderFor(piece, encoding);
    yield decoder.decode(piece, { stream: true });
  }
  yield decoder?.decode() ?? "";
}

export function isInvalidText(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === "ERR_ENCODING_INVALID_ENCODED_DATA";
}

/** `read` returns the file's bytes, which begin with `start`. Returns undefined if only the user can tell. */
export async function chooseEncoding(
  start: Uint8Array,
  read: () => AsyncIterable<Uint8Array>,
  given: string | undefined,
): Promise<FileEncoding | undefined> {
  const known = given ?? unmarkedUtf16(start);
  const { encoding } = decoderFor(start, known ?? FALLBACK);
  if (known !== undefined || encoding !== FALLBACK) return { encoding };
  try {
    for await (const _ of decoded(read()));
    return { encoding: "utf-8" };
  } catch (error) {
    if (!isInvalidText(error)) throw error;
    return await asWestern(decoded(read(), FALLBACK));
  }
}

/** Separators and digits have a zero byte in UTF-16, always on the same side. */
function unmarkedUtf16(start: Uint8Array): string | undefined {
  const zerosAt = (side: number): number => start.filter((byte, at) => byte === 0 && at % 2 === side).length;
  if (zerosAt(1) > start.length / 4) return "utf-16le";
  return zerosAt(0) > start.length / 4 ? "utf-16be" : undefined;
}

/** Refuses text that the fallback has garbled: Western accents are mostly isolated, and other scripts form runs. */
async function asWestern(texts: AsyncIterable<string>): Promise<FileEncoding | undefined> {
  let example: string | undefined;
  let alone = 0;
  let inRuns = 0;
  for await (const text of texts) {
    if (NOT_WESTERN.test(text) || CENTRAL_EUROPEAN.test(text)) return undefined;
    for (const [run] of text.matchAll(NON_ASCII)) {
      example ??= WORD_WITH_NON_ASCII.exec(text)?.[0];
      if (run.length === 1) alone++;
      else inRuns += run.length;
    }
  }
  return 2 * alone >= inRuns ? { encoding: FALLBACK, example } : undefined;
}

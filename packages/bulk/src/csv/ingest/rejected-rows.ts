import { createDisk } from "@ringtide/common/node";
import { withApostrophes } from "../parsing/apostrophes.ts";
import { hasReasons, type Layout } from "../parsing/layout.ts";
import { reasonTitle } from "../parsing/reason-header.ts";
import type { Plan } from "../plan.ts";
import type { Rejected } from "./batch.ts";

export const REJECTS_SUFFIX = ".failed.csv";

/**
 * Appends to the rejected-rows file and returns its new size. Content beyond `sizeBytes` is from an earlier import or a
 * repeated batch, and is discarded.
 */
export async function addRejects(path: string, sizeBytes: number, text: string): Promise<number> {
  // The byte order mark identifies UTF-8 to spreadsheets, and to an import regardless of --encoding.
  const bytes = Buffer.from(sizeBytes === 0 ? `\ufeff${text}` : text);
  const disk = createDisk();
  const file = await disk.open(path, sizeBytes === 0 && (await disk.stat(path)) === undefined ? "create" : "readWrite");
  try {
    if ((await file.sizeBytes()) > sizeBytes) await file.truncate(sizeBytes);
    await file.write([bytes], sizeBytes);
    await file.datasync();
  } finally {
    await file.close();
  }
  return sizeBytes + bytes.length;
}

/** Removes the characters that could make a reason more than one field, in any dialect. */
export function plainReason(reason: string): string {
  return reason.replaceAll('"', "'").replaceAll(/[\\,;|\p{Cc}]/gu, " ");
}

/** Adds a reason column. Rows keep their form, so that the corrected file parses like the original. */
export function withReasons({ layout, decided }: Plan, rows: readonly Rejected[], hasHeader: boolean): string {
  const { separator } = layout.dialect;
  const field = (text: string) => (separator === " " ? `"${text}"` : text.replaceAll(separator, " "));
  const line = (first: string, text: string) => `${field(first)}${separator}${withoutReason(text, layout)}\n`;
  const lines = rows.map(({ record, reason }) => line(`line ${record.line}: ${plainReason(reason)}`, record.text));
  if (hasHeader) lines.unshift(line(reasonTitle(decided), layout.titles.text));
  return withApostrophes(lines.join(""), separator);
}

/** A row that is rejected again keeps only its new reason. */
function withoutReason(text: string, layout: Layout): string {
  if (!hasReasons(layout)) return text;
  const from = text.startsWith('"') ? text.indexOf('"', 1) : 0;
  return text.slice(text.indexOf(layout.dialect.separator, from) + 1);
}

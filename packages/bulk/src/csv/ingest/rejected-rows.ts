import { truncate, writeFile } from "node:fs/promises";
import { diskError } from "@ringtide/common/node";
import { hasReasons, type Layout } from "../parsing/layout.ts";
import { reasonTitle } from "../parsing/reason-header.ts";
import type { Plan } from "../plan.ts";
import type { Rejected } from "./batch.ts";

export const REJECTS_SUFFIX = ".failed.csv";

/**
 * Appends to the rejected-rows file and returns its new size. Content beyond `sizeBytes` is from an earlier import or a
 * repeated batch, and is discarded. Rows are copied verbatim, so that the corrected file parses like the original.
 */
export async function addRejects(
  path: string,
  sizeBytes: number,
  { layout, decided }: Plan,
  rows: readonly Rejected[],
) {
  const { separator } = layout.dialect;
  const field = (text: string) => (separator === " " ? `"${text}"` : text.replaceAll(separator, " "));
  const lines = rows.map(({ record, reason }) => {
    // Without these characters, the reason is one field in any dialect.
    const plain = reason.replaceAll('"', "'").replaceAll(/[\\,;|\p{Cc}]/gu, " ");
    return `${field(`line ${record.line}: ${plain}`)}${separator}${withoutReason(record.text, layout)}\n`;
  });
  // The byte order mark identifies UTF-8 to spreadsheets, and to an import regardless of --encoding.
  if (sizeBytes === 0)
    lines.unshift(`\ufeff${field(reasonTitle(decided))}${separator}${withoutReason(layout.titles.text, layout)}\n`);
  const bytes = Buffer.from(lines.join(""));
  try {
    if (sizeBytes > 0) await truncate(path, sizeBytes);
    await writeFile(path, bytes, { flag: sizeBytes > 0 ? "a" : "w", flush: true });
  } catch (error) {
    throw diskError("write", path, error);
  }
  return sizeBytes + bytes.length;
}

/** A row that is rejected again keeps only its new reason. */
function withoutReason(text: string, layout: Layout): string {
  if (!hasReasons(layout)) return text;
  const from = text.startsWith('"') ? text.indexOf('"', 1) : 0;
  return text.slice(text.indexOf(layout.dialect.separator, from) + 1);
}

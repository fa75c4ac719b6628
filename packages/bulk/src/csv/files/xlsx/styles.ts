import { getFormatDateInfo, getFormatFromId, isDateFormat, TOKEN_DURATION, tokenize } from "numfmt";
import type { Archive, ArchiveEntry } from "../archive.ts";
import { parse } from "./xml.ts";

/** What a number format shows. `days` is a day without its month, as in `d hh:mm`, which may count days. */
export type FormatKind = "number" | "date" | "days" | "time" | "duration";

const MAX_FORMAT_CHARACTERS = 1024;
/** The last format that a workbook can use without defining it, apart from the Thai ones. */
const LAST_BUILT_IN = 58;

/** The number formats of a workbook's cell styles. */
export class Styles {
  readonly #patterns = new Map<number, string>();
  readonly #formatIds: number[] = [];
  readonly #kinds = new Map<number, FormatKind>();

  static async read(archive: Archive, part: ArchiveEntry | undefined): Promise<Styles> {
    const styles = new Styles();
    if (part === undefined) return styles;
    await parse(archive, part, {
      open: (name, { numFmtId = "0", formatCode = "" }, parent) => {
        if (name === "numFmt" && parent === "numFmts") styles.#patterns.set(Number(numFmtId), formatCode);
        else if (name === "xf" && parent === "cellXfs") styles.#formatIds.push(Number(numFmtId));
      },
    });
    return styles;
  }

  kindOf(style: number): FormatKind {
    const id = this.#formatIds[style] ?? 0;
    let kind = this.#kinds.get(id);
    if (kind === undefined) {
      kind = kindOf(this.#patterns.get(id) ?? getFormatFromId(id <= LAST_BUILT_IN ? id : 0));
      this.#kinds.set(id, kind);
    }
    return kind;
  }
}

function kindOf(pattern: string): FormatKind {
  if (pattern.length > MAX_FORMAT_CHARACTERS || !isDateFormat(pattern)) return "number";
  if (tokenize(pattern).some(({ type }) => type === TOKEN_DURATION)) return "duration";
  // The library describes the first section, which may be for a special value, as in `[=0]"";hh:mm`.
  const { type, year, month } = getFormatDateInfo(pattern.split(";").find(isDateFormat) ?? pattern);
  if (type === "time") return "time";
  return type === "datetime" && !year && !month ? "days" : "date";
}

import { posix } from "node:path";
import { bytesText } from "@ringtide/common";
import { unreadable } from "../../parsing/text-file.ts";
import { type Archive, type ArchiveEntry, damaged } from "../archive.ts";
import { tooLarge, type Unpacking } from "../unpacked-file.ts";
import type { DateSystem } from "./cells.ts";
import { SharedStrings } from "./shared-strings.ts";
import { Styles } from "./styles.ts";
import { type Attributes, isTrue, parse, unescaped } from "./xml.ts";

/* Reads what the sheets of an .xlsx workbook share. Charts, pictures and other parts are never unpacked. */

/** The limit for the styles and for the lists of sheets and parts, which are held on the heap. */
const MAX_LIST_BYTES = 32 * 1024 * 1024;

export interface Sheet {
  readonly name: string;
  readonly isHidden: boolean;
  /** Undefined if the workbook is damaged. */
  readonly part: ArchiveEntry | undefined;
}

/** `pending` means that the workbook asks to be calculated when it is opened, and `unknown` that it does not say. */
export type Calculation = "done" | "pending" | "unknown";

export interface Workbook {
  readonly archive: Archive;
  /** The worksheets. A sheet that is only a chart is not among them. */
  readonly sheets: readonly Sheet[];
  readonly dateSystem: DateSystem;
  readonly calculation: Calculation;
  readonly strings: SharedStrings;
  readonly styles: Styles;
}

interface Relationship {
  /** The last word of its type, which strict and transitional workbooks share. */
  readonly type: string;
  readonly target: string;
}

export async function readWorkbook(archive: Archive, unpacking: Unpacking): Promise<Workbook> {
  try {
    return await new PartReader(archive, unpacking).workbook();
  } catch (error) {
    throw damaged(unpacking, error);
  }
}

class PartReader {
  readonly #archive: Archive;
  readonly #unpacking: Unpacking;
  /** The names of parts are not case-sensitive. */
  readonly #parts: ReadonlyMap<string, ArchiveEntry>;

  constructor(archive: Archive, unpacking: Unpacking) {
    this.#archive = archive;
    this.#unpacking = unpacking;
    this.#parts = new Map(archive.entries.map((entry) => [posix.join("/", entry.name).toLowerCase(), entry]));
  }

  async workbook(): Promise<Workbook> {
    const archive = this.#archive;
    const { path } = this.#unpacking;
    const name = targetOf(await this.#relationshipsOf("/"), "officeDocument") ?? "/xl/workbook.xml";
    if (name.endsWith(".bin")) throw unreadable(path, "the file is an .xlsb workbook: save it as .xlsx or CSV");
    const main = this.#list(name);
    if (main === undefined) throw new Error(`${name} is missing`);
    const links = await this.#relationshipsOf(name);
    const sheets: Sheet[] = [];
    let dateSystem: DateSystem = 1900;
    let calculation: Calculation = "unknown";
    await parse(archive, main, {
      open: (element, attributes, parent) => {
        if (parent === "" && element !== "workbook")
          throw unreadable(path, "the file is an Office document, but not a workbook: save its table as .xlsx or CSV");
        if (element === "sheet" && parent === "sheets") sheets.push(...this.#worksheet(attributes, links));
        if (element === "workbookPr" && parent === "workbook" && isTrue(attributes["date1904"])) dateSystem = 1904;
        if (element === "calcPr") calculation = calculationOf(attributes);
      },
    });
    const shared = (type: string): string => targetOf(links, type) ?? `/xl/${type}.xml`;
    const strings = await SharedStrings.read(archive, this.#part(shared("sharedStrings")), path);
    const styles = await Styles.read(archive, this.#list(shared("styles")));
    return { archive, sheets, dateSystem, calculation, strings, styles };
  }

  #worksheet(attributes: Attributes, links: ReadonlyMap<string, Relationship>): readonly Sheet[] {
    const { name = "", state = "visible" } = attributes;
    const [, id = ""] = Object.entries(attributes).find(([key]) => key.endsWith(":id")) ?? [];
    const link = links.get(id);
    // A module of macros has no part.
    if (id === "" || (link !== undefined && link.type !== "worksheet")) return [];
    return [{ name: unescaped(name), isHidden: /hidden/i.test(state), part: link && this.#part(link.target) }];
  }

  /** Returns the parts that a part refers to, by the ID of the reference. */
  async #relationshipsOf(source: string): Promise<ReadonlyMap<string, Relationship>> {
    const { dir, base } = posix.parse(source);
    const part = this.#list(posix.join(dir, "_rels", `${base}.rels`));
    const links = new Map<string, Relationship>();
    if (part === undefined) return links;
    await parse(this.#archive, part, {
      open: (element, { Id = "", Type = "", Target = "" }) => {
        if (element !== "Relationship") return;
        links.set(Id, { type: posix.basename(Type), target: posix.resolve(dir, Target.replaceAll("\\", "/")) });
      },
    });
    return links;
  }

  #part(name: string): ArchiveEntry | undefined {
    const part = this.#parts.get(name.toLowerCase());
    if (part !== undefined && part.uncompressedSize > this.#unpacking.maxBytes) throw tooLarge(this.#unpacking);
    return part;
  }

  #list(name: string): ArchiveEntry | undefined {
    const part = this.#part(name);
    if (part === undefined || part.uncompressedSize <= MAX_LIST_BYTES) return part;
    throw unreadable(
      this.#unpacking.path,
      `the workbook's part ${part.name} exceeds the limit of ${bytesText(MAX_LIST_BYTES)}: save the sheet as CSV`,
    );
  }
}

function targetOf(links: ReadonlyMap<string, Relationship>, type: string): string | undefined {
  return links.values().find((link) => link.type === type)?.target;
}

function calculationOf(attributes: Attributes): Calculation {
  const { fullCalcOnLoad, calcCompleted = "1", calcMode, calcOnSave = "1", calcId } = attributes;
  if (isTrue(fullCalcOnLoad) || !isTrue(calcCompleted)) return "pending";
  return calcId === "0" || (calcMode === "manual" && !isTrue(calcOnSave)) ? "unknown" : "done";
}

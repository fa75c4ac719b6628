import { zipOf } from "./zip.ts";

/* Builds workbooks from their XML, so that a test can write what a library would not. */

/** A number with a format, which is a pattern or the number of a built-in one, or the XML of a cell after `<c r=".."`. */
export type TestCell = string | number | null | readonly [number, string | number] | { readonly xml: string };

export interface TestWorkbook {
  readonly rows: readonly (readonly TestCell[])[];
  readonly merges?: readonly string[];
  readonly hiddenRows?: readonly number[];
  readonly is1904?: boolean;
  /** The element `calcPr`. Default: as Excel writes it. */
  readonly calculation?: string;
  /** The `si` elements of the shared strings. */
  readonly strings?: string;
  readonly otherParts?: Readonly<Record<string, string | Uint8Array>>;
}

const MAIN = 'xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"';
const RELATIONSHIPS = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
const FIRST_CUSTOM_FORMAT = 164;

const escaped = (text: string): string =>
  text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll('"', "&quot;");

/** A date cell. */
export function date(iso: string, format: string | number = 22): TestCell {
  return [(Date.parse(`${iso}Z`) - Date.UTC(1899, 11, 30)) / 86_400_000, format];
}

export function formula(result: number | ""): TestCell {
  return { xml: `><f>A1*2</f><v>${result}</v></c>` };
}

function relationships(targets: Readonly<Record<string, string>>): string {
  const links = Object.entries(targets).map(
    ([type, target]) => `<Relationship Id="${type}" Type="${RELATIONSHIPS}/${type}" Target="${target}"/>`,
  );
  return `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">${links.join("")}</Relationships>`;
}

function styles(formats: readonly (string | number)[]): string {
  const patterns = formats.map((format, at) =>
    typeof format === "string"
      ? `<numFmt numFmtId="${FIRST_CUSTOM_FORMAT + at}" formatCode="${escaped(format)}"/>`
      : "",
  );
  const cellStyles = formats.map(
    (format, at) => `<xf numFmtId="${typeof format === "string" ? FIRST_CUSTOM_FORMAT + at : format}"/>`,
  );
  return `<styleSheet ${MAIN}><numFmts>${patterns.join("")}</numFmts><cellXfs>${cellStyles.join("")}</cellXfs></styleSheet>`;
}

export function workbookFrom(book: TestWorkbook): Buffer {
  const { merges = [], calculation = '<calcPr calcId="191029"/>', strings = "" } = book;
  const formats: (string | number)[] = [0];
  const cellXml = (cell: Exclude<TestCell, null>): string => {
    if (typeof cell === "string") return ` t="inlineStr"><is><t>${escaped(cell)}</t></is></c>`;
    if (typeof cell === "number") return `><v>${cell}</v></c>`;
    if ("xml" in cell) return cell.xml;
    const [value, format] = cell;
    if (!formats.includes(format)) formats.push(format);
    return ` s="${formats.indexOf(format)}"><v>${value}</v></c>`;
  };
  const rows = book.rows.map((cells, row) => {
    const xml = cells.map((cell, at) =>
      cell === null ? "" : `<c r="${String.fromCharCode(65 + at)}${row + 1}"${cellXml(cell)}`,
    );
    return `<row r="${row + 1}"${book.hiddenRows?.includes(row + 1) === true ? ' hidden="1"' : ""}>${xml.join("")}</row>`;
  });
  const ranges = merges.map((range) => `<mergeCell ref="${range}"/>`).join("");
  return zipOf({
    "[Content_Types].xml": '<Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types"></Types>',
    "_rels/.rels": relationships({ officeDocument: "xl/workbook.xml" }),
    "xl/_rels/workbook.xml.rels": relationships({
      worksheet: "worksheets/sheet1.xml",
      styles: "styles.xml",
      sharedStrings: "sharedStrings.xml",
    }),
    "xl/workbook.xml": `<workbook ${MAIN} xmlns:r="${RELATIONSHIPS}"><workbookPr date1904="${book.is1904 === true}"/><sheets><sheet name="Data" sheetId="1" r:id="worksheet"/></sheets>${calculation}</workbook>`,
    "xl/styles.xml": styles(formats),
    "xl/sharedStrings.xml": `<sst ${MAIN}>${strings}</sst>`,
    "xl/worksheets/sheet1.xml": `<worksheet ${MAIN}><sheetData>${rows.join("")}</sheetData><mergeCells>${ranges}</mergeCells></worksheet>`,
    ...book.otherParts,
  });
}

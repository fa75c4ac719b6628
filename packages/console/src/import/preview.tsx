/* Shows what an import would store, and the start of the file that it comes from. */

import type { ImportCounts, ImportedSeries, ImportPreview, ImportState } from "@ringtide/proto";
import type { JSX } from "preact";
import { isNumeric } from "../plot/curve.ts";
import { counted, countText } from "../ui/format.ts";
import { Card } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { Table, type TableColumn } from "../ui/table.tsx";

const PLOTTED_SERIES = 4;
const LINES_BELOW_HEADER = 8;

const COLUMNS: readonly TableColumn<ImportedSeries>[] = [
  { title: "Series", kind: "wide", cell: ({ path }) => <code>{path}</code> },
  { title: "Type", cell: ({ type }) => type },
  { title: "Unit", cell: ({ unit }) => unit },
  { title: "Values", kind: "number", cell: ({ values }) => countText(values) },
  { title: "First", cell: ({ type, first }) => valueCell(type, first) },
  { title: "Last", cell: ({ type, last }) => valueCell(type, last) },
];

/** A number must stay on one line. */
function valueCell(type: string, value: string): JSX.Element {
  return <span class={isNumeric(type) ? undefined : "import-text"}>{value}</span>;
}

/** Lists the rows that do not become visible points of their own. */
export function otherRowsText({ rejected, empty, repeated, expired }: ImportCounts): string {
  return Object.entries({
    Rejected: rejected,
    "Without values": empty,
    "Repeated times": repeated,
    "Already expired": expired,
  })
    .filter(([, count]) => count > 0)
    .map(([what, count]) => `${what}: ${counted(count, "row")}.`)
    .join(" ");
}

/** Links to a plot over the file's time range. It prefers measurements to counters, constants and texts. */
export function plotLink({ series, range }: ImportPreview): string {
  const changing = series.filter(({ type, isConstant }) => isNumeric(type) && !isConstant);
  const best = [changing.filter(({ unit }) => unit !== undefined), changing].find(({ length }) => length > 0) ?? series;
  const period = range === undefined ? {} : { from: range.from, to: String(BigInt(range.to) + 1n) };
  return href("explorer", [
    ...best.slice(0, PLOTTED_SERIES).map(({ path }) => ["series", path]),
    ...Object.entries(period),
  ]);
}

export function SeriesCard({ preview }: { readonly preview: ImportPreview }): JSX.Element {
  const { series, hasMoreSeries } = preview;
  return (
    <Card title="Series" aside={`${hasMoreSeries ? "Only the first " : ""}${countText(series.length)}`}>
      <Table label="Series of the file" columns={COLUMNS} rows={series} />
    </Card>
  );
}

export function LinesCard({ state: { lines, preview } }: { readonly state: ImportState }): JSX.Element {
  const headerLine = preview?.headerLine;
  const shown = headerLine === undefined ? lines : lines.slice(0, headerLine + LINES_BELOW_HEADER);
  return (
    <Card title="Start of the file" aside={headerLine !== undefined && `The header is in line ${headerLine}`}>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <ol class="import-lines" tabIndex={0} aria-label="Lines">
        {shown.map((text, at) => (
          <li key={at}>{at + 1 === headerLine ? <mark>{text}</mark> : text}</li>
        ))}
      </ol>
    </Card>
  );
}

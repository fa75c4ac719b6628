/* Shows what an import would store, and the start of the file that it comes from. */

import type { ImportCounts, ImportedSeries, ImportedTable, ImportPreview, ImportState, Panel } from "@ringtide/proto";
import type { JSX } from "preact";
import { PanelView } from "../dashboards/panel.tsx";
import { selectionSql } from "../explorer/statements.ts";
import { nodesOf } from "../explorer/tree/listings.ts";
import { isNumeric } from "../plot/curve.ts";
import { msOf } from "../plot/time.ts";
import { useConsole } from "../ui/context.ts";
import { counted, countText } from "../ui/format.ts";
import { Card } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { Table, type TableColumn } from "../ui/table.tsx";

const PLOTTED_SERIES = 4;
const PLOTTED_DEVICES = 8;
const MAX_TABLES = 200;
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

/** Prefers measurements to counters, constants and texts, and one measurement of several devices to several of one. */
function plottedPaths({ series }: ImportPreview): readonly string[] {
  const changing = series.filter(({ type, isConstant }) => isNumeric(type) && !isConstant);
  const best = [changing.filter(({ unit }) => unit !== undefined), changing].find(({ length }) => length > 0) ?? series;
  const byDevice = Map.groupBy(best, ({ path }) => nodesOf(path).slice(0, -1).join("."));
  const ranked = [...byDevice.values()].flatMap((own) => own.map(({ path }, rank) => ({ path, rank })));
  const count = Math.min(PLOTTED_DEVICES, Math.max(byDevice.size, PLOTTED_SERIES - (PLOTTED_SERIES % byDevice.size)));
  return ranked
    .sort((a, b) => a.rank - b.rank)
    .slice(0, count)
    .map(({ path }) => path);
}

/** Links to a plot over the file's time range. */
export function plotLink(preview: ImportPreview): string {
  const { range } = preview;
  const period = range === undefined ? {} : { from: range.from, to: String(BigInt(range.to) + 1n) };
  return href("explorer", [...plottedPaths(preview).map((path) => ["series", path]), ...Object.entries(period)]);
}

/** Plots what the cluster has in the file's time range. */
export function StoredPlot({ preview }: { readonly preview: ImportPreview }): JSX.Element | null {
  const clock = useConsole();
  const paths = plottedPaths(preview);
  if (preview.range === undefined || paths.length === 0) return null;
  const fromMs = Math.floor(msOf(BigInt(preview.range.from), clock));
  const toMs = Math.floor(msOf(BigInt(preview.range.to), clock)) + 1;
  const panel: Panel = { title: "Stored points", kind: "plot", sql: selectionSql(paths), staleAfterMs: 0 };
  return <PanelView panel={panel} range={{ fromMs, toMs }} />;
}

/** Lists the sheets and entries of a file that has several, with their devices. */
export function TablesCard({ state }: { readonly state: ImportState }): JSX.Element | null {
  const { preview, written, result } = state;
  const all = preview?.tables ?? [];
  if (all.length < 2) return null;
  const isPartial = written !== undefined && result === undefined;
  const rows = all.slice(0, MAX_TABLES).map((table, at) => {
    const counts = written?.tables?.[at] ?? (isPartial ? { rows: 0, rejected: 0 } : undefined);
    return { ...table, rejected: counts?.rejected ?? table.rejected, stored: counts ? counts.rows : table.stored };
  });
  const columns: readonly TableColumn<ImportedTable>[] = [
    { title: "Table", cell: ({ name }) => <span class="import-text">{tableName(state, name)}</span> },
    { title: "Device", kind: "wide", cell: ({ into }) => (into === undefined ? "Its own" : <code>{into}</code>) },
    {
      title: written === undefined ? "Rows" : "Stored",
      kind: "number",
      cell: ({ stored, repeated }) => countText(result === undefined ? stored : Math.max(0, stored - repeated)),
    },
    { title: "Rejected", kind: "number", cell: ({ rejected }) => countText(rejected) },
  ];
  return (
    <Card title="Tables" aside={`${all.length > rows.length ? "Only the first " : ""}${countText(rows.length)}`}>
      <Table label="Tables of the file" columns={columns} rows={rows} />
    </Card>
  );
}

/** The name of a table starts with that of its file. */
export function tableName({ name }: Pick<ImportState, "name">, table: string): string {
  return table.slice(name.length + 1);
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
    <Card
      title={(preview?.tables?.length ?? 0) > 1 ? "Start of the first table" : "Start of the file"}
      aside={headerLine !== undefined && `The header is in line ${headerLine}`}
    >
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <ol class="import-lines" tabIndex={0} aria-label="Lines">
        {shown.map((text, at) => (
          <li key={at}>{at + 1 === headerLine ? <mark>{text}</mark> : text}</li>
        ))}
      </ol>
    </Card>
  );
}

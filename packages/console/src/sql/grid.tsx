/* The table of a result. It has elements only for the visible rows and columns. */
/* biome-ignore-all lint/a11y: the grid has the focus and the key handler, and names its current cell in aria-activedescendant */

import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Cell, Column, Row } from "../api/sql.ts";
import { CopyButton, copy } from "../ui/copy.tsx";
import { countText, roundedNumbers } from "../ui/format.ts";

const ROW_PX = 26;
const HEADER_PX = 44;
const CHARACTER_PX = 7.7;
/** The width of a small character in the header, relative to the others. */
const SMALL = 0.88;
const PADDING_PX = 24;
const MAX_CHARACTERS = 56;
/** The number of cells from which the widths of the columns are estimated. */
const SAMPLED_CELLS = 10_000;
/** Rows outside the view that have elements, so that scrolling shows no blank. */
const SPARE_ROWS = 8;
const NUMBER_TYPES = ["INT32", "INT64", "FLOAT", "DOUBLE"];

interface GridProps {
  readonly columns: readonly Column[];
  /** Grows while the result arrives. */
  readonly rows: readonly Row[];
}

type Place = readonly [row: number, column: number];
/** The corners of the selected cells. The keys move `head`. */
type Selection = { readonly anchor: Place; readonly head: Place };

function textOf(cell: Cell | undefined): string {
  return Object.is(cell, -0) ? "-0" : String(cell ?? "");
}

/** Splits the path of a series before its last name, so that the header takes two lines and less width. */
function headingOf(name: string): readonly [device: string, last: string] {
  const device = /^root\.[^"() ]*\./.exec(name)?.[0] ?? "";
  return [device, name.slice(device.length)];
}

/** Returns the left edge of each column, and the right edge of the last. */
function edgesOf({ columns, rows }: GridProps): number[] {
  const stride = Math.max(1, Math.ceil((rows.length * columns.length) / SAMPLED_CELLS));
  let edge = 0;
  const edges = columns.map(({ name, type }, column) => {
    const [device, last] = headingOf(name);
    let length = Math.max(SMALL * device.length, last.length + SMALL * (type.length + 1));
    for (let row = 0; row < rows.length; row += stride) length = Math.max(length, textOf(rows[row]?.[column]).length);
    edge += Math.ceil(Math.min(length, MAX_CHARACTERS) * CHARACTER_PX) + PADDING_PX;
    return edge;
  });
  return [0, ...edges];
}

function range(from: number, to: number): number[] {
  return Array.from({ length: Math.max(0, to - from) }, (_, index) => from + index);
}

function spanOf({ anchor, head }: Selection, axis: 0 | 1): readonly [from: number, to: number] {
  return [Math.min(anchor[axis], head[axis]), Math.max(anchor[axis], head[axis]) + 1];
}

/** Matches up to a sign that starts a formula, also after a tab or line break, where a spreadsheet may begin a cell. */
const BEFORE_FORMULA = /(?:^|[\t\r\n])[" ]*(?=[=+\-@\uff1d\uff0b\uff0d\uff20])/g;

/** Inserts an apostrophe so that a spreadsheet takes the text as text, like the node does in a CSV download. */
function withoutFormulas(text: string): string {
  return Number.isNaN(Number(text)) ? text.replaceAll(BEFORE_FORMULA, "$&'") : text;
}

/** One cell is copied as it is, and several as lines of tab-separated values for a spreadsheet. */
function selectedText(rows: readonly Row[], selection: Selection): string {
  const cells = rows.slice(...spanOf(selection, 0)).map((row) => row.slice(...spanOf(selection, 1)).map(textOf));
  if (cells.length === 1 && cells[0]?.length === 1) return cells.join("");
  const quoted = (text: string): string => (/[\t\r\n"]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text);
  return cells.map((row) => row.map(withoutFormulas).map(quoted).join("\t")).join("\n");
}

/** Returns where a key leads, which may be outside the table, or undefined for other keys. */
function moved(event: KeyboardEvent, [row, column]: Place, pageRows: number): Place | undefined {
  const isFar = event.ctrlKey || event.metaKey;
  const step = isFar ? Infinity : 1;
  const places: Readonly<Record<string, Place>> = {
    ArrowUp: [row - step, column],
    ArrowDown: [row + step, column],
    ArrowLeft: [row, column - step],
    ArrowRight: [row, column + step],
    PageUp: [row - pageRows, column],
    PageDown: [row + pageRows, column],
    Home: [isFar ? 0 : row, 0],
    End: [isFar ? Infinity : row, Infinity],
  };
  return event.altKey ? undefined : places[event.key];
}

function Value({ cell, isWhole }: { readonly cell: Cell | undefined; readonly isWhole?: true }): JSX.Element {
  if (cell === null || cell === "") return <i>{cell === null ? "no value" : "empty text"}</i>;
  const text = typeof cell === "number" && !isWhole ? roundedNumbers(textOf(cell)) : textOf(cell);
  return <>{isWhole ? text : text.slice(0, 4 * MAX_CHARACTERS).replaceAll(/\r?\n/g, "↵")}</>;
}

export function Grid({ columns, rows }: GridProps): JSX.Element {
  const grid = useRef<HTMLDivElement>(null);
  const [view, setView] = useState({ top: 0, left: 0, width: 0, height: 0 });
  const [selection, setSelection] = useState<Selection | undefined>(undefined);
  const edges = useMemo(() => edgesOf({ columns, rows }), [columns, rows.length]);
  const measure = (): void => {
    const { scrollTop = 0, scrollLeft = 0, clientWidth = 0, clientHeight = 0 } = grid.current ?? {};
    setView({ top: scrollTop, left: scrollLeft, width: clientWidth, height: clientHeight });
  };
  useLayoutEffect(() => {
    const observer = new ResizeObserver(measure);
    if (grid.current !== null) observer.observe(grid.current);
    return () => observer.disconnect();
  }, []);
  const select = ([toRow, toColumn]: Place, isExtending: boolean): void => {
    const row = Math.max(0, Math.min(toRow, rows.length - 1));
    const column = Math.max(0, Math.min(toColumn, columns.length - 1));
    setSelection((old) => ({ anchor: (isExtending && old?.anchor) || [row, column], head: [row, column] }));
    const top = Math.min(row * ROW_PX, Math.max(view.top, (row + 1) * ROW_PX + HEADER_PX - view.height));
    grid.current?.scrollTo(
      Math.min(edges[column] ?? 0, Math.max(view.left, (edges[column + 1] ?? 0) - view.width)),
      top,
    );
    measure();
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const to = moved(event, selection?.head ?? [0, 0], Math.max(1, Math.floor((view.height - HEADER_PX) / ROW_PX)));
    const command = event.ctrlKey || event.metaKey ? event.key : undefined;
    if (to !== undefined) select(to, event.shiftKey);
    else if (command === "a") setSelection({ anchor: [rows.length - 1, columns.length - 1], head: [0, 0] });
    else if (command === "c" && selection !== undefined) copy(selectedText(rows, selection));
    else return;
    event.preventDefault();
  };
  const firstRow = Math.max(0, Math.floor(view.top / ROW_PX) - SPARE_ROWS);
  const shownRows = range(firstRow, Math.min(rows.length, Math.ceil((view.top + view.height) / ROW_PX) + SPARE_ROWS));
  const columnAt = (x: number): number => edges.findLastIndex((edge) => edge <= x);
  const shownColumns = range(
    Math.max(0, columnAt(view.left) - 1),
    Math.min(columns.length, columnAt(view.left + view.width) + 2),
  );
  const [row = -1, column = -1] = selection?.head ?? [];
  const window = { columns, rows, edges, shownRows, shownColumns, selection, select };
  return (
    <>
      <div
        ref={grid}
        class="sql-grid"
        role="grid"
        tabIndex={0}
        aria-label="Result"
        aria-multiselectable="true"
        aria-rowcount={rows.length + 1}
        aria-colcount={columns.length}
        aria-activedescendant={shownRows.includes(row) && shownColumns.includes(column) ? "sql-cell" : undefined}
        onScroll={measure}
        onKeyDown={onKeyDown}
        onFocus={() => setSelection((old) => old ?? (rows.length > 0 ? { anchor: [0, 0], head: [0, 0] } : old))}
      >
        <Cells {...window} />
      </div>
      {selection !== undefined && <Detail columns={columns} rows={rows} selection={selection} />}
    </>
  );
}

interface CellsProps extends GridProps {
  readonly edges: readonly number[];
  readonly shownRows: readonly number[];
  readonly shownColumns: readonly number[];
  readonly selection: Selection | undefined;
  readonly select: (place: Place, isExtending: boolean) => void;
}

function Cells({ columns, rows, edges, shownRows, shownColumns, selection, select }: CellsProps): JSX.Element {
  const placed = (column: number) => ({
    "aria-colindex": column + 1,
    class: NUMBER_TYPES.includes(columns[column]?.type ?? "") ? "number" : undefined,
    style: { left: `${edges[column]}px`, width: `${(edges[column + 1] ?? 0) - (edges[column] ?? 0)}px` },
  });
  const isIn = (index: number, axis: 0 | 1): boolean =>
    selection !== undefined && index >= spanOf(selection, axis)[0] && index < spanOf(selection, axis)[1];
  return (
    <div role="rowgroup" style={{ width: `${edges.at(-1)}px`, height: `${HEADER_PX + rows.length * ROW_PX}px` }}>
      <div role="row" aria-rowindex={1} style={{ height: `${HEADER_PX}px` }}>
        {shownColumns.map((column) => {
          const { name = "", type = "" } = columns[column] ?? {};
          const [device, last] = headingOf(name);
          return (
            <div key={column} role="columnheader" aria-label={`${name} ${type}`} title={name} {...placed(column)}>
              <small>{device}</small>
              {last} <small>{type}</small>
            </div>
          );
        })}
      </div>
      {shownRows.map((row) => (
        <div
          key={row}
          role="row"
          aria-rowindex={row + 2}
          style={{ top: `${HEADER_PX + row * ROW_PX}px`, height: `${ROW_PX}px` }}
        >
          {shownColumns.map((column) => (
            <div
              key={column}
              role="gridcell"
              id={selection?.head[0] === row && selection.head[1] === column ? "sql-cell" : undefined}
              aria-selected={isIn(row, 0) && isIn(column, 1)}
              onMouseDown={({ shiftKey }) => select([row, column], shiftKey)}
              onMouseEnter={({ buttons }) => buttons === 1 && select([row, column], true)}
              {...placed(column)}
            >
              <Value cell={rows[row]?.[column]} />
            </div>
          ))}
        </div>
      ))}
    </div>
  );
}

/** The whole value of the current cell, which its column may be too narrow for. */
function Detail({ columns, rows, selection }: GridProps & { readonly selection: Selection }): JSX.Element {
  const [row, column] = selection.head;
  return (
    <div class="sql-detail">
      <section aria-label="Current cell" tabIndex={0}>
        <small>
          Row {countText(row + 1)} · {columns[column]?.name}
        </small>
        <pre>
          <Value cell={rows[row]?.[column]} isWhole />
        </pre>
      </section>
      <CopyButton label="Copy selection" text={() => selectedText(rows, selection)} />
    </div>
  );
}

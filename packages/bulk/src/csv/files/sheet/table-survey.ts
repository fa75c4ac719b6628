import type { Cell, Row } from "../xlsx/cells.ts";

/* Finds the table in a sheet, and the notes beside it. The importer later chooses the header among the rows above the data. */

const HEAD_ROWS = 1000;
const HEAD_CELLS = 100_000;
const HEAD_CHARACTERS = 1024 * 1024;
/** This many consecutive values in a column are data, and not part of a title. */
const DATA_RUN = 5;
/** A summary beside a table is not longer than this. */
const MAX_NOTE_ROWS = 20;

export interface TableStart {
  /** The first column of times or numbers. */
  readonly column: number;
  /** The rows above the data. */
  readonly above: readonly Row[];
}

interface Counts {
  cells: number;
  words: number;
}

/** A column, from the first row of data on. */
interface Column extends Counts {
  readonly at: number;
  readonly header: Cell | undefined;
  /** It is filled in most rows. */
  readonly isDense: boolean;
}

function isWord({ content }: Cell): boolean {
  return content.kind === "text" && !/^\s*[+-]?\d/.test(content.value) && !/^\D{3,20}\d+\D+\d\d/.test(content.value);
}

export class TableSurvey {
  readonly #head: Row[] = [];
  #headCells = 0;
  #headCharacters = 0;
  readonly #counts = new Map<number, Counts>();

  add(row: Row): void {
    for (const cell of row.cells) {
      const counts = this.#counts.get(cell.column) ?? { cells: 0, words: 0 };
      this.#counts.set(cell.column, counts);
      counts.cells++;
      if (cell.content.kind === "text") counts.words++;
    }
    if (this.#head.length >= HEAD_ROWS || this.#headCells > HEAD_CELLS || this.#headCharacters > HEAD_CHARACTERS)
      return;
    this.#head.push(row);
    this.#headCells += row.cells.length;
    for (const { content } of row.cells) if (content.kind === "text") this.#headCharacters += content.value.length;
  }

  /** Finds the first run of values in the first column that has a long one. */
  start(): TableStart | undefined {
    const runs = new Map<number, { length: number; first: number; longest: number; longestFirst: number }>();
    for (const [position, { cells }] of this.#head.entries())
      for (const cell of cells) {
        const run = runs.get(cell.column) ?? { length: 0, first: 0, longest: 0, longestFirst: 0 };
        runs.set(cell.column, run);
        if (run.length === 0) run.first = position;
        run.length = isWord(cell) ? 0 : run.length + 1;
        if (run.length <= run.longest) continue;
        if (run.longest < DATA_RUN) run.longestFirst = run.first;
        run.longest = run.length;
      }
    const longest = runs.values().reduce((most, run) => Math.max(most, run.longest), 1);
    const [found] = [...runs].filter(([, run]) => 2 * run.longest >= longest).sort(([a], [b]) => a - b);
    return found && { column: found[0], above: this.#head.slice(0, found[1].longestFirst) };
  }

  /** Returns the columns that have notes instead of data. */
  noteColumns(start: TableStart): ReadonlySet<number> {
    const columns = this.#columns(start);
    if (columns.every(({ header }) => header === undefined)) return new Set();
    const notes = blocksOf(columns).flatMap((block) =>
      block.every(({ at }) => at !== start.column) && isSummary(block)
        ? block
        : block.filter(({ header, isDense }) => header === undefined && !isDense),
    );
    return new Set(notes.map(({ at }) => at));
  }

  /** Returns the columns that have a header or cells below it, from left to right. */
  #columns({ column: first, above }: TableStart): readonly Column[] {
    const below = new Map(this.#counts.entries().map(([at, counts]) => [at, { ...counts }]));
    for (const { column, content } of above.flatMap(({ cells }) => cells)) {
      const counts = below.get(column) as Counts;
      counts.cells--;
      if (content.kind === "text") counts.words--;
    }
    const rows = below.get(first)?.cells ?? 0;
    const dense = new Set(below.entries().flatMap(([at, { cells }]) => (2 * cells > rows ? [at] : [])));
    // The time column may have no header, and a title has nothing else.
    const isHeader = ({ cells }: Row): boolean => {
      const named = cells.filter(({ column }) => column !== first && dense.has(column)).length;
      return dense.size === 1 ? cells.length > 1 : 2 * named >= dense.size - 1;
    };
    const headers = new Map(above.filter(isHeader).flatMap(({ cells }) => cells.map((cell) => [cell.column, cell])));
    return Array.from(below, ([at, counts]) => ({ ...counts, at, header: headers.get(at), isDense: dense.has(at) }))
      .filter(({ cells, header }) => cells > 0 || header !== undefined)
      .sort((a, b) => a.at - b.at);
  }
}

/** Splits the columns where an empty one is between them. */
function blocksOf(columns: readonly Column[]): readonly (readonly Column[])[] {
  const blocks: Column[][] = [];
  for (const [i, column] of columns.entries()) {
    if (columns[i - 1]?.at === column.at - 1) blocks.at(-1)?.push(column);
    else blocks.push([column]);
  }
  return blocks;
}

/** Whether columns apart from the table are something like `Maximum | 21.5`, and not more of the table. */
function isSummary(block: readonly Column[]): boolean {
  const isNamed = ({ header }: Column): boolean => header !== undefined && isWord(header);
  const isData = (column: Column): boolean =>
    column.cells > MAX_NOTE_ROWS
      ? column.isDense || column.header !== undefined
      : column.isDense && column.words === 0 && isNamed(column);
  return !block.some(isData) && !block.every(isNamed);
}

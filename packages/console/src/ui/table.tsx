import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { countText } from "./format.ts";

export interface TableColumn<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** `number` aligns to the right. `wide` takes the remaining width, and wraps. */
  readonly kind?: "number" | "wide";
}

interface TableProps<Row> {
  readonly label: string;
  readonly columns: readonly TableColumn<Row>[];
  readonly rows: readonly Row[];
  /** Keeps a row's elements, and thus the focus, with their row when the order changes. */
  readonly keyOf?: (row: Row) => string | number;
}

const PAGE_ROWS = 50;

/** A table of a report. On a narrow screen, each row becomes a list of labeled values. */
export function Table<Row>({ label, columns, rows, keyOf }: TableProps<Row>): JSX.Element {
  const [shown, setShown] = useState(PAGE_ROWS);
  return (
    <div class="table">
      <table aria-label={label}>
        <thead>
          <tr>
            {columns.map(({ title, kind }) => (
              <th key={title} scope="col" class={kind}>
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, shown).map((row, at) => (
            <tr key={keyOf?.(row) ?? at}>
              {columns.map(({ title, kind, cell }) => (
                <td key={title} class={kind} data-title={title}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > shown && (
        <button type="button" class="button" onClick={() => setShown(2 * shown)}>
          Show more ({countText(shown)} of {countText(rows.length)} shown)
        </button>
      )}
    </div>
  );
}

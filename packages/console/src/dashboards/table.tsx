/* The content of table panels. */

import type { Panel } from "@ringtide/proto";
import type { JSX, RefObject } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { isNumeric } from "../plot/curve.ts";
import { limitText, mostUrgent } from "../plot/limits.ts";
import { useConsole } from "../ui/context.ts";
import { useFittingCount } from "../ui/fit.ts";
import { ageText, roundedNumbers } from "../ui/format.ts";
import { Badge } from "../ui/parts.tsx";
import { useSizeInEm } from "./grid.ts";
import { partialRowsOf, type Reading, shortNames, valueText } from "./readings.ts";
import { orderedTable } from "./table-order.ts";
import { type ContentProps, PartialMark, Rest, shareText, useReadings } from "./values.tsx";

/** As in the style sheet. */
const TABLE_ROW_EM = 1.8;
const PAGE_ROWS = 50;
/** The unit and the limits of a panel do not apply to keys, such as the number of a batch. */
const PLAIN: Panel = { title: "", kind: "table", sql: "" };

function ValueCell({
  panel,
  cell,
  type,
  unit,
  partial,
}: Omit<Reading, "name"> & { readonly panel: Panel }): JSX.Element {
  const limit = limitText(cell, type, panel);
  const text = valueText(cell, type, panel, useConsole());
  const title = isNumeric(type) ? roundedNumbers(String(cell)) : String(cell);
  return (
    <td class={isNumeric(type) ? "number" : undefined} title={limit ? `${title} ${limit}` : title}>
      {limit ? (
        <strong class="beyond">
          {limit.charAt(0)} {text}
        </strong>
      ) : (
        text
      )}
      {isNumeric(type) && cell !== null && <span class="muted"> {panel.unit ?? unit}</span>}
      {partial && (
        <>
          {" "}
          <PartialMark reason={partial} />
        </>
      )}
    </td>
  );
}

interface RowsProps extends ContentProps {
  readonly box: RefObject<HTMLElement | null>;
  /** Returns how many rows there is room for, with or without the line that counts the rest. */
  readonly countOf: (hasRest: boolean) => number;
  /** True once the user has asked for more. */
  readonly isExpanded: boolean;
  readonly onMore: (() => void) | undefined;
}

function LastRows(props: RowsProps): JSX.Element {
  const { panel, result, countOf, onMore } = props;
  const total = result.rows.length;
  const { shown, hiddenViolations } = useReadings(props, countOf(total > countOf(false)));
  return (
    <>
      <table class="last-values" aria-label={panel.title}>
        <thead>
          <tr>
            <th>Series</th>
            <th>Value</th>
            <th>Age</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((reading, at) => {
            const { name, shortName, outdated, ageMs = reading.sinceStartMs } = reading;
            return (
              <tr key={at} class={outdated && "stale"}>
                <td title={name}>{shortName}</td>
                <ValueCell {...reading} panel={panel} />
                <td>
                  {outdated && <Badge tone="warning">{outdated}</Badge>}
                  {!outdated && ageMs !== undefined && <span class="reading-age">{ageText(ageMs)}</span>}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
      <Rest shares={shareText(shown.length, total, "row")} hiddenViolations={hiddenViolations} onMore={onMore} />
    </>
  );
}

function Rows({ panel, result, isWall, box, countOf, isExpanded, onMore }: RowsProps): JSX.Element {
  const { columns, units, totalRows = result.rows.length } = result;
  const partialOf = partialRowsOf(result, useConsole());
  const table = useMemo(() => orderedTable(panel, result), [panel, result]);
  const { keys, values, rows } = table;
  // A column beyond a limit must not be scrolled out of view either.
  const fits = isWall || (!isExpanded && rows.some(({ violations }) => violations.length > 0));
  const valueCount = useFittingCount(box, "Width", values.length, fits ? table : undefined);
  const shownRows = rows.slice(0, countOf(totalRows > countOf(false) || valueCount < values.length));
  const isUrgent = (at: number): boolean => shownRows.some(({ violations }) => violations.includes(at));
  const shown = [...columns.keys()].slice(0, keys).concat(mostUrgent(values, valueCount, isUrgent));
  const hidden = rows.flatMap(({ violations }, row) =>
    row < shownRows.length ? violations.filter((at) => !shown.includes(at)) : violations,
  );
  const names = columns.map(({ name }) => name);
  const titles = names[0] === "Time" ? ["Time", ...shortNames(names.slice(1))] : shortNames(names);
  const hasMore = shownRows.length < rows.length || shown.length < columns.length;
  return (
    <>
      <table aria-label={panel.title}>
        <thead>
          <tr>
            {shown.map((at) => (
              <th key={at} title={names[at]} class={isNumeric(columns[at]?.type ?? "") ? "number" : undefined}>
                {titles[at]}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shownRows.map(({ cells }, index) => (
            <tr key={index}>
              {shown.map((at) => (
                <ValueCell
                  key={at}
                  panel={at < keys ? PLAIN : panel}
                  cell={cells[at] ?? null}
                  type={columns[at]?.type ?? ""}
                  unit={units[at]}
                  partial={at === 0 ? partialOf(cells) : undefined}
                />
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      <Rest
        shares={[
          ...shareText(shownRows.length, totalRows, "row"),
          ...shareText(shown.length, columns.length, "column"),
        ]}
        hiddenViolations={hidden.length}
        onMore={hasMore ? onMore : undefined}
      />
    </>
  );
}

export function ResultTable(props: ContentProps): JSX.Element {
  const { result, isWall } = props;
  const box = useRef<HTMLDivElement>(null);
  const [wanted, setWanted] = useState(PAGE_ROWS);
  const fitting = Math.floor(useSizeInEm(box).height / TABLE_ROW_EM) - 1;
  const rowsProps: RowsProps = {
    ...props,
    box,
    countOf: (hasRest) => (isWall ? Math.max(1, fitting - Number(hasRest)) : wanted),
    isExpanded: wanted > PAGE_ROWS,
    onMore: isWall ? undefined : () => setWanted(2 * wanted),
  };
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll the table
    <div class="panel-table" ref={box} tabIndex={0} style={{ "--columns": result.columns.length }}>
      {result.rowUnits === undefined ? <Rows {...rowsProps} /> : <LastRows {...rowsProps} />}
    </div>
  );
}

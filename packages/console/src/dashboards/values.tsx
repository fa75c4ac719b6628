/* The content of value panels and tables. */

import type { Panel, PanelResult } from "@ringtide/proto";
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { isNumeric } from "../plot/curve.ts";
import { IN_PROGRESS } from "../plot/windows.ts";
import { useConsole } from "../ui/context.ts";
import { ageText, counted, countText } from "../ui/format.ts";
import { Badge } from "../ui/parts.tsx";
import { useSizeInEm } from "./grid.ts";
import { limitText, partialRowsOf, type Reading, readingsOf, shortNames, staleText, valueText } from "./readings.ts";

export interface ContentProps {
  readonly panel: Panel;
  readonly result: PanelResult;
  /** Nobody scrolls a wall screen, so it shows what fits and counts the rest. */
  readonly isWall: boolean;
}

const MAX_VALUES = 24;
/** Short values keep their size when they gain a digit. */
const MIN_DIGITS = 5;
const MIN_TILE_EM = { width: 6.5, height: 3.6 };
/** As in the style sheet. */
const TABLE_ROW_EM = 1.8;
const PAGE_ROWS = 50;

/** If not all readings fit, those that need attention are kept. */
function mostUrgent(readings: readonly Reading[], count: number, panel: Panel): Reading[] {
  const urgency = ({ cell, type, ageMs }: Reading): number =>
    limitText(cell, type, panel) ? 2 : staleText(ageMs, panel) ? 1 : 0;
  const kept = new Set(readings.toSorted((a, b) => urgency(b) - urgency(a)).slice(0, count));
  return readings.filter((reading) => kept.has(reading));
}

function PartialMark({ reason }: { readonly reason: string | undefined }): JSX.Element | null {
  if (reason === undefined) return null;
  return (
    <span class="badge neutral" title={`Partial window: ${reason}`}>
      {reason === IN_PROGRESS ? "In progress" : "Partial"}
    </span>
  );
}

export function Values({ panel, result, isWall }: ContentProps): JSX.Element {
  const clock = useConsole();
  const box = useRef<HTMLDivElement>(null);
  const { width, height } = useSizeInEm(box);
  const maxColumns = Math.max(1, Math.floor(width / MIN_TILE_EM.width));
  const maxRows = Math.max(1, Math.floor(height / MIN_TILE_EM.height));
  const all = readingsOf(result, clock);
  const names = shortNames(all.map(({ name }) => name));
  const shown = mostUrgent(all, isWall ? maxColumns * maxRows : MAX_VALUES, panel);
  const texts = shown.map(({ cell, type }) => valueText(cell, type, panel, clock));
  const units = shown.map(({ unit, cell }) => (cell === null ? "" : (panel.unit ?? unit ?? "")));
  // Outside wall mode the panel grows with its rows, so their number must not depend on its height.
  const evenRows = isWall ? Math.round(Math.sqrt((shown.length * maxRows) / maxColumns)) : 1;
  const rows = Math.max(evenRows, Math.ceil(shown.length / maxColumns));
  // Widths in digits. Numbers share one font size, which a long text beside them must not reduce.
  const widths = texts.map((text, at) => text.length + 0.6 * (units[at]?.length ?? 0));
  const numberWidth = Math.max(MIN_DIGITS, ...widths.filter((_, at) => isNumeric(shown[at]?.type ?? "")));
  return (
    <div class="panel-content" ref={box}>
      <ul class="readings" style={{ "--columns": Math.ceil(shown.length / rows) }}>
        {shown.map((reading, at) => {
          const { name, cell, type, ageMs, partial } = reading;
          const limit = limitText(cell, type, panel);
          const stale = staleText(ageMs, panel);
          const digits = isNumeric(type) ? numberWidth : Math.max(MIN_DIGITS, 1.15 * (widths[at] ?? 0));
          return (
            <li key={at} title={`${name}: ${cell}`} class={stale ? "stale" : limit ? "beyond" : undefined}>
              {all.length > 1 && <p class="reading-name">{names[all.indexOf(reading)]}</p>}
              <p class="reading-value" style={{ "--digits": digits }}>
                {texts[at]} {units[at] && <small>{units[at]}</small>}
              </p>
              <p class="reading-state">
                {stale && <Badge tone="warning">{stale}</Badge>} {limit && <strong>{limit}</strong>}{" "}
                <PartialMark reason={partial} />
                {!stale && !limit && ageMs !== undefined && <span class="reading-age">{ageText(ageMs)} ago</span>}
              </p>
            </li>
          );
        })}
      </ul>
      {all.length > shown.length && (
        <p class="panel-note">
          {countText(shown.length)} of {counted(all.length, "value")} shown
        </p>
      )}
    </div>
  );
}

function ValueCell({
  panel,
  cell,
  type,
  unit,
  partial,
}: Omit<Reading, "name"> & { readonly panel: Panel }): JSX.Element {
  const limit = limitText(cell, type, panel);
  const text = valueText(cell, type, panel, useConsole());
  return (
    <td class={isNumeric(type) ? "number" : undefined} title={limit ? `${cell} ${limit}` : String(cell)}>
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

type RowsProps = ContentProps & { readonly count: number };

function LastRows({ panel, result, count }: RowsProps): JSX.Element {
  const all = readingsOf(result, useConsole());
  const names = shortNames(all.map(({ name }) => name));
  return (
    <table class="last-values" aria-label={panel.title}>
      <thead>
        <tr>
          <th>Series</th>
          <th>Value</th>
          <th>Age</th>
        </tr>
      </thead>
      <tbody>
        {mostUrgent(all, count, panel).map((reading) => {
          const stale = staleText(reading.ageMs, panel);
          return (
            <tr key={reading.name} class={stale && "stale"}>
              <td title={reading.name}>{names[all.indexOf(reading)]}</td>
              <ValueCell {...reading} panel={panel} />
              <td>
                {stale ? (
                  <Badge tone="warning">{stale}</Badge>
                ) : (
                  <span class="reading-age">{ageText(reading.ageMs ?? 0)}</span>
                )}
              </td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}

function Rows({ panel, result, count }: RowsProps): JSX.Element {
  const { columns, rows, units } = result;
  const partialOf = partialRowsOf(result, useConsole());
  const names = columns.map(({ name }) => name);
  const titles = names[0] === "Time" ? ["Time", ...shortNames(names.slice(1))] : shortNames(names);
  return (
    <table aria-label={panel.title}>
      <thead>
        <tr>
          {columns.map(({ name, type }, at) => (
            <th key={at} title={name} class={isNumeric(type) ? "number" : undefined}>
              {titles[at]}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.slice(0, count).map((row, index) => (
          <tr key={index}>
            {columns.map(({ type }, at) => (
              <ValueCell
                key={at}
                panel={panel}
                cell={row[at] ?? null}
                type={type}
                unit={units[at]}
                partial={at === 0 ? partialOf(row) : undefined}
              />
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

export function ResultTable(props: ContentProps): JSX.Element {
  const { result, isWall } = props;
  const box = useRef<HTMLDivElement>(null);
  const [wanted, setWanted] = useState(PAGE_ROWS);
  const fitting = Math.floor(useSizeInEm(box).height / TABLE_ROW_EM) - 1;
  // The note about further rows takes the place of one.
  const wallRows = result.rows.length <= fitting ? fitting : Math.max(1, fitting - 1);
  const count = isWall ? wallRows : wanted;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll the table
    <div class="panel-table" ref={box} tabIndex={0} style={{ "--columns": result.columns.length }}>
      {result.rowUnits === undefined ? <Rows {...props} count={count} /> : <LastRows {...props} count={count} />}
      {result.rows.length > count && (
        <p class="panel-note">
          {countText(count)} of {counted(result.rows.length, "row")} shown{" "}
          {!isWall && (
            <button type="button" class="button quiet" onClick={() => setWanted(2 * wanted)}>
              Show more
            </button>
          )}
        </p>
      )}
    </div>
  );
}

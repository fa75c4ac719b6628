/* The content of value panels. */

import type { Panel, PanelResult } from "@ringtide/proto";
import type { JSX } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { isNumeric } from "../plot/curve.ts";
import { hiddenViolationsText, limitText, mostUrgent, urgentFirst } from "../plot/limits.ts";
import { choosesOrder } from "../plot/names.ts";
import { IN_PROGRESS } from "../plot/windows.ts";
import { useConsole } from "../ui/context.ts";
import { ageText, counted, countText, inNaturalOrder, roundedNumbers } from "../ui/format.ts";
import { Badge } from "../ui/parts.tsx";
import { useSizeInEm } from "./grid.ts";
import { outdatedText, type Reading, readingsOf, shortNames, valueText } from "./readings.ts";

export interface ContentProps {
  readonly panel: Panel;
  readonly result: PanelResult;
  /** Nobody scrolls a wall screen, so it shows what fits and counts the rest. */
  readonly isWall: boolean;
}

const PAGE_VALUES = 24;
/** Short values keep their size when they gain a digit. */
const MIN_DIGITS = 5;
const MIN_TILE_EM = { width: 6.5, height: 3.6 };

interface ShownReading extends Reading {
  readonly shortName: string;
  readonly limit: string | undefined;
  readonly outdated: string | undefined;
}

interface Readings {
  readonly shown: readonly ShownReading[];
  readonly hiddenViolations: number;
}

/** Values beyond a limit come first. If not all of the others fit, those that are not current are kept. */
export function useReadings({ panel, result }: ContentProps, count: number): Readings {
  const clock = useConsole();
  const all = useMemo(() => {
    const listed = readingsOf(result, clock);
    const readings = choosesOrder(panel.sql) ? listed : inNaturalOrder(listed, ({ name }) => name);
    const names = shortNames(readings.map(({ name }) => name));
    return readings.map((reading, at) => ({
      ...reading,
      shortName: names[at] ?? "",
      limit: limitText(reading.cell, reading.type, panel),
      outdated: outdatedText(reading, panel),
    }));
  }, [result, panel, clock]);
  const severity = ({ limit, outdated }: ShownReading): number => (limit ? (outdated ? 2 : 3) : 0);
  const kept = mostUrgent(all, count, (reading) => severity(reading) || reading.outdated !== undefined);
  const violations = all.filter(({ limit }) => limit).length;
  return { shown: urgentFirst(kept, severity), hiddenViolations: Math.max(0, violations - count) };
}

export function PartialMark({ reason }: { readonly reason: string | undefined }): JSX.Element | null {
  if (reason === undefined) return null;
  return (
    <span class="badge neutral" title={`Partial window: ${reason}`}>
      {reason === IN_PROGRESS ? "In progress" : "Partial"}
    </span>
  );
}

/** `12 of 500 rows`, or nothing if all are shown. */
export function shareText(shown: number, total: number, noun: string): string[] {
  return shown < total ? [`${countText(shown)} of ${counted(total, noun)}`] : [];
}

interface RestProps {
  /** From `shareText`. */
  readonly shares: readonly string[];
  readonly hiddenViolations: number;
  readonly onMore: (() => void) | undefined;
}

/** Counts what a panel leaves out. */
export function Rest({ shares, hiddenViolations, onMore }: RestProps): JSX.Element | null {
  if (shares.length === 0) return null;
  return (
    <p class="panel-note panel-rest">
      <strong class="hidden-violations">{hiddenViolationsText(hiddenViolations)}</strong>
      {shares.join(" and ")} shown{" "}
      {onMore && (
        <button type="button" class="button quiet" onClick={onMore}>
          Show more
        </button>
      )}
    </p>
  );
}

function ReadingState({ outdated, limit, partial, ageMs, sinceStartMs }: ShownReading): JSX.Element {
  return (
    <p class="reading-state">
      {outdated && <Badge tone="warning">{outdated}</Badge>} {limit && <strong>{limit}</strong>}{" "}
      <PartialMark reason={partial} />
      {!outdated && !limit && ageMs !== undefined && <span class="reading-age">{ageText(ageMs)} ago</span>}
      {sinceStartMs !== undefined && <span class="reading-age">began {ageText(sinceStartMs)} ago</span>}
    </p>
  );
}

export function Values(props: ContentProps): JSX.Element {
  const { panel, result, isWall } = props;
  const clock = useConsole();
  const box = useRef<HTMLDivElement>(null);
  const [wanted, setWanted] = useState(PAGE_VALUES);
  const { width, height } = useSizeInEm(box);
  const maxColumns = Math.max(1, Math.floor(width / MIN_TILE_EM.width));
  const maxRows = Math.max(1, Math.floor(height / MIN_TILE_EM.height));
  const { shown, hiddenViolations } = useReadings(props, isWall ? maxColumns * maxRows : wanted);
  const texts = shown.map(({ cell, type }) => valueText(cell, type, panel, clock));
  const units = shown.map(({ unit, cell, type }) =>
    cell === null || !isNumeric(type) ? "" : (panel.unit ?? unit ?? ""),
  );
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
          const { name, shortName, cell, type, limit, outdated } = reading;
          const digits = isNumeric(type) ? numberWidth : Math.max(MIN_DIGITS, 1.15 * (widths[at] ?? 0));
          const title = `${name}: ${roundedNumbers(String(cell))}`;
          return (
            <li key={at} title={title} class={outdated ? "stale" : limit ? "beyond" : undefined}>
              {result.rows.length > 1 && <p class="reading-name">{shortName}</p>}
              <p class="reading-value" style={{ "--digits": digits }}>
                {texts[at]} {units[at] && <small>{units[at]}</small>}
              </p>
              <ReadingState {...reading} />
            </li>
          );
        })}
      </ul>
      <Rest
        shares={shareText(shown.length, result.rows.length, "value")}
        hiddenViolations={hiddenViolations}
        onMore={isWall ? undefined : () => setWanted(2 * wanted)}
      />
    </div>
  );
}

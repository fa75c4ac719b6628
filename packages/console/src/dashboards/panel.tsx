/* One panel: its content, and whether that content is current. */

import type { DashboardRange, Panel } from "@ringtide/proto";
import type { ComponentChildren, JSX } from "preact";
import { useEffect, useErrorBoundary, useMemo } from "preact/hooks";
import { asCallError } from "../api/calls.ts";
import { ResultPlot } from "../plot/result-plot.tsx";
import { xColumnOf } from "../plot/result-xy.ts";
import { ticksOf } from "../plot/time.ts";
import { useConsole } from "../ui/context.ts";
import { ageText, sentence } from "../ui/format.ts";
import { Badge, Empty, ErrorNotice, HintText, isHint, Loading } from "../ui/parts.tsx";
import { isPast } from "./ranges.ts";
import { staleText } from "./readings.ts";
import { usePanelResult } from "./results.ts";
import { type ContentProps, ResultTable, Values } from "./values.tsx";

interface PanelProps {
  readonly panel: Panel;
  readonly range: DashboardRange;
  readonly isWall?: boolean;
  readonly span?: string | undefined;
  /** Buttons for the header. */
  readonly children?: ComponentChildren;
}

function Content(props: ContentProps): JSX.Element {
  const { panel, result } = props;
  const { columns, rows, before, range } = result;
  const clock = useConsole();
  // A result that cannot be drawn must not take down the other panels, or this one for good.
  const [failure, reset] = useErrorBoundary(reportError);
  useEffect(reset, [result]);
  if (failure !== undefined) return <ErrorNotice error={asCallError(failure)} />;
  if (rows.length + before.length === 0) return <Empty icon="explorer" title="No data" />;
  if (panel.kind === "value") return <Values {...props} />;
  if (panel.kind === "table") return <ResultTable {...props} />;
  const xColumn = panel.kind === "xy" ? xColumnOf(columns) : -1;
  return (
    <ResultPlot
      label={`Plot of ${panel.title}`}
      columns={columns}
      rows={rows}
      before={before}
      range={range && { from: BigInt(range.from), to: BigInt(range.to) }}
      // The last row of a truncated or filtered result must not be held until the end of the range.
      now={result.isTruncated || result.mayEndEarly ? 0n : ticksOf(result.nowMs, clock)}
      style={panel.kind === "plot" ? panel.lines : panel.kind}
      windows={result.windows}
      units={result.units.map((unit, at) => (at === xColumn ? unit : (panel.unit ?? unit)))}
      rowUnits={result.rowUnits?.map((unit) => panel.unit ?? unit)}
      isReduced={result.isReduced}
      isCompact
    />
  );
}

export function PanelView({ panel: saved, range, isWall = false, span, children }: PanelProps): JSX.Element {
  const { result, error, outdatedMs } = usePanelResult(saved, range);
  // The values of a range in the past are old on purpose.
  const panel = result?.hasOwnRange === false && isPast(range, result.nowMs) ? { ...saved, staleAfterMs: 0 } : saved;
  // The header is rendered every second, but the content only when it changes.
  const content = useMemo(
    () => result && <Content panel={panel} result={result} isWall={isWall} />,
    [result, JSON.stringify(panel), isWall],
  );
  const marksEachValue = result?.rowUnits !== undefined && (panel.kind === "value" || panel.kind === "table");
  const stale =
    result?.newestMs === undefined || marksEachValue ? undefined : staleText(result.nowMs - result.newestMs, panel);
  const state = outdatedMs !== undefined || error !== undefined ? "outdated" : stale ? "stale" : "";
  // Sensors that still report must not hide one that is silent.
  const oldest = state === "" && result?.oldest && staleText(result.nowMs - result.oldest.timeMs, panel);
  const staleNotes = oldest ? [`${oldest} (${result?.oldest?.series})`] : [];
  const hints = result?.notes.filter(isHint) ?? [];
  const notes = [...staleNotes, ...(result?.notes ?? [])]
    .filter((note) => !isHint(note))
    .map(sentence)
    .join(" ");
  return (
    <article class={`panel panel-of-${panel.kind} ${state}`} style={{ "--span": span }} aria-label={panel.title}>
      <header>
        <h2 title={panel.title}>{panel.title || "Untitled"}</h2>
        {result?.hasOwnRange && <Badge tone="neutral">Own time range</Badge>}
        {state === "stale" && <Badge tone="warning">{stale}</Badge>}
        {oldest && <Badge tone="warning">Partly stale</Badge>}
        {hints.length > 0 && <Badge tone="warning">May mislead</Badge>}
        {state === "outdated" && (
          <Badge tone="bad">{outdatedMs === undefined ? "Failed" : `Not updated for ${ageText(outdatedMs)}`}</Badge>
        )}
        {children}
      </header>
      {error && (
        <p class="panel-error" title={error.message}>
          {sentence(error.message)}
        </p>
      )}
      {content ?? (error === undefined && <Loading />)}
      {hints.map((hint) => (
        <p key={hint} class="panel-note" title={hint}>
          <HintText hint={hint} />
        </p>
      ))}
      {notes && (
        <p class="panel-note" title={notes}>
          {notes}
        </p>
      )}
    </article>
  );
}

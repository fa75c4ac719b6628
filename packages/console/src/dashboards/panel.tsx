/* One panel: its content, and whether that content is current. */

import type { DashboardRange, Panel, PanelResult } from "@ringtide/proto";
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
import { hasLastPoints, usePanelResult } from "./results.ts";
import { ResultTable } from "./table.tsx";
import { type ContentProps, Values } from "./values.tsx";

interface PanelProps {
  readonly panel: Panel;
  readonly range: DashboardRange;
  readonly isWall?: boolean;
  readonly span?: string | undefined;
  /** Buttons for the header. */
  readonly children?: ComponentChildren;
}

function Content(props: ContentProps): JSX.Element {
  const { panel, result, isWall } = props;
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
      sql={panel.sql}
      before={before}
      range={range && { from: BigInt(range.from), to: BigInt(range.to) }}
      // The last row of a truncated or filtered result must not be held until the end of the range.
      now={result.isTruncated || result.mayEndEarly ? 0n : ticksOf(result.nowMs, clock)}
      style={panel.kind === "plot" ? panel.lines : panel.kind}
      windows={result.windows}
      units={result.units.map((unit, at) => (at === xColumn ? unit : (panel.unit ?? unit)))}
      rowUnits={result.rowUnits?.map((unit) => panel.unit ?? unit)}
      isReduced={result.isReduced}
      limits={panel}
      title={result.computedFrom && "Value"}
      fits={isWall}
      isCompact
    />
  );
}

/** True for a range in the past. The node then does not look for the newest point. */
function isOldOnPurpose(result: PanelResult, range: DashboardRange): boolean {
  if (!result.hasOwnRange) return isPast(range, result.nowMs);
  return result.computedFrom !== undefined && result.newestMs === undefined;
}

/** A long note is cut off, so that the values keep their room. A click shows all of it. */
function Note({ text, children }: { readonly text: string; readonly children: ComponentChildren }): JSX.Element {
  return (
    <details class="panel-note">
      <summary title={text}>{children}</summary>
    </details>
  );
}

export function PanelView({ panel: saved, range, isWall = false, span, children }: PanelProps): JSX.Element {
  const { result, error, outdatedMs } = usePanelResult(saved, range);
  const isOld = result !== undefined && isOldOnPurpose(result, range);
  const panel = isOld ? { ...saved, staleAfterMs: 0 } : saved;
  // The header is rendered every second, but the content only when it changes.
  const content = useMemo(
    () => result && <Content panel={panel} result={result} isWall={isWall} />,
    [result, JSON.stringify(panel), isWall],
  );
  const marksEachValue =
    result !== undefined && hasLastPoints(result) && (panel.kind === "value" || panel.kind === "table");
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
        {result?.isTruncated && (panel.low ?? panel.high) !== undefined && <Badge tone="warning">Partly checked</Badge>}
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
        <Note key={hint} text={hint}>
          <HintText hint={hint} />
        </Note>
      ))}
      {notes && <Note text={notes}>{notes}</Note>}
    </article>
  );
}

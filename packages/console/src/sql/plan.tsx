import type { JSX } from "preact";
import { bytesText, counted, countText, durationText } from "../ui/format.ts";
import { Badge, ErrorNotice, Loading } from "../ui/parts.tsx";
import type { Result } from "./run.ts";

/** How the columns of EXPLAIN are written. */
const FIGURES: Readonly<Record<string, (value: number) => string>> = {
  series: (count) => `${countText(count)} series`,
  blocksRead: (count) => `${counted(count, "block")} read`,
  blocksSkipped: (count) => `${countText(count)} skipped`,
  rows: (count) => counted(count, "row"),
  bytes: (bytes) => `${bytesText(bytes)} received`,
  ms: durationText,
};

/** Shows the result of EXPLAIN as steps, in the order in which the data passes through them. */
export function Plan({ result: { columns, rows, state, error } }: { readonly result: Result }): JSX.Element {
  if (error !== undefined) return <ErrorNotice error={error} />;
  if (state === "running") return <Loading />;
  if (state === "stopped") return <p class="muted">Stopped before the plan was complete.</p>;
  return (
    <ol class="sql-plan" aria-label="Plan">
      {rows.map((row, index) => (
        <li key={index} class="sql-step">
          <div class="row">
            <strong>{row[0]}</strong>
            <Badge tone={row[1] === "this node" ? "neutral" : "info"}>{row[1]}</Badge>
          </div>
          <span class="muted">
            {columns
              .flatMap(({ name }, at) => (row[at] === null ? [] : (FIGURES[name]?.(Number(row[at])) ?? [])))
              .join(" · ")}
          </span>
        </li>
      ))}
    </ol>
  );
}

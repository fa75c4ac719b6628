import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Column, Row } from "../api/sql.ts";
import { useConsole } from "../ui/context.ts";
import { counted, countText } from "../ui/format.ts";
import { Empty, Loading } from "../ui/parts.tsx";
import { kindOf } from "./curve.ts";
import { Legend, Plot, SeparateScales } from "./plot.tsx";
import { type ResultCurves, resultCurves } from "./result-curves.ts";
import { needsSeparateScales } from "./scales.ts";

interface ResultPlotProps {
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
}

/** The longest time for which the preparation of the curves holds up the page. */
const SLICE_MS = 15;

function obstacleOf({ columns, rows }: ResultPlotProps): string | undefined {
  if (columns[0]?.type !== "TIMESTAMP")
    return "The result has no time column. Select points, or aggregate them by time, as with GROUP BY time(1h).";
  if (rows.length === 0) return "The result has no rows. Try a longer time range.";
  if (columns.some(({ type }) => kindOf(type) !== undefined)) return undefined;
  return "The result has no numeric or BOOLEAN column. The table shows its values.";
}

function remarksOf({ curves, lines, skipped, otherColumns }: ResultCurves): string {
  const others = otherColumns.length > 3 ? counted(otherColumns.length, "column") : otherColumns.join(", ");
  return [
    lines > curves.length &&
      `The first ${curves.length} lines are drawn, and ${countText(lines - curves.length)} more are not.`,
    skipped > 0 && `Not drawn: ${counted(skipped, "NaN or infinite value")}.`,
    others !== "" && `Not numeric, and only in the table: ${others}.`,
  ]
    .filter(Boolean)
    .join(" ");
}

/** Draws the result of a query, or says why it cannot. */
export function ResultPlot({ columns, rows }: ResultPlotProps): JSX.Element {
  const clock = useConsole();
  const [result, setResult] = useState<ResultCurves | undefined>(undefined);
  const [choice, setChoice] = useState<boolean | undefined>(undefined);
  const obstacle = obstacleOf({ columns, rows });
  useEffect(() => {
    setResult(undefined);
    if (obstacle !== undefined) return undefined;
    const work = resultCurves(columns, rows, clock);
    const proceed = (): void => {
      const end = performance.now() + SLICE_MS;
      let step = work.next();
      while (step.done !== true && performance.now() < end) step = work.next();
      if (step.done === true) setResult(step.value);
      else timer = setTimeout(proceed);
    };
    let timer = setTimeout(proceed);
    return () => clearTimeout(timer);
  }, [columns, rows, rows.length]);
  if (obstacle !== undefined || result?.lines === 0)
    return (
      <Empty icon="explorer" title="Nothing to plot">
        <p>{obstacle ?? "All numeric values of the result are null."}</p>
      </Empty>
    );
  if (result === undefined) return <Loading />;
  const { curves, range } = result;
  const isSeparate = choice ?? needsSeparateScales(curves);
  return (
    <div class="chart result-plot">
      <Plot label="Plot of the result" curves={curves} range={range} isSeparate={isSeparate} />
      <Legend curves={curves} />
      <div class="row">
        {curves.length > 1 && <SeparateScales isOn={isSeparate} set={setChoice} />}
        <p class="muted">{remarksOf(result)}</p>
      </div>
    </div>
  );
}

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Column, Row } from "../api/sql.ts";
import { useConsole } from "../ui/context.ts";
import { counted, countText } from "../ui/format.ts";
import { Empty, Loading } from "../ui/parts.tsx";
import { Bars } from "./bars.tsx";
import type { Style } from "./curve.ts";
import { PlotOptions } from "./legend.tsx";
import { choosesOrder, shortLabels } from "./names.ts";
import { Plot } from "./plot.tsx";
import { type BarOptions, hasTimeAxis, resultBars } from "./result-bars.ts";
import { type CurveOptions, type ResultCurves, resultCurves } from "./result-curves.ts";
import { resultXy } from "./result-xy.ts";
import { useUnits } from "./units.ts";

interface ResultPlotProps extends CurveOptions, BarOptions {
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
  /** The statement of the result. With it and without `units`, the plot looks the units up. */
  readonly sql?: string | undefined;
  /** The accessible name. */
  readonly label?: string | undefined;
  /** Adds the buttons that choose the style. */
  readonly onStyle?: (style: Style) => void;
  /** Shrinks to the height of its parent. */
  readonly isCompact?: boolean | undefined;
  /** Leaves out the bars that do not fit, instead of scrolling. */
  readonly fits?: boolean | undefined;
}

/** The longest time for which the preparation of the curves holds up the page. */
const SLICE_MS = 15;

export function remarksOf({
  curves,
  range,
  xAxis,
  omitted,
  skipped,
  unpaired = 0,
  otherColumns,
}: ResultCurves): string {
  const others = otherColumns.length > 3 ? counted(otherColumns.length, "column") : otherColumns.join(", ");
  // A flat line must not pass for a sensor that still reports.
  const silent = xAxis ? [] : curves.filter(({ xs, read }) => xs.length === 0 || read(xs.length - 1)[0] < range.from);
  const names = shortLabels(silent.map(({ label }) => label));
  return [
    omitted > 0 && `The first ${curves.length} series are drawn, and ${countText(omitted)} more are not.`,
    skipped > 0 && `Not drawn: ${counted(skipped, "NaN or infinite value")}.`,
    unpaired > 0 && `Not drawn: ${counted(unpaired, "row")} with only an x or only a y.`,
    others !== "" && `Not drawn because of the type: ${others}.`,
    names.length > 0 && `No point in this range: ${names.length > 3 ? `${names.length} series` : names.join(", ")}.`,
  ]
    .filter(Boolean)
    .join(" ");
}

/** The previous curves stay until the next ones are complete, so that new rows cause no flicker. */
function useCurves(props: ResultPlotProps): ResultCurves | undefined {
  const { columns, rows, range, now, style, units, windows } = props;
  const clock = useConsole();
  const [result, setResult] = useState<ResultCurves | undefined>(undefined);
  useEffect(() => {
    const work = (style === "xy" ? resultXy : resultCurves)(columns, rows, clock, props);
    const proceed = (): void => {
      const end = performance.now() + SLICE_MS;
      let step = work.next();
      while (step.done !== true && performance.now() < end) step = work.next();
      if (step.done === true) setResult(step.value);
      else timer = setTimeout(proceed);
    };
    let timer = setTimeout(proceed);
    return () => clearTimeout(timer);
  }, [columns, rows, rows.length, range?.from, range?.to, now, style, JSON.stringify([units, windows])]);
  return result;
}

function NothingToPlot({ rows, reason }: { readonly rows: readonly Row[]; readonly reason: string }): JSX.Element {
  return (
    <Empty icon="explorer" title="Nothing to plot">
      <p>{rows.length === 0 ? "The result has no rows. Try a longer time range." : reason}</p>
    </Empty>
  );
}

export function XyAdvice({ unpaired }: { readonly unpaired: number | undefined }): JSX.Element {
  const reason = unpaired
    ? "No row has both an x and a y. To pair series with different timestamps, aggregate them by time."
    : "An XY plot needs two series with numbers. The first is the x-axis.";
  return (
    <Empty icon="explorer" title="Nothing to plot">
      <p>{reason}</p>
    </Empty>
  );
}

function CurvePlot(props: ResultPlotProps & { readonly label: string }): JSX.Element {
  const { label, rows, style = "auto", onStyle } = props;
  const [isSeparate, onSeparate] = useState<boolean | undefined>(undefined);
  const result = useCurves(props);
  if (result === undefined) return <Loading />;
  const { curves, range, xAxis } = result;
  const remarks = remarksOf(result);
  const nothing =
    style === "xy" && rows.length > 0 ? (
      <XyAdvice unpaired={result.unpaired} />
    ) : (
      <NothingToPlot rows={rows} reason="The result has no numbers, booleans or texts." />
    );
  return (
    <div class={`chart result-plot ${props.isCompact ? "compact" : ""}`}>
      {curves.length === 0 ? (
        nothing
      ) : (
        <Plot label={label} curves={curves} range={range} xAxis={xAxis} isSeparate={isSeparate} />
      )}
      {curves.length > 0 && remarks !== "" && <p class="muted">{remarks}</p>}
      {onStyle && (
        <div class="row">
          <PlotOptions
            curves={curves}
            style={style}
            onStyle={onStyle}
            isSeparate={isSeparate}
            onSeparate={onSeparate}
          />
        </div>
      )}
    </div>
  );
}

function BarPlot(props: ResultPlotProps & { readonly label: string }): JSX.Element {
  const { label, columns, rows, units = [], sql = "", fits = false } = props;
  const bars = resultBars(columns, rows, units, { ...props, keepsOrder: choosesOrder(sql) });
  if (bars.rows.length === 0)
    return <NothingToPlot rows={rows} reason="The result has no numbers. Show it as a table." />;
  return <Bars label={label} result={bars} fits={fits} />;
}

/** Draws the result of a query, or says why it cannot. It fills a flex column. */
export function ResultPlot(props: ResultPlotProps): JSX.Element {
  const { columns, rows, sql, style, label = "Plot of the result" } = props;
  const found = useUnits(columns, rows, props.units === undefined ? sql : undefined);
  const units = props.units ?? found.units;
  if (hasTimeAxis(columns) || style === "xy") return <CurvePlot {...props} label={label} units={units} />;
  return <BarPlot {...props} label={label} units={units} rowUnits={props.rowUnits ?? found.rowUnits} />;
}

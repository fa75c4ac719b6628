import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { useConsole } from "../ui/context.ts";
import { type Curve, seriesColor, valuesOf } from "./curve.ts";
import { Plot } from "./plot.tsx";
import { ticksOf } from "./time.ts";

interface ChartProps {
  /** The accessible name. */
  readonly label: string;
  /** Milliseconds since 1970, ascending. */
  readonly times: readonly number[];
  /** Each has one value per time. Null interrupts the line. */
  readonly lines: readonly { readonly label: string; readonly values: readonly (number | null)[] }[];
  readonly height: number;
  readonly format?: (value: number) => string;
  /** Fills the area below the lines, starts at zero, and has a legend only for several lines. */
  readonly isCompact?: boolean;
}

/** A chart of lines that share their times. */
export function Chart({ times, lines, ...rest }: ChartProps): JSX.Element {
  const clock = useConsole();
  const { format = String, isCompact } = rest;
  const from = ticksOf(times[0] ?? Date.now(), clock);
  const to = ticksOf(times.at(-1) ?? Date.now(), clock) + 1n;
  const curves = useMemo(() => {
    const xs = times.map((ms) => Number(ticksOf(ms, clock) - from));
    return lines.map(({ label, values }, index): Curve => {
      const read: Curve["read"] = (at) => {
        const value = values[at] ?? null;
        return [
          ticksOf(Math.round((times[at] ?? 0) / 1000) * 1000, clock),
          value === null ? "no value" : format(value),
        ];
      };
      return {
        label,
        color: seriesColor(index),
        kind: "real",
        isHeld: false,
        xs,
        end: xs.at(-1) ?? 0,
        ...valuesOf(values, "real"),
        breaks: new Set(),
        read,
      };
    });
  }, [times, lines]);
  return (
    <div class="chart">
      <Plot
        {...rest}
        curves={curves}
        range={{ from, to }}
        isSeparate={false}
        listsLines={!isCompact || lines.length > 1}
      />
    </div>
  );
}

/* A bar chart. It is a table, so that screen readers get its labels and values. */

import { Fragment, type JSX } from "preact";
import { useRef } from "preact/hooks";
import { useFittingCount } from "../ui/fit.ts";
import { counted, roundedNumbers } from "../ui/format.ts";
import { seriesColor } from "./curve.ts";
import { hiddenViolationsText } from "./limits.ts";
import { withUnit } from "./names.ts";
import { type Bar, type ResultBars, violationsIn } from "./result-bars.ts";
import { numberText } from "./scales.ts";

interface BarsProps {
  readonly label: string;
  readonly result: ResultBars;
  /** Shows only the bars that fit, instead of scrolling. */
  readonly fits: boolean;
}

function valueText({ value, unit }: Bar): string {
  if (value === null) return "no value";
  const number = Number(value);
  if (!Number.isFinite(number)) return String(value);
  const rounded = Math.abs(number) < 1000 ? Number(number.toPrecision(4)) : Math.round(number);
  const text = /^-?\d+$/.test(String(value)) ? BigInt(value).toLocaleString("en-US") : numberText(rounded);
  return withUnit(text, unit);
}

/** Bars start at zero, and negative ones go to the left. Each unit has its own scale. */
function extentOf(bar: Bar, column: readonly Bar[]): { marginLeft: string; width: string } {
  const peers = column.filter(({ unit }) => unit === bar.unit);
  // Halves, because the difference of two doubles can overflow.
  const half = ({ value }: Bar): number => (Number.isFinite(Number(value)) ? Number(value) / 2 : 0);
  const low = Math.min(0, ...peers.map(half));
  const length = Math.max(0, ...peers.map(half)) - low || 1;
  return {
    marginLeft: `${100 * ((Math.min(0, half(bar)) - low) / length)}%`,
    width: `${100 * (Math.abs(half(bar)) / length)}%`,
  };
}

export function Bars({ label, result, fits }: BarsProps): JSX.Element {
  const { titles, violations } = result;
  const box = useRef<HTMLElement>(null);
  const rows = result.rows.slice(0, useFittingCount(box, "Height", result.rows.length, fits ? result : undefined));
  const omitted = result.omitted + (result.rows.length - rows.length) * titles.length;
  const columns = titles.map((_, at) => rows.flatMap(({ bars }) => bars[at] ?? []));
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a long chart
    <figure class="bars" ref={box} tabIndex={0}>
      <table aria-label={label} style={{ "--rows": rows.length, "--columns": titles.length }}>
        <thead>
          <tr>
            <td />
            {titles.map((title, at) => (
              <th key={at} scope="col" colSpan={2}>
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(({ label: name, bars }, row) => (
            <tr key={row}>
              <th scope="row">
                <span class="name">{name}</span>
              </th>
              {bars.map((bar, at) => (
                <Fragment key={at}>
                  <td class="bar">
                    <div
                      style={{
                        ...extentOf(bar, columns[at] ?? []),
                        background: bar.limit ? "var(--alarm)" : seriesColor(at),
                      }}
                    />
                  </td>
                  <td title={`${roundedNumbers(String(bar.value))} ${bar.limit ?? ""}`.trim()}>
                    {bar.limit ? (
                      <strong class="beyond">
                        {bar.limit.charAt(0)} {valueText(bar)}
                      </strong>
                    ) : (
                      valueText(bar)
                    )}
                  </td>
                </Fragment>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {omitted > 0 && (
        <figcaption class="muted">
          <strong class="hidden-violations">{hiddenViolationsText(violations - violationsIn(rows))}</strong>Not drawn:{" "}
          {counted(omitted, "more value")}.
        </figcaption>
      )}
    </figure>
  );
}

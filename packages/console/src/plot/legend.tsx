/* The text and the buttons around a plot. */

import type { JSX } from "preact";
import { counted, countText } from "../ui/format.ts";
import { Choice } from "../ui/parts.tsx";
import { stateText } from "./bands.ts";
import { axisWidth, type Picture, TOP_PADDING } from "./canvas.ts";
import { type Curve, isBand, type Lines } from "./curve.ts";
import { scaleLanes } from "./lanes.ts";
import { shortLabels, withUnit } from "./names.ts";
import { Swatch } from "./readout.tsx";

/** Beyond this number, the colors repeat so often that a list of them does not help. */
const MAX_LISTED_STATES = 12;
const MAX_TITLE_NAMES = 3;
const LINES = [
  ["auto", "Auto"],
  ["lines", "Lines"],
  ["steps", "Steps"],
] as const;

function namesOf(curves: readonly Curve[]): readonly string[] {
  const labels = shortLabels(curves.map(({ label }) => label));
  return curves.map(({ unit }, at) => withUnit(labels[at] ?? "", unit && `(${unit})`));
}

/** Lists the lines. A band has its name in the plot. */
export function Legend({ curves }: { readonly curves: readonly Curve[] }): JSX.Element | null {
  const lines = curves.filter(({ kind }) => !isBand(kind));
  const names = namesOf(lines);
  if (lines.length === 0) return null;
  return (
    <ul class="legend" aria-label="Legend">
      {lines.map(({ label, color }, at) => (
        <li key={at} title={label}>
          <Swatch color={color} />
          {names[at]}
        </li>
      ))}
    </ul>
  );
}

export function StateLegend({ colors }: { readonly colors: Picture["stateColors"] }): JSX.Element | null {
  if (colors.size === 0) return null;
  const listed = [...colors.entries().take(MAX_LISTED_STATES)];
  return (
    <ul class="legend states" aria-label="Values of the bands">
      {listed.map(([state, color]) => (
        <li key={state}>
          <Swatch color={color} />
          {stateText(state)}
        </li>
      ))}
      {colors.size > listed.length && <li class="muted">and {counted(colors.size - listed.length, "more value")}</li>}
    </ul>
  );
}

export function LaneTitles({ picture }: { readonly picture: Picture }): JSX.Element | null {
  const { curves, layout } = picture;
  if (layout.titles.length === 0) return null;
  const names = namesOf(curves);
  return (
    <ul
      class="lane-titles"
      aria-label="Scales and bands"
      style={{ left: `${axisWidth(picture)}px`, fontSize: `${picture.fontSize}px` }}
    >
      {layout.titles.map(({ lane, top }, at) => (
        <li key={at} style={{ top: `${TOP_PADDING + top}px` }}>
          {lane.slice(0, MAX_TITLE_NAMES).map((curve, index) => (
            <span key={index}>
              {!isBand(curve.kind) && <Swatch color={curve.color} />}
              {names[curves.indexOf(curve)]}
            </span>
          ))}
          {lane.length > MAX_TITLE_NAMES && <span>and {countText(lane.length - MAX_TITLE_NAMES)} more</span>}
        </li>
      ))}
    </ul>
  );
}

interface PlotOptionsProps {
  readonly curves: readonly Curve[];
  readonly lines: Lines;
  readonly onLines: (lines: Lines) => void;
  readonly isSeparate: boolean | undefined;
  readonly onSeparate: (isSeparate: boolean) => void;
}

export function PlotOptions({ curves, lines, onLines, isSeparate, onSeparate }: PlotOptionsProps): JSX.Element {
  const lanes = scaleLanes(curves, isSeparate);
  const isOn = lanes.length > 1;
  return (
    <>
      <Choice label="Connect points with" options={LINES} value={lines} onChange={onLines} />
      {lanes.flat().length > 1 && (
        <button type="button" class="button" aria-pressed={isOn} onClick={() => onSeparate(!isOn)}>
          Separate scales
        </button>
      )}
    </>
  );
}

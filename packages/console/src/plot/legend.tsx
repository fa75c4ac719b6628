/* The text and the buttons around a plot. */

import type { JSX } from "preact";
import { counted } from "../ui/format.ts";
import { Choice } from "../ui/parts.tsx";
import { stateText } from "./bands.ts";
import { axisWidth, type Picture, TOP_PADDING } from "./canvas.ts";
import { type Curve, isBand, type Style, type XAxis } from "./curve.ts";
import { type Lane, scaleLanes } from "./lanes.ts";
import { shortLabels, withUnit } from "./names.ts";
import { Swatch } from "./readout.tsx";
import { hasBars } from "./scales.ts";
import { ESTIMATED } from "./windows.ts";

/** Beyond this number, the colors repeat so often that a list of them does not help. */
const MAX_LISTED_STATES = 12;
const STYLES = [
  ["auto", "Auto"],
  ["lines", "Lines"],
  ["steps", "Steps"],
  ["bars", "Bars"],
  ["xy", "XY"],
] as const;

function namesOf(curves: readonly Pick<Curve, "label" | "unit">[]): readonly string[] {
  const labels = shortLabels(curves.map(({ label }) => label));
  return curves.map(({ unit }, at) => withUnit(labels[at] ?? "", unit && `(${unit})`));
}

/** If each curve has a lane, its name is the lane's title. Otherwise the legend names the lines, but never both do. */
function isNamedInLanes({ scales, layout }: Picture): boolean {
  return layout.titles.length > 0 && scales.every(({ length }) => length === 1);
}

interface LegendProps {
  readonly picture: Picture;
  readonly listsLines: boolean;
}

/** Explains the colors of the lines, the colors of the bands, and the marks of partial windows and estimates. */
export function Legend({ picture, listsLines }: LegendProps): JSX.Element | null {
  const { curves, stateColors } = picture;
  const lines = listsLines && !isNamedInLanes(picture) ? curves.filter(({ kind }) => !isBand(kind)) : [];
  const names = namesOf(lines);
  const states = [...stateColors.entries().take(MAX_LISTED_STATES)];
  const marks = new Set(curves.flatMap(({ partial }) => [...new Set(partial?.values())]));
  const reasons = [...marks].filter((reason) => reason !== ESTIMATED);
  if (lines.length + states.length + marks.size === 0) return null;
  return (
    <ul class="legend" aria-label="Legend">
      {lines.map(({ label, color }, at) => (
        <li key={at} title={label}>
          <Swatch color={color} />
          {names[at]}
        </li>
      ))}
      {states.map(([state, color]) => (
        <li key={`state ${state}`} class="state">
          <Swatch color={color} />
          {stateText(state)}
        </li>
      ))}
      {stateColors.size > states.length && (
        <li class="muted">and {counted(stateColors.size - states.length, "more value")}</li>
      )}
      {reasons.length > 0 && (
        <li>
          <span class={hasBars(curves) ? "swatch hatched" : "swatch hollow"} />
          {reasons.length > 1 ? "Partial windows" : "Partial window"}: {reasons.join("; ")}
        </li>
      )}
      {marks.has(ESTIMATED) && (
        <li>
          <span class={hasBars(curves) ? "swatch faint" : "swatch hollow"} />
          Estimated between readings
        </li>
      )}
    </ul>
  );
}

export function LaneTitles({ picture }: { readonly picture: Picture }): JSX.Element | null {
  const { curves, scales, layout } = picture;
  const names = namesOf(curves);
  const titleOf = (lane: Lane): string | undefined => {
    if (isNamedInLanes(picture) || !scales.includes(lane))
      return lane.map((curve) => names[curves.indexOf(curve)]).join();
    return [...new Set(lane.flatMap(({ unit }) => unit ?? []))].join(", ");
  };
  const titles = layout.titles.map(({ lane, top }) => ({ top, text: titleOf(lane) })).filter(({ text }) => text !== "");
  if (titles.length === 0) return null;
  return (
    <ul
      class="lane-titles"
      aria-label="Scales and bands"
      style={{ left: `${axisWidth(picture)}px`, fontSize: `${picture.fontSize}px` }}
    >
      {titles.map(({ text, top }, at) => (
        <li key={at} style={{ top: `${TOP_PADDING + top}px` }}>
          {text}
        </li>
      ))}
    </ul>
  );
}

export function XAxisTitle({ xAxis }: { readonly xAxis: XAxis }): JSX.Element {
  return (
    <p class="x-title" title={xAxis.label}>
      {namesOf([xAxis])}
    </p>
  );
}

interface PlotOptionsProps {
  readonly curves: readonly Curve[];
  readonly style: Style;
  readonly onStyle: (style: Style) => void;
  readonly isSeparate: boolean | undefined;
  readonly onSeparate: (isSeparate: boolean) => void;
}

export function PlotOptions({ curves, style, onStyle, isSeparate, onSeparate }: PlotOptionsProps): JSX.Element {
  const lanes = scaleLanes(curves, isSeparate);
  const isOn = lanes.length > 1;
  return (
    <>
      <Choice label="Draw as" options={STYLES} value={style} onChange={onStyle} />
      {lanes.flat().length > 1 && (
        <button type="button" class="button" aria-pressed={isOn} onClick={() => onSeparate(!isOn)}>
          Separate scales
        </button>
      )}
    </>
  );
}

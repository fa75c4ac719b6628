/* The exact values at the cursor. */

import type { JSX } from "preact";
import { roundedNumbers } from "../ui/format.ts";
import { stateText } from "./bands.ts";
import { type Cursor, laneOf, type Picture } from "./canvas.ts";
import { heldAt, isBand, nearest } from "./curve.ts";
import { withUnit } from "./names.ts";
import { type Clock, timeText } from "./time.ts";
import { barEdges } from "./time-bars.ts";

const MOST_LINES = 8;
/** Points that are farther from the nearest one, as a fraction of the width, are left out. */
const REACH = 0.02;

export function Swatch({ color }: { readonly color: string }): JSX.Element {
  return <span class="swatch" style={{ background: color }} />;
}

/** `at` is in fractions of the area. */
export function Marker(props: {
  readonly area: HTMLElement;
  readonly at: Cursor;
  readonly color: string;
}): JSX.Element {
  const { area, at, color } = props;
  const left = area.offsetLeft + at.x * area.clientWidth;
  const top = area.offsetTop + (1 - at.y) * area.clientHeight;
  return <span class="marker" style={{ left: `${left}px`, top: `${top}px`, background: color }} />;
}

/** The box takes the corner that is farthest from the cursor, so that it does not cover what the user points at. */
export function cornerOf(
  { offsetLeft, offsetTop, clientHeight }: HTMLElement,
  { x, y }: Cursor,
): Record<string, string> {
  return {
    ...(x < 0.5 ? { right: "8px" } : { left: `${offsetLeft + 8}px` }),
    ...(y < 0.5 ? { top: "4px" } : { bottom: `calc(100% - ${offsetTop + clientHeight - 4}px)` }),
  };
}

interface ReadoutProps {
  readonly picture: Picture;
  readonly cursor: Cursor;
  readonly clock: Clock;
  /** The area of the curves. */
  readonly area: HTMLElement;
}

/** Where the values are read: at the nearest point, or at the cursor if it is in the middle of a step or band. */
function anchorOf({ curves, range }: Picture, cursor: Cursor): number | undefined {
  const length = Number(range.to - range.from);
  const x = cursor.x * length;
  const [closest] = curves
    .flatMap((curve) => curve.xs[nearest(curve, x)] ?? [])
    .sort((a, b) => Math.abs(a - x) - Math.abs(b - x));
  const isFar = Math.abs((closest ?? x) - x) > (REACH / 4) * length;
  return isFar && curves.some((curve) => heldAt(curve, x) >= 0) ? x : closest;
}

export function Readout({ picture, cursor, clock, area }: ReadoutProps): JSX.Element | null {
  const { curves, range, layout, stateColors } = picture;
  const length = Number(range.to - range.from);
  const anchor = anchorOf(picture, cursor);
  if (anchor === undefined) return null;
  const near = curves.flatMap((curve, index) => {
    const held = heldAt(curve, anchor);
    const at = held < 0 ? nearest(curve, anchor) : held;
    const distance = Math.abs((curve.xs[at] ?? Infinity) - anchor);
    if (held < 0 && distance > REACH * length) return [];
    const [time, text, remark] = curve.read(at);
    const [left, right] = curve.barWidths ? barEdges(curve, at, laneOf(curve, picture)) : [curve.xs[at] ?? 0];
    const x = (held < 0 ? (left + (right ?? left)) / 2 : anchor) / length;
    const own = curve.ys[at] ?? 0;
    const y = layout.places[index]?.(isBand(curve.kind) ? 0.5 : own) ?? 0;
    const color = isBand(curve.kind) ? (stateColors.get(curve.states[own] ?? "") ?? "") : curve.color;
    const value = withUnit(
      isBand(curve.kind) ? stateText(text) : roundedNumbers(text),
      Number.isNaN(own) ? undefined : curve.unit,
    );
    return { label: curve.label, color, index, time, value, remark, x, y, distance, isHeld: held >= 0 };
  });
  const [title] = near.toSorted((a, b) => a.distance - b.distance || Number(b.time - a.time));
  if (title === undefined) return null;
  const shown = near
    .toSorted((a, b) => Math.abs(a.y - cursor.y) - Math.abs(b.y - cursor.y))
    .slice(0, MOST_LINES)
    .sort((a, b) => a.index - b.index);
  return (
    <>
      {shown
        .filter(({ y }) => !Number.isNaN(y))
        .map(({ color, index, x, y }) => (
          <Marker key={index} area={area} at={{ x, y }} color={color} />
        ))}
      <div class="readout" role="status" style={cornerOf(area, { x: anchor / length, y: cursor.y })}>
        <strong>
          {title.isHeld && title.distance > 0 && "As of "}
          {timeText(title.time, clock)}
        </strong>
        {shown.map(({ label, color, index, time, value, remark, isHeld }) => (
          <p key={index}>
            <Swatch color={color} />
            <span class="name">{label}</span> <strong>{value}</strong>
            {remark !== undefined && <small> ({remark})</small>}
            {time !== title.time && <small>{` ${isHeld ? "as of" : "at"} ${timeText(time, clock)}`}</small>}
          </p>
        ))}
        {near.length > shown.length && <small>and {near.length - shown.length} more</small>}
      </div>
    </>
  );
}

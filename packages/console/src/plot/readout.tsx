/* The exact values at the cursor. */

import type { JSX } from "preact";
import type { Cursor, Picture } from "./canvas.ts";
import { nearest } from "./curve.ts";
import { type Clock, timeText } from "./time.ts";

const MOST_LINES = 8;
/** Points that are farther from the nearest one, as a fraction of the width, are left out. */
const REACH = 0.02;

export function Swatch({ color }: { readonly color: string }): JSX.Element {
  return <span class="swatch" style={{ background: color }} />;
}

interface ReadoutProps {
  readonly picture: Picture;
  readonly cursor: Cursor;
  readonly clock: Clock;
  /** The area of the curves. */
  readonly area: HTMLElement;
}

export function Readout({ picture: { curves, range, scales }, cursor, clock, area }: ReadoutProps): JSX.Element | null {
  const length = Number(range.to - range.from);
  const points = curves
    .flatMap((curve, index) => {
      const at = nearest(curve, cursor.x * length);
      if (at < 0) return [];
      const [time, value, remark] = curve.read(at);
      const [x, y] = [(curve.xs[at] ?? 0) / length, scales.places[index]?.(curve.ys[at] ?? 0) ?? 0];
      return { curve, index, time, value, remark, x, y };
    })
    .sort((a, b) => Math.abs(a.x - cursor.x) - Math.abs(b.x - cursor.x));
  const [anchor] = points;
  if (anchor === undefined) return null;
  const near = points.filter(({ x }) => Math.abs(x - anchor.x) <= REACH);
  const shown = near
    .toSorted((a, b) => Math.abs(a.y - cursor.y) - Math.abs(b.y - cursor.y))
    .slice(0, MOST_LINES)
    .sort((a, b) => a.index - b.index);
  const { offsetLeft: left, offsetTop: top, clientWidth: width, clientHeight: height } = area;
  // The box takes the corner that is farthest from the cursor, so that it does not cover what the user points at.
  const corner = {
    ...(anchor.x < 0.5 ? { right: "8px" } : { left: `${left + 8}px` }),
    ...(cursor.y < 0.5 ? { top: "4px" } : { bottom: `calc(100% - ${top + height - 4}px)` }),
  };
  return (
    <>
      {shown
        .filter(({ y }) => !Number.isNaN(y))
        .map(({ curve, index, x, y }) => (
          <span
            key={index}
            class="marker"
            style={{ left: `${left + x * width}px`, top: `${top + (1 - y) * height}px`, background: curve.color }}
          />
        ))}
      <div class="readout" role="status" style={corner}>
        <strong>{timeText(anchor.time, clock)}</strong>
        {shown.map(({ curve, index, time, value, remark }) => (
          <p key={index}>
            <Swatch color={curve.color} />
            <span class="name">{curve.label}</span> <strong>{value}</strong>
            {remark !== undefined && <small> ({remark})</small>}
            {time !== anchor.time && <small> at {timeText(time, clock)}</small>}
          </p>
        ))}
        {near.length > shown.length && <small>and {near.length - shown.length} more</small>}
      </div>
    </>
  );
}

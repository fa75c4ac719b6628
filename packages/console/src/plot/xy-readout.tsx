/* The exact values of the point of an XY plot that is nearest to the cursor. */

import type { JSX } from "preact";
import { roundedNumbers } from "../ui/format.ts";
import type { Cursor, Picture } from "./canvas.ts";
import type { XAxis } from "./curve.ts";
import { withUnit } from "./names.ts";
import { cornerOf, Marker, Swatch } from "./readout.tsx";

interface XyReadoutProps {
  readonly picture: Picture;
  readonly xAxis: XAxis;
  readonly cursor: Cursor;
  /** The area of the curves. */
  readonly area: HTMLElement;
}

export function XyReadout({ picture, xAxis, cursor, area }: XyReadoutProps): JSX.Element | null {
  const { curves, range, layout } = picture;
  const length = Number(range.to - range.from);
  const { clientWidth: width, clientHeight: height } = area;
  let nearest = { index: -1, at: 0, x: 0, y: 0, distance: Infinity };
  curves.forEach(({ xs, ys }, index) => {
    const place = layout.places[index] ?? Number;
    for (let at = 0; at < xs.length; at++) {
      const x = (xs[at] ?? 0) / length;
      const y = place(ys[at] ?? 0);
      const distance = Math.hypot((x - cursor.x) * width, (y - cursor.y) * height);
      if (distance < nearest.distance) nearest = { index, at, x, y, distance };
    }
  });
  const curve = curves[nearest.index];
  if (curve?.readX === undefined) return null;
  const { title, value: xValue } = curve.readX(nearest.at);
  const [, value, remark] = curve.read(nearest.at);
  return (
    <>
      <Marker area={area} at={nearest} color={curve.color} />
      <div class="readout" role="status" style={cornerOf(area, nearest)}>
        <strong>{title}</strong>
        <p>
          <span class="name">{xAxis.label}</span> <strong>{withUnit(roundedNumbers(xValue), xAxis.unit)}</strong>
        </p>
        <p>
          <Swatch color={curve.color} />
          <span class="name">{curve.label}</span> <strong>{withUnit(roundedNumbers(value), curve.unit)}</strong>
          {remark !== undefined && <small> ({remark})</small>}
        </p>
      </div>
    </>
  );
}

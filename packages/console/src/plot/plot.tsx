import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type uPlot from "uplot";
import { useConsole } from "../ui/context.ts";
import { type Cursor, createCanvas, type Picture } from "./canvas.ts";
import { type Curve, nearest } from "./curve.ts";
import { Readout, Swatch } from "./readout.tsx";
import { scalesOf } from "./scales.ts";
import { type Range, timeMarks } from "./time.ts";

interface PlotProps {
  readonly label: string;
  readonly curves: readonly Curve[];
  readonly range: Range;
  /** In pixels. By default, the plot fills a flex column. */
  readonly height?: number | undefined;
  readonly format?: ((value: number) => string) | undefined;
  readonly isCompact?: boolean | undefined;
  readonly isSeparate?: boolean;
  readonly onZoom?: (range: Range) => void;
}

/** Moves along the points of the first curve that has any. */
function cursorAfter(key: string, cursor: Cursor | undefined, { curves, range }: Picture): Cursor | undefined {
  const curve = curves.find(({ xs }) => xs.length > 0);
  if (curve === undefined) return undefined;
  const { xs } = curve;
  const length = Number(range.to - range.from);
  const now = cursor === undefined ? undefined : xs[nearest(curve, cursor.x * length)];
  const targets: Readonly<Record<string, number | undefined>> = {
    Home: xs[0],
    End: xs.at(-1),
    ArrowLeft: xs.findLast((x) => x < (now ?? Infinity)),
    ArrowRight: xs.find((x) => x > (now ?? -Infinity)),
  };
  const x = targets[key];
  return x === undefined ? undefined : { x: x / length, y: 0 };
}

/** Curves over time. It follows the size of its container, the theme and the time zone. */
export function Plot(props: PlotProps): JSX.Element {
  const { label, curves, range, height, format, isCompact = false, isSeparate = false, onZoom } = props;
  const { zone, precision, theme } = useConsole();
  const parent = useRef<HTMLDivElement>(null);
  const canvas = useRef<uPlot | undefined>(undefined);
  const [size, setSize] = useState({ width: 0, height: 0 });
  const [cursor, onCursor] = useState<Cursor | undefined>(undefined);
  const clock = { zone, precision };
  const axes = useMemo(
    () => ({
      scales: scalesOf(curves, { height: size.height - 40, isSeparate, isFromZero: isCompact, format }),
      timeMarks: timeMarks(range, size.width - 70, clock, isCompact),
    }),
    [curves, range.from, range.to, size, isSeparate, zone],
  );
  const timeAt = (x: number): bigint => range.from + BigInt(Math.round(x * Number(range.to - range.from)));
  const onSelect = onZoom && ((from: number, to: number) => onZoom({ from: timeAt(from), to: timeAt(to) + 1n }));
  const picture: Picture = { ...axes, curves, range, isCompact, onCursor, onSelect };
  const latest = useRef(picture);
  latest.current = picture;
  useLayoutEffect(() => {
    const element = parent.current;
    if (element === null) return undefined;
    const observer = new ResizeObserver(() => setSize({ width: element.clientWidth, height: element.clientHeight }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      canvas.current?.destroy();
    };
  }, []);
  useLayoutEffect(() => {
    if (size.width === 0 || parent.current === null) return;
    canvas.current ??= createCanvas(parent.current, () => latest.current);
    canvas.current.setSize(size);
  }, [axes, theme]);
  const onKeyDown = (event: KeyboardEvent): void => {
    const next = cursorAfter(event.key, cursor, picture);
    if (next !== undefined) event.preventDefault();
    if (next !== undefined || event.key === "Escape") onCursor(next);
  };
  const keyboard = !isCompact && { tabIndex: 0, onKeyDown, onBlur: () => onCursor(undefined) };
  return (
    <div class="plot" style={height === undefined ? {} : { flex: "none", height: `${height}px`, minHeight: 0 }}>
      <div ref={parent} class="canvas" role="img" aria-label={label} {...keyboard} />
      {cursor && canvas.current && (
        <Readout picture={picture} cursor={cursor} clock={clock} area={canvas.current.over} />
      )}
    </div>
  );
}

export function Legend({ curves }: { readonly curves: readonly Curve[] }): JSX.Element {
  return (
    <ul class="legend" aria-label="Legend">
      {curves.map(({ label, color }, at) => (
        <li key={at}>
          <Swatch color={color} />
          {label}
        </li>
      ))}
    </ul>
  );
}

export function SeparateScales(props: { readonly isOn: boolean; readonly set: (isOn: boolean) => void }): JSX.Element {
  return (
    <button type="button" class="button" aria-pressed={props.isOn} onClick={() => props.set(!props.isOn)}>
      Separate scales
    </button>
  );
}

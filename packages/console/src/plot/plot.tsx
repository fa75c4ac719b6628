import type { JSX, RefObject } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type uPlot from "uplot";
import { useConsole } from "../ui/context.ts";
import { stateColors } from "./bands.ts";
import { type Cursor, createCanvas, DEFAULT_FONT_SIZE, type Picture, TOP_PADDING, timeAxisHeight } from "./canvas.ts";
import { type Curve, nearest, type XAxis } from "./curve.ts";
import { fittingFontSize, layoutOf, neededHeight, scaleLanes } from "./lanes.ts";
import { LaneTitles, Legend, XAxisTitle } from "./legend.tsx";
import { Readout } from "./readout.tsx";
import { scaleOf } from "./scales.ts";
import { type Range, timeMarks } from "./time.ts";
import { rangeWithBars } from "./time-bars.ts";
import { XyReadout } from "./xy-readout.tsx";

interface PlotProps {
  readonly label: string;
  readonly curves: readonly Curve[];
  readonly range: Range;
  /** Makes it an XY plot. */
  readonly xAxis?: XAxis | undefined;
  /** False if the page has its own list of the lines. */
  readonly listsLines?: boolean;
  /** In pixels. By default, the plot fills a flex column. */
  readonly height?: number | undefined;
  readonly format?: ((value: number) => string) | undefined;
  readonly isCompact?: boolean | undefined;
  /** By default, the units and values of the curves decide. */
  readonly isSeparate?: boolean | undefined;
  readonly onZoom?: (range: Range) => void;
}

/** Moves along the points of the first curve that has any. */
function cursorAfter(key: string, cursor: Cursor | undefined, { curves, range, layout }: Picture): Cursor | undefined {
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
  if (x === undefined) return undefined;
  // An XY plot reads the point that is nearest in both directions.
  const y = curve.readX ? layout.places[curves.indexOf(curve)]?.(curve.ys[xs.indexOf(x)] ?? 0) : 0;
  return { x: x / length, y: y ?? 0 };
}

interface Size {
  readonly width: number;
  readonly height: number;
  readonly fontSize: number;
}

function useSize(parent: RefObject<HTMLElement | null>): Size {
  const [size, setSize] = useState({ width: 0, height: 0, fontSize: DEFAULT_FONT_SIZE });
  useLayoutEffect(() => {
    const element = parent.current;
    if (element === null) return undefined;
    const observer = new ResizeObserver(() => {
      // uPlot reads only whole font sizes.
      const fontSize = Math.round(Number.parseFloat(getComputedStyle(element).fontSize)) || DEFAULT_FONT_SIZE;
      setSize({ width: element.clientWidth, height: element.clientHeight, fontSize });
    });
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  return size;
}

/** Curves over time or over `xAxis`, with their legend. It follows the size of its container, the theme and the time zone. */
export function Plot(props: PlotProps): JSX.Element {
  const { label, curves, xAxis, height, format, isCompact = false, listsLines = true, isSeparate, onZoom } = props;
  const range = rangeWithBars(props.range, curves);
  const { zone, precision, theme } = useConsole();
  const parent = useRef<HTMLDivElement>(null);
  const canvas = useRef<uPlot | undefined>(undefined);
  const size = useSize(parent);
  const [cursor, onCursor] = useState<Cursor | undefined>(undefined);
  const clock = { zone, precision };
  const lanes = useMemo(() => scaleLanes(curves, isSeparate), [curves, isSeparate]);
  const fontSize = fittingFontSize(curves, lanes, size);
  const colors = useMemo(() => stateColors(curves), [curves]);
  const axes = useMemo(() => {
    const inner = Math.max(1, size.height - TOP_PADDING - timeAxisHeight(fontSize, isCompact));
    const width = (size.width * DEFAULT_FONT_SIZE) / fontSize - 70;
    // Labels need twice the room side by side that they need above each other.
    const xOptions = { height: width / 2, fontSize: DEFAULT_FONT_SIZE, isFromZero: false, format: undefined };
    return {
      scales: lanes,
      layout: layoutOf(curves, lanes, { height: inner, fontSize, isFromZero: isCompact, format }),
      xMarks: xAxis ? scaleOf([xAxis], xOptions).marks : timeMarks(range, width, clock, isCompact),
    };
  }, [lanes, range.from, range.to, size, zone]);
  const timeAt = (x: number): bigint => range.from + BigInt(Math.round(x * Number(range.to - range.from)));
  const onSelect = onZoom && ((from: number, to: number) => onZoom({ from: timeAt(from), to: timeAt(to) + 1n }));
  const picture: Picture = { ...axes, curves, range, stateColors: colors, fontSize, isCompact, onCursor, onSelect };
  const latest = useRef(picture);
  latest.current = picture;
  const destroy = (): void => {
    canvas.current?.destroy();
    canvas.current = undefined;
  };
  useLayoutEffect(() => destroy, [fontSize]);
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
  const style =
    height === undefined
      ? { "--lanes-height": `${neededHeight(curves, lanes)}em` }
      : { flex: "none", height: `${height}px`, minHeight: 0 };
  const area = canvas.current?.over;
  return (
    <>
      <div class="plot" style={style}>
        <div ref={parent} class="canvas" role="img" aria-label={label} {...keyboard} />
        {size.width > 0 && <LaneTitles picture={picture} />}
        {xAxis && <XAxisTitle xAxis={xAxis} />}
        {cursor && area && xAxis && <XyReadout picture={picture} xAxis={xAxis} cursor={cursor} area={area} />}
        {cursor && area && !xAxis && <Readout picture={picture} cursor={cursor} clock={clock} area={area} />}
      </div>
      <Legend picture={picture} listsLines={listsLines} />
    </>
  );
}

import type { JSX, RefObject } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type uPlot from "uplot";
import { useConsole } from "../ui/context.ts";
import { stateColors } from "./bands.ts";
import { type Cursor, createCanvas, DEFAULT_FONT_SIZE, type Picture, TOP_PADDING, timeAxisHeight } from "./canvas.ts";
import { type Curve, nearest } from "./curve.ts";
import { fittingFontSize, layoutOf, neededHeight, scaleLanes } from "./lanes.ts";
import { LaneTitles, StateLegend } from "./legend.tsx";
import { Readout } from "./readout.tsx";
import { type Range, timeMarks } from "./time.ts";

interface PlotProps {
  readonly label: string;
  readonly curves: readonly Curve[];
  readonly range: Range;
  /** In pixels. By default, the plot fills a flex column. */
  readonly height?: number | undefined;
  readonly format?: ((value: number) => string) | undefined;
  readonly isCompact?: boolean | undefined;
  /** By default, the units and values of the curves decide. */
  readonly isSeparate?: boolean | undefined;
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

/** Curves over time. It follows the size of its container, the theme and the time zone. */
export function Plot(props: PlotProps): JSX.Element {
  const { label, curves, range, height, format, isCompact = false, isSeparate, onZoom } = props;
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
    return {
      layout: layoutOf(curves, lanes, { height: inner, fontSize, isFromZero: isCompact, format }),
      timeMarks: timeMarks(range, (size.width * DEFAULT_FONT_SIZE) / fontSize - 70, clock, isCompact),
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
  return (
    <>
      <div class="plot" style={style}>
        <div ref={parent} class="canvas" role="img" aria-label={label} {...keyboard} />
        {size.width > 0 && <LaneTitles picture={picture} />}
        {cursor && canvas.current && (
          <Readout picture={picture} cursor={cursor} clock={clock} area={canvas.current.over} />
        )}
      </div>
      <StateLegend colors={colors} />
    </>
  );
}

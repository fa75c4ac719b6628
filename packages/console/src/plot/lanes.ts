/* Divides the height of a plot into lanes: one for each scale, and below them one for each band. */

import { type Curve, isBand } from "./curve.ts";
import { shortLabels } from "./names.ts";
import { flattensAny, hasBars, type Scale, type ScaleOptions, scaleOf } from "./scales.ts";
import type { Mark } from "./time.ts";

export type Lane = readonly Curve[];

export interface Layout extends Scale {
  /** The lanes that have a title, and their distance from the top in pixels. */
  readonly titles: readonly { readonly lane: Lane; readonly top: number }[];
}

const MAX_AUTOMATIC_LANES = 8;
const MIN_FONT_SIZE = 9;
const MAX_AXIS_NAME_LENGTH = 20;
/** Heights in multiples of the font size. */
const HEIGHTS = { title: 2, scale: 6, band: 2, bandAlone: 5 };

/** Unless the user has chosen, each unit gets a scale, and so do curves that a common scale would flatten. */
export function scaleLanes(curves: readonly Curve[], isSeparate: boolean | undefined): Lane[] {
  const numeric = curves.filter(({ kind }) => !isBand(kind));
  const split = (lane: Lane): Lane[] => lane.map((curve) => [curve]);
  if (isSeparate === true || numeric.length < 2) return split(numeric);
  if (isSeparate === false) return [numeric];
  const byUnit = [...Map.groupBy(numeric, ({ unit }) => unit).values()];
  // Bars of one unit are there to be compared by their lengths.
  const bySize = byUnit.flatMap((lane) => (flattensAny(lane) && !hasBars(lane) ? split(lane) : [lane]));
  return [bySize, byUnit].find(({ length }) => length <= MAX_AUTOMATIC_LANES) ?? [numeric];
}

/** The height at which all lanes are readable, in multiples of the font size. */
export function neededHeight(curves: readonly Curve[], scales: readonly Lane[]): number {
  const bands = curves.filter(({ kind }) => isBand(kind)).length;
  return scales.length * (HEIGHTS.title + HEIGHTS.scale) + bands * (HEIGHTS.title + HEIGHTS.band);
}

/** Shrinks the font until the time axis, a line of text for each band, and three for each scale fit into the height. */
export function fittingFontSize(
  curves: readonly Curve[],
  scales: readonly Lane[],
  size: Pick<ScaleOptions, "height" | "fontSize">,
): number {
  const bands = curves.filter(({ kind }) => isBand(kind)).length;
  if (bands + scales.length < 2) return size.fontSize;
  const fitting = Math.floor(size.height / (4 + 1.1 * (bands + 3 * scales.length)));
  return Math.min(size.fontSize, Math.max(MIN_FONT_SIZE, fitting));
}

function axisName(name = ""): string {
  return name.length > MAX_AXIS_NAME_LENGTH ? `${name.slice(0, MAX_AXIS_NAME_LENGTH - 1)}…` : name;
}

export function layoutOf(curves: readonly Curve[], scales: readonly Lane[], options: ScaleOptions): Layout {
  const { height, fontSize } = options;
  const bands = curves.filter(({ kind }) => isBand(kind));
  if (bands.length === 0 && scales.length < 2) return { ...scaleOf(curves, options), titles: [] };
  // A panel of fixed height may be too low. Its lanes then shrink, and the names of its bands move to the axis.
  const em = Math.min(fontSize, height / neededHeight(curves, scales));
  const isTight = em < 0.7 * fontSize;
  const names = shortLabels(bands.map(({ label }) => label));
  const titleHeight = isTight ? 2 : Math.max(1.4 * fontSize, HEIGHTS.title * em);
  const space = height - (scales.length + bands.length) * titleHeight;
  const bandHeight =
    scales.length > 0
      ? Math.min(HEIGHTS.band * fontSize, space / (bands.length + 3 * scales.length))
      : Math.min(HEIGHTS.bandAlone * fontSize, space / bands.length);
  const scaleHeight = (space - bands.length * bandHeight) / scales.length;
  const marks: Mark[] = [];
  const places = new Map<Curve, (y: number) => number>();
  const titles: Layout["titles"][number][] = [];
  let bottom = scales.length > 0 ? 0 : (space - bands.length * bandHeight) / 2;
  for (const lane of [...scales, ...bands.map((band) => [band])]) {
    const scale = scales.includes(lane) ? scaleOf(lane, { ...options, height: scaleHeight }) : undefined;
    const own = scale === undefined ? bandHeight : scaleHeight;
    const isNamedOnAxis = isTight && scale === undefined;
    if (!isNamedOnAxis) titles.push({ lane, top: bottom + Math.max(0, titleHeight - 1.5 * fontSize) });
    bottom += titleHeight + own;
    const base = height - bottom;
    const inLane = (at: number): number => (base + at * own) / height;
    if (own >= 1.5 * fontSize) for (const [at, label] of scale?.marks ?? []) marks.push([inLane(at), label]);
    for (const [at, curve] of lane.entries()) {
      const place = scale?.places[at];
      if (isNamedOnAxis) marks.push([inLane(0.5), axisName(names[bands.indexOf(curve)])]);
      places.set(curve, place === undefined ? inLane : (y) => inLane(place(y)));
    }
  }
  return { marks, titles, places: curves.map((curve) => places.get(curve) ?? Number) };
}

/* Places panels in their order, in rows that are always full. */

import type { Panel } from "@ringtide/proto";
import type { RefObject } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";

/** As in the style sheet. */
const COLUMNS = 120;
/** In widths of a value panel. */
const ROW_WIDTH = 4;
const MAX_SCREEN_ROWS = 4;

interface Grid {
  /** The value of `grid-column` for each panel. */
  readonly spans: readonly string[];
  /** The value of `grid-template-rows` that divides a fixed height. */
  readonly rows: string;
  /** True if the panels of a screen are too small for its usual font. */
  readonly isDense: boolean;
}

function widthOf(panels: readonly Panel[]): number {
  return panels.reduce((sum, { kind, isWide }) => sum + (kind === "value" ? 1 : 2) * (isWide ? 2 : 1), 0);
}

function rowsOf(panels: readonly Panel[], rowWidth: number): Panel[][] {
  const rows: Panel[][] = [];
  for (const panel of panels) {
    const row = rows.at(-1);
    if (row !== undefined && widthOf([...row, panel]) <= rowWidth) row.push(panel);
    else rows.push([panel]);
  }
  return rows;
}

/** To fit one screen, rows take more panels instead of becoming too low to read. */
export function gridOf(panels: readonly Panel[], fitsScreen: boolean): Grid {
  let rowWidth = ROW_WIDTH;
  if (fitsScreen) while (rowsOf(panels, rowWidth).length > MAX_SCREEN_ROWS) rowWidth += 2;
  const rows = rowsOf(panels, rowWidth);
  const edge = (row: readonly Panel[], at: number): number =>
    Math.round((COLUMNS * widthOf(row.slice(0, at))) / widthOf(row));
  return {
    spans: rows.flatMap((row) => row.map((_, at) => `span ${edge(row, at + 1) - edge(row, at)}`)),
    rows: rows.map((row) => `minmax(0, ${row.every(({ kind }) => kind === "value") ? 2 : 3}fr)`).join(" "),
    isDense: rowWidth > ROW_WIDTH || rows.length === MAX_SCREEN_ROWS,
  };
}

/** Follows the size of an element, in multiples of its font size. */
export function useSizeInEm(ref: RefObject<HTMLElement | null>): { readonly width: number; readonly height: number } {
  const [size, setSize] = useState({ width: 1, height: 1 });
  useLayoutEffect(() => {
    const element = ref.current;
    if (element === null) return undefined;
    const observer = new ResizeObserver(() => {
      const em = Number.parseFloat(getComputedStyle(element).fontSize);
      setSize({ width: element.clientWidth / em, height: element.clientHeight / em });
    });
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  return size;
}

/** Reads the explorer's plot as a user does: from its pixels, and from the values at the cursor. */
import type { Locator, Page } from "playwright-core";

export const plotOf = (page: Page): Locator => page.getByRole("img", { name: "Plot of the chosen series" });
export const legendOf = (page: Page): Locator =>
  page.getByRole("list", { name: "Chosen series" }).getByRole("listitem");
export const button = (page: Page, name: string): Locator => page.getByRole("button", { name, exact: true });

export function explorerLink(paths: readonly string[], rest = ""): string {
  return `#/explorer?${new URLSearchParams(paths.map((path): [string, string] => ["series", path]))}${rest}`;
}

/** Returns the time and the values at the cursor, on one line, or nothing if there is no cursor. */
async function readout(page: Page): Promise<string> {
  const texts = await page.getByRole("region", { name: "Plot", exact: true }).getByRole("status").allInnerTexts();
  return texts.join().replaceAll(/\s+/g, " ");
}

/** Presses a key in the plot, and returns the readout once the page has rendered it. */
export async function readAfter(page: Page, key: string): Promise<string> {
  await plotOf(page).locator("canvas").waitFor();
  await plotOf(page).press(key);
  await page.evaluate("new Promise(requestAnimationFrame)");
  return readout(page);
}

/** A connected part of the curves. The numbers are fractions of the plot's area, from its lower left corner. */
export interface Stroke {
  readonly left: number;
  readonly right: number;
  readonly low: number;
  readonly high: number;
}

/** The axes and the grid are gray, so the colored pixels belong to curves. */
const STROKES = `(() => {
  const canvas = document.querySelector("main canvas");
  const { offsetLeft, offsetTop, clientWidth, clientHeight } = document.querySelector(".u-over");
  const { data, width, height } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  const strokes = [];
  let stroke;
  for (let x = 0; x < width; x++) {
    const ys = [];
    for (let y = 0; y < height; y++) {
      const [red, green, blue, alpha] = data.subarray(4 * (y * width + x), 4 * (y * width + x + 1));
      if (alpha > 50 && Math.max(red, green, blue) - Math.min(red, green, blue) > 80)
        ys.push(1 - (y - offsetTop) / clientHeight);
    }
    const right = (x - offsetLeft) / clientWidth;
    if (ys.length === 0) stroke = undefined;
    else {
      if (stroke === undefined) strokes.push((stroke = { left: right, low: 1, high: 0 }));
      Object.assign(stroke, { right, low: Math.min(stroke.low, ...ys), high: Math.max(stroke.high, ...ys) });
    }
  }
  return strokes;
})()`;

export async function strokesOf(page: Page): Promise<Stroke[]> {
  await plotOf(page).locator("canvas").waitFor();
  await page.evaluate("new Promise(requestAnimationFrame)");
  return page.evaluate<Stroke[]>(STROKES);
}

/** Drags the mouse between two fractions of the time axis. */
export async function dragOver(page: Page, from: number, to: number): Promise<void> {
  const { x = 0, y = 0, width = 0, height = 0 } = (await plotOf(page).locator(".u-over").boundingBox()) ?? {};
  await page.mouse.move(x + from * width, y + height / 2);
  await page.mouse.down();
  await page.mouse.move(x + to * width, y + height / 2, { steps: 3 });
  await page.mouse.up();
}

/** Points at a fraction of the time axis, and returns the readout. */
export async function readAt(page: Page, fraction: number): Promise<string> {
  const area = plotOf(page).locator(".u-over");
  const { width = 0, height = 0 } = (await area.boundingBox()) ?? {};
  await area.hover({ position: { x: fraction * width, y: height / 2 } });
  await page.evaluate("new Promise(requestAnimationFrame)");
  return readout(page);
}

/** Measures in Chromium the longest pause of the explorer while it draws a year of one-second points. */
import { parseArgs } from "node:util";
import { connect, tabletFromArrays } from "@ringtide/client";
import type { Page } from "playwright-core";
import { bundleConsole, CHECKOUT_CONSOLE } from "../../scripts/distribution/console.ts";
import { launchChromium } from "../../test/support/chromium.ts";
import { printColumns, rangeText } from "../support/figures.ts";
import { countOf } from "../support/flags.ts";
import { openTarget } from "../support/target.ts";
import { loadAverage } from "../support/usage.ts";

const MAX_PAUSE_MS = 100;
const STEP_LIMIT_MS = 60_000;
const REPETITIONS = 3;
const START_MS = Date.parse("2024-01-01");
const DAY_SECONDS = 86_400;
/** As many series as a plot takes, with enough points to fill every window. */
const FLEET = { series: 50, points: 5000 };

const { values: flags } = parseArgs({
  options: {
    days: { type: "string", default: "365" },
    dir: { type: "string", default: ".bench" },
    set: { type: "string", multiple: true, default: [] },
  },
});
const days = countOf("days", flags.days);
const counted = (points: number): string => `${points.toLocaleString("en-US")} points`;

function tabletOf(device: string, firstSecond: number, length: number, level: number) {
  const times = Array.from({ length }, (_, at) => START_MS + 1000 * (firstSecond + at));
  const values = times.map((ms) => level + 8 * Math.sin(ms / 5e9) + 4 * Math.sin(ms / 1.375e7) + Math.sin(ms));
  return tabletFromArrays({ device, times, columns: [{ name: "temperature", type: "DOUBLE", values }] });
}

async function write(addresses: readonly string[]): Promise<void> {
  const session = await connect({ addresses });
  for (let day = 0; day < days; day++)
    await session.insert(tabletOf("root.site.roof", day * DAY_SECONDS, DAY_SECONDS, 10));
  for (let at = 0; at < FLEET.series; at++) await session.insert(tabletOf(`root.site.pump${at}`, 0, FLEET.points, at));
  await session.close();
}

/** A timer that is late shows a pause of the page, whether a script, the layout or the canvas caused it. */
const WATCH_PAUSES = `{
  let last = performance.now();
  window.longestPauseMs = 0;
  setInterval(() => {
    longestPauseMs = Math.max(longestPauseMs, performance.now() - last);
    last = performance.now();
  }, 4);
}`;

/** A locator would poll only every 500 ms. The canvas is drawn in the frames after the text. */
const untilDrawn = (text: string): string => `(async () => {
  const deadline = performance.now() + ${STEP_LIMIT_MS};
  while (!document.querySelector("main").textContent.includes(${JSON.stringify(text)})) {
    if (performance.now() > deadline) throw new Error("not drawn: " + document.querySelector("main").innerText);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  for (let frame = 0; frame < 10; frame++) await new Promise(requestAnimationFrame);
})()`;

/** Each step continues where the previous one ended, and ends when its text is on the page. */
function stepsOf(page: Page): readonly (readonly [string, () => Promise<unknown>, string])[] {
  const show = (query: string) => () => page.evaluate(`location.hash = "#/explorer?${query}"`);
  const sweep = async (): Promise<void> => {
    await page.mouse.move(700, 500);
    await page.mouse.move(1800, 500, { steps: 30 });
  };
  const first = (seconds: number) =>
    `series=root.site.roof.temperature&from=${START_MS}&to=${START_MS + 1000 * seconds}`;
  const fleet = Array.from({ length: FLEET.series }, (_, at) => `series=root.site.pump${at}.temperature`).join("&");
  return [
    [`draw ${days} days`, show("series=root.site.roof.temperature"), counted(days * DAY_SECONDS)],
    ["move the cursor across", sweep, "points)"],
    ["zoom to half of them", show(first((days * DAY_SECONDS) / 2)), counted((days * DAY_SECONDS) / 2)],
    ["zoom to 15 minutes", show(first(900)), "900 points, not aggregated"],
    [`draw ${FLEET.series} series`, show(fleet), counted(FLEET.series * FLEET.points)],
  ];
}

await bundleConsole(CHECKOUT_CONSOLE);
const target = await openTarget(flags);
try {
  await write(target.addresses);
  const browser = await launchChromium();
  const samples = new Map<string, { readonly times: number[]; readonly pauses: number[] }>();
  for (let round = 0; round < REPETITIONS; round++) {
    const page = await browser.newPage({ viewport: { width: 1920, height: 1080 } });
    await page.goto(`http://${target.nodes[round]?.http}/#/explorer`);
    await page.getByText("roof").waitFor();
    await page.evaluate(WATCH_PAUSES);
    for (const [name, act, text] of stepsOf(page)) {
      const { times, pauses } = samples.get(name) ?? { times: [], pauses: [] };
      samples.set(name, { times, pauses });
      await page.evaluate("longestPauseMs = 0");
      const startedMs = performance.now();
      await act();
      await page.evaluate(untilDrawn(text));
      times.push(performance.now() - startedMs);
      pauses.push(await page.evaluate<number>("longestPauseMs"));
    }
    await page.close();
  }
  await browser.close();
  printColumns([
    ["min / median / max", "duration, ms", "longest pause, ms"],
    ...Array.from(samples, ([name, { times, pauses }]) => [name, rangeText(times), rangeText(pauses)]),
  ]);
  const isMet = [...samples.values()].every(({ pauses }) => Math.max(...pauses) <= MAX_PAUSE_MS);
  console.log(`no pause above ${MAX_PAUSE_MS} ms: ${isMet ? "yes" : "NO"}. Machine load at the end: ${loadAverage()}`);
  if (!isMet) process.exitCode = 1;
} finally {
  await target.end();
}

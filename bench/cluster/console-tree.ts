/** Measures in Chromium how long the explorer takes to open, list and search a million series. */
import { parseArgs } from "node:util";
import { connect, tabletFromArrays } from "@ringtide/client";
import type { Page } from "playwright-core";
import { bundleConsole, CHECKOUT_CONSOLE } from "../../scripts/distribution/console.ts";
import { launchChromium } from "../../test/support/chromium.ts";
import { printColumns, short, spread } from "../support/figures.ts";
import { openTarget } from "../support/target.ts";
import { loadAverage } from "../support/usage.ts";

const DEVICES_PER_REQUEST = 500;
const REPETITIONS = 3;
const STEP_LIMIT_MS = 60_000;

const { values: flags } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    devices: { type: "string", default: "100000" },
    /** The number of series per device. */
    series: { type: "string", default: "10" },
    set: { type: "string", multiple: true, default: [] },
  },
});
const [devices, seriesPerDevice] = [Number(flags.devices), Number(flags.series)];
const counted = (count: number): string => count.toLocaleString("en-US");

/** All devices are children of one node. A second storage group keeps that node from opening by itself. */
async function create(addresses: readonly string[]): Promise<void> {
  const session = await connect({ addresses });
  const columns = Array.from({ length: seriesPerDevice }, (_, at) => ({
    name: `temp${at}`,
    type: "DOUBLE" as const,
    values: [at],
  }));
  for (let from = 0; from < devices; from += DEVICES_PER_REQUEST) {
    const numbers = Array.from({ length: Math.min(DEVICES_PER_REQUEST, devices - from) }, (_, at) => from + at);
    await session.insert(
      numbers.map((at) => tabletFromArrays({ device: `root.fleet.pump${at}`, times: [1], columns })),
    );
  }
  await session.execute("INSERT INTO root.office.hall:7(time, humidity) VALUES (1, 40)");
  await session.close();
}

/** Each step continues where the previous one ended, and ends when its text is on the page. */
function stepsOf(page: Page, url: string): readonly (readonly [string, () => Promise<unknown>, string])[] {
  const search = (text: string) => () => page.getByRole("searchbox").fill(text);
  const all = `${counted(devices * seriesPerDevice)} series match`;
  return [
    ["open the explorer", () => page.goto(url), "office"],
    [`open a level of ${counted(devices)}`, () => page.getByText("fleet").click(), "pump0"],
    ["then count it", () => Promise.resolve(), `of ${counted(devices)} shown`],
    ["a word that matches nothing", search("nothing"), "No series match"],
    ["a word that matches all, counted", search("temp"), all],
    ["rare words", search(`pump${devices - 1} temp0`), "1 series matches"],
    ["a pattern that matches all, counted", search("root.fleet.*.te*"), all],
    ["a pattern that matches nothing", search("root.**.nothing"), "No series match"],
    ["list the tag keys", () => page.getByTitle("Filter by tag").click(), "hall"],
  ];
}

/** A locator would poll only every 500 ms, and the content security policy blocks `waitForFunction`. */
async function untilShown(page: Page, text: string): Promise<void> {
  await page.evaluate(`new Promise((resolve, reject) => {
    const text = ${JSON.stringify(text)};
    const check = () => document.querySelector("main")?.textContent.includes(text) ? resolve() : requestAnimationFrame(check);
    setTimeout(() => reject(new Error("the page does not show: " + text)), ${STEP_LIMIT_MS});
    check();
  })`);
}

await bundleConsole(CHECKOUT_CONSOLE);
const target = await openTarget(flags);
try {
  const creationMs = performance.now();
  await create(target.addresses);
  console.log(`created the series in ${short((performance.now() - creationMs) / 1000)} s`);
  const browser = await launchChromium();
  const samples = new Map<string, number[]>();
  for (let round = 0; round < REPETITIONS; round++) {
    const page = await browser.newPage();
    for (const [name, act, text] of stepsOf(page, `http://${target.nodes[round]?.http}/#/explorer`)) {
      const startedMs = performance.now();
      await act();
      await untilShown(page, text);
      samples.set(name, [...(samples.get(name) ?? []), performance.now() - startedMs]);
    }
    await page.close();
  }
  await browser.close();
  console.log(
    `${counted(devices)} devices with ${seriesPerDevice} series each. A search includes the pause for typing.`,
  );
  printColumns([
    ["ms", "min", "median", "max"],
    ...Array.from(samples, ([name, times]) => [name, ...Object.values(spread(times)).map(short)]),
  ]);
  console.log(`machine load at the end: ${loadAverage()}`);
} finally {
  await target.end();
}

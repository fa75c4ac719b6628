/** Writes the manual's screenshots of the console, from a local cluster with generated readings and the demo plant. */
import { execFile } from "node:child_process";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { destroyCluster, killNode, type LocalNode, startCluster } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { launchChromium } from "../test/support/chromium.ts";
import { ROOT } from "./named-programs.ts";

const MINUTE_MS = 60_000;
const DAY_MINUTES = 24 * 60;
/** Charts are drawn on a canvas, so no element shows that they are complete. */
const DRAWING_MS = 1500;

/** The mean temperature, how far it swings over a day, and how far in a cycle of under three hours. */
const ROOMS = {
  hall: { mean: 21, daily: 2, cycle: 0.3 },
  roof: { mean: 9, daily: 6, cycle: 0.6 },
  boiler: { mean: 34, daily: 1.5, cycle: 3 },
  cellar: { mean: 12, daily: 0.3, cycle: 0.1 },
};

const QUERY = `SELECT min(temperature), max(temperature), round(avg(humidity), 1)
FROM root.plant.climate.*
WHERE time > now() - 2d
GROUP BY time(6h) ALIGN BY TAGS(room)`;

async function writeReadings({ rpc }: LocalNode): Promise<void> {
  const session = await connect({ addresses: [rpc] });
  const now = Math.floor(Date.now() / MINUTE_MS);
  const minutes = Array.from({ length: 3 * DAY_MINUTES }, (_, age) => now - age);
  const wave = (minute: number, period: number): number => Math.sin((2 * Math.PI * minute) / period);
  const rounded = (value: number): number => Math.round(value * 100) / 100;
  for (const [room, { mean, daily, cycle }] of Object.entries(ROOMS)) {
    const warmth = minutes.map((minute) => wave(minute - 9 * 60, DAY_MINUTES));
    const temperatures = minutes.map(
      (minute, i) => mean + daily * (warmth[i] as number) + cycle * wave(minute, 165) + 0.3 * Math.random(),
    );
    await session.insert({
      device: `root.plant.climate.room:${room}`,
      times: minutes.map((minute) => minute * MINUTE_MS),
      columns: [
        { name: "temperature", type: "DOUBLE", values: temperatures.map(rounded) },
        { name: "humidity", type: "DOUBLE", values: warmth.map((one) => rounded(52 - 6 * one)) },
      ],
    });
  }
  await promisify(execFile)(join(ROOT, "sbin/demo-plant.sh"), ["-h", rpc]);
  await session.execute("FLUSH");
  await session.close();
}

interface Screenshot {
  readonly fragment: string;
  readonly options?: BrowserContextOptions;
  /** Resolves when the page shows what the image is meant to. */
  readonly prepare: (page: Page) => Promise<void>;
}

async function take(browser: Browser, node: LocalNode, name: string, shot: Screenshot): Promise<void> {
  const defaults = { viewport: { width: 1280, height: 760 }, timezoneId: "UTC", locale: "en-US" };
  const page = await browser.newPage({ ...defaults, ...shot.options });
  await page.goto(`http://${node.http}/#/${shot.fragment}`);
  await shot.prepare(page);
  await page.waitForTimeout(DRAWING_MS);
  await page.screenshot({ path: join(ROOT, `docs/images/console-${name}.png`) });
  await page.close();
}

const DRAWN = ["hall", "roof", "boiler"].map((room) => `series=root.plant.climate.room:${room}.temperature`);

const OF_HEALTHY_CLUSTER: Readonly<Record<string, Screenshot>> = {
  explorer: {
    fragment: `explorer?${DRAWN.join("&")}`,
    prepare: async (page) => {
      await page.getByText("demo", { exact: true }).click();
      await page.getByText("24 hours", { exact: true }).click();
      await page.getByText(/^4,3\d\d points/).waitFor();
    },
  },
  sql: {
    fragment: `sql?q=${encodeURIComponent(QUERY)}`,
    options: { colorScheme: "dark" },
    prepare: async (page) => {
      await page.getByRole("button", { name: "Run", exact: true }).click();
      await page.getByText("36 rows").waitFor();
    },
  },
  wall: {
    fragment: "dashboards?id=demo-plant&wall=1",
    options: { viewport: { width: 1280, height: 720 } },
    prepare: (page) => page.getByText("Above 95").waitFor(),
  },
  cluster: { fragment: "cluster", prepare: (page) => page.getByText("data(3,0)").first().waitFor() },
};

const OF_LOST_NODE: Screenshot = { fragment: "", prepare: (page) => page.getByText("node-silent").waitFor() };

const directory = await mkdtemp(join(tmpdir(), "plant-"));
const browser = await launchChromium();
try {
  const flags = { cluster_name: "plant" };
  const { nodes } = await startCluster({ directory, nodes: 3, replicas: 3, basePort: undefined, flags });
  const node = nodes[0] as LocalNode;
  await writeReadings(node);
  for (const [name, shot] of Object.entries(OF_HEALTHY_CLUSTER)) await take(browser, node, name, shot);
  await killNode(directory, 3);
  await take(browser, node, "overview", OF_LOST_NODE);
} finally {
  await browser.close();
  await destroyCluster(directory);
}

/** Values and times that plots tend to get wrong, on a cluster whose times are nanoseconds. */

import { killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { button, explorerLink, legendOf, readAfter, strokesOf } from "./plot-support.ts";
import { expectErrors, hasChromium, NODE_DOWN, openConsole } from "./support.ts";

const SECOND = 1_000_000_000n;
/** 2023-11-14 22:13:20. */
const START = 1_700_000_000n * SECOND;

let cluster: LocalClusterState;
let session: Session;

type Point = readonly [time: bigint, value: number | bigint];

function insert(name: string, points: readonly Point[]): Promise<unknown> {
  const values = points.map(([, value]) => value);
  const columns = [{ name, type: typeof values[0] === "bigint" ? "INT64" : "DOUBLE", values } as const];
  return session.insert(tabletFromArrays({ device: "root.lab.d", times: points.map(([time]) => time), columns }));
}

/** Writes the series, and opens the explorer on all of its points. */
async function draw(name: string, points: readonly Point[]): Promise<Page> {
  await insert(name, points);
  return openConsole(cluster, { fragment: explorerLink([`root.lab.d.${name}`]) });
}

function everySecond(count: number, valueAt: (at: number) => number | bigint): Point[] {
  return Array.from({ length: count }, (_, at) => [START + BigInt(at) * SECOND, valueAt(at)]);
}

/** In tenths of the plot's width. */
async function spansOf(page: Page): Promise<number[][]> {
  return (await strokesOf(page)).map(({ left, right }) => [left, right].map((x) => Math.abs(Math.round(10 * x))));
}

describe.skipIf(!hasChromium)("a plot", () => {
  beforeAll(async () => {
    cluster = await sharedCluster({ profile: "nanoseconds" });
    session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
  });

  afterAll(async () => {
    await session.close();
  });

  describe.each([
    ["points", 100],
    ["windows", 10_000],
  ])("of %s", (name, count) => {
    it("leaves out NaN and the infinities, and counts them", async () => {
      const valueAt = (at: number): number => {
        if (at < 2) return at === 0 ? Infinity : -Infinity;
        return at >= 0.4 * count && at < 0.6 * count ? Number.NaN : at;
      };
      const page = await draw(`nan_${name}`, everySecond(count, valueAt));
      const skipped = (0.2 * count + 2).toLocaleString("en-US");
      await legendOf(page).getByText(`has ${skipped} NaN or infinite values, not drawn`).waitFor();
      expect(await spansOf(page)).toEqual([
        [0, 4],
        [6, 10],
      ]);
      const [first, second] = await strokesOf(page);
      expect([first?.low, second?.high]).toEqual([expect.closeTo(0.05, 1), expect.closeTo(0.95, 1)]);
      expect(await readAfter(page, "Home")).toMatch(
        name === "points" ? / Infinity$/ : / 2 to \d+ \(.*, 2 not finite\)$/,
      );
    });

    it("draws no line across a gap, and shows a point that stands alone in it", async () => {
      const points = everySecond(count, (at) => at);
      const page = await draw(
        `gap_${name}`,
        points.filter((_, at) => at < 0.3 * count || at === 0.5 * count || at >= 0.7 * count),
      );
      expect(await spansOf(page)).toEqual([
        [0, 3],
        [5, 5],
        [7, 10],
      ]);
    });

    it("tells INT64 values beyond 2^53 apart", async () => {
      const largest = 2n ** 63n - 1n;
      const page = await draw(
        `large_${name}`,
        everySecond(count, (at) => (at < count / 2 ? largest - 1n : largest)),
      );
      expect(await strokesOf(page)).toMatchObject([{ low: expect.closeTo(0.05, 1), high: expect.closeTo(0.95, 1) }]);
      expect(await readAfter(page, "Home")).toContain(" 9223372036854775806");
      expect(await readAfter(page, "End")).toContain(" 9223372036854775807");
    });
  });

  it("shows a single point in its middle", async () => {
    const page = await draw("one", [[START, -2.5]]);
    const middle = expect.closeTo(0.5, 1);
    expect(await strokesOf(page)).toEqual([{ left: middle, right: middle, low: middle, high: middle }]);
    expect(await readAfter(page, "Home")).toBe("2023-11-14 22:13:20 root.lab.d.one -2.5");
  });

  it("tells nanoseconds apart", async () => {
    const page = await draw(
      "fast",
      Array.from({ length: 1600 }, (_, at) => [START + BigInt(at), at]),
    );
    await page.getByText("1,600 points, drawn as the minimum and maximum of every 2 ns").waitFor();
    expect(await readAfter(page, "End")).toBe("2023-11-14 22:13:20.000001598 root.lab.d.fast 1598 to 1599 (2 points)");
    await button(page, "Zoom in").click();
    await page.getByText("not aggregated").waitFor();
    expect(await readAfter(page, "Home")).toBe("2023-11-14 22:13:20.000000391 root.lab.d.fast 391");
    expect(await readAfter(page, "ArrowRight")).toBe("2023-11-14 22:13:20.000000392 root.lab.d.fast 392");
  });

  it("shows times before 1970, as points and as windows", async () => {
    const page = await draw(
      "old",
      Array.from({ length: 1500 }, (_, at) => [BigInt(at - 1400) * SECOND - 1n, at]),
    );
    await page.getByText("1,500 points, drawn as the minimum and maximum of every 2 s").waitFor();
    expect(await readAfter(page, "Home")).toBe("1969-12-31 23:36:38 root.lab.d.old 0 (1 point)");
    expect(await spansOf(page)).toEqual([[0, 10]]);
    await page.getByRole("textbox", { name: "From" }).fill("1969-12-31 23:59:59");
    await button(page, "Apply").click();
    await page.getByText("100 points, not aggregated").waitFor();
    expect(await readAfter(page, "Home")).toBe("1969-12-31 23:59:59.999999999 root.lab.d.old 1400");
  });

  it("stays while its node is down, and is live again when the node is back", async () => {
    const now = (): bigint => BigInt(Date.now()) * 1_000_000n;
    await insert("live", [[now(), 1]]);
    const page = await openConsole(cluster, { fragment: explorerLink(["root.lab.d.live"], "&range=1h&live=1") });
    await page.getByText("1 point,").waitFor();
    expectErrors(page, NODE_DOWN, /status of 50[34]/);
    const failure = page.waitForEvent("requestfailed", (request) => request.url().includes("/sql"));
    await killNode(cluster.directory, 1);
    await failure;
    expect(await readAfter(page, "End")).toMatch(/live 1$/);
    await restartNode(cluster.directory, 1);
    await insert("live", [[now(), 2]]);
    await page.getByText("2 points").waitFor();
  });
});

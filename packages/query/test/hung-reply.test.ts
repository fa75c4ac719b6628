import { RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const SERIES = ["d1", "d2", "d3", "d4", "d5", "d6"].map((name) => ({
  ...{ device: `root.g.${name}`, measurement: "s", type: DataType.DOUBLE },
  points: [{ time: 1n, value: 1 }],
}));

it("a failing query returns its error even if the disk of one group hangs", async () => {
  const cluster = TestCluster.naive(SERIES, ["root.g"], 20);
  // The timeout for closing replies expires immediately.
  cluster.clock = { ...systemClock, setTimer: (_delayMs, callback) => systemClock.setTimer(0, callback) };
  let asked = 0;
  cluster.run = async function* () {
    // The first group never responds, even after an abort.
    if (asked++ === 0) await new Promise(() => undefined);
    yield* [];
    throw new RingtideError("NO_LEADER", "nobody leads");
  };
  const { signal } = new AbortController();
  await expect(cluster.query("SELECT count(s) FROM root.g.*", signal)).rejects.toMatchObject({ code: "NO_LEADER" });
  expect(asked).toBeGreaterThan(1);
});

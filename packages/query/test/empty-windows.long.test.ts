import { systemClock } from "@ringtide/common/node";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { clusterOf, openEngines, write } from "./fleet-support.ts";

const WINDOWS = "SELECT count(s) FROM root.g.d GROUP BY ([0, 200000), 1ms)";

it.each(["", ", LEVEL = 1", " ALIGN BY DEVICE"])("a replica yields between batches of windows: %j", async (how) => {
  const engines = await openEngines();
  write(engines, "root.g.d", 1n, ["s", DataType.DOUBLE, [1]]);
  const cluster = clusterOf(engines);
  const seen = { messages: 0, turns: 0, turnsOfReplica: 0 };
  cluster.clock = {
    ...cluster.clock,
    monotonicMs: () => seen.messages * 100,
    nextTurn: (callback) => {
      seen.turns++;
      systemClock.nextTurn(callback);
    },
  };
  const run = cluster.run.bind(cluster);
  // Batches of empty windows are so small that a connection to another node takes hundreds of them without a wait.
  cluster.run = async function* (...asked) {
    const all = await Array.fromAsync(run(...asked), (message) => {
      seen.messages++;
      return message;
    });
    seen.turnsOfReplica = seen.turns;
    yield* all;
  };
  await cluster.rows(`${WINDOWS}${how} LIMIT 1 OFFSET 199999`);
  expect(seen.messages).toBeGreaterThan(10);
  expect(seen.turnsOfReplica).toBeGreaterThan(seen.messages / 2);
});

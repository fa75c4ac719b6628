/** Measures the cost of 1,000 waiting continuous queries: compares three idle nodes without and with them. */
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@ringtide/client";
import { MAX_CONTINUOUS_QUERIES } from "@ringtide/common";
import { committedOf, statusAt } from "../support/groups.ts";
import { benchArguments, openTarget } from "../support/target.ts";
import { cpuMsOfAll } from "../support/usage.ts";

/** Long enough for the groups to quiesce and write a checkpoint. */
const SETTLE_MS = 35_000;
const MOST_PERCENT = 1;

const args = benchArguments();
const target = await openTarget(args);
const pids = target.nodes.map(({ pid }) => pid);

async function entries(): Promise<number> {
  const committed = committedOf(await statusAt(target.addresses[0] ?? ""));
  return Array.from(committed.values()).reduce((sum, index) => sum + index, 0);
}

async function idle(): Promise<{ readonly cpuPercent: number; readonly entries: number }> {
  await sleep(SETTLE_MS);
  const entriesBefore = await entries();
  const [cpuBeforeMs, startMs] = [cpuMsOfAll(pids), performance.now()];
  await sleep(Number(args.seconds) * 1000);
  const cpuPercent = ((cpuMsOfAll(pids) - cpuBeforeMs) / (performance.now() - startMs)) * 100;
  return { cpuPercent, entries: (await entries()) - entriesBefore };
}

try {
  if (pids.length === 0) throw new Error("this benchmark must start its own cluster: omit --connect");
  const session = await connect({ addresses: target.addresses });
  await session.execute("INSERT INTO root.bench.d(time, s) VALUES (1, 1)");
  const without = await idle();
  for (let i = 0; i < MAX_CONTINUOUS_QUERIES; i++)
    await session.execute(
      `CREATE CQ q${i} RESAMPLE BOUNDARY now() + 1h BEGIN SELECT avg(s) INTO mean${i} FROM root.bench.d GROUP BY (1h) END`,
    );
  const waiting = await idle();
  await session.close();
  const addedPercent = waiting.cpuPercent - without.cpuPercent;
  const percent = (value: number) => `${value.toFixed(2)}%`;
  console.log(`total CPU of three nodes (one core = 100%): ${percent(without.cpuPercent)} without continuous queries`);
  console.log(
    `with ${MAX_CONTINUOUS_QUERIES}: ${percent(waiting.cpuPercent)}, an increase of ${percent(addedPercent)}`,
  );
  console.log(`log entries written while they wait: ${waiting.entries}`);
  if (args.json) console.log(JSON.stringify({ header: target.header, without, waiting }));
  if (addedPercent > MOST_PERCENT || waiting.entries > 0) process.exitCode = 1;
} finally {
  await target.end();
}

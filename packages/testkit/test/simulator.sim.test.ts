import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, it } from "vitest";
import { PROJECT } from "../../../test/support/scripts.ts";
import { amount } from "../src/testing/index.ts";

/** Coverage is judged only from 100 seeds on, which `npm run test:full` runs. */
const SEEDS = amount(12, 500);
/** Of two clusters, of which one sends its rows to the other. */
const SYNC_SEEDS = amount(4, 200);
/** Of a cluster whose rows are exported to tables. */
const EXPORT_SEEDS = amount(2, 200);
/** Of a cluster of which backups are made. */
const BACKUP_SEEDS = amount(2, 200);
/** Of a cluster that runs continuous queries. */
const CONTINUOUS_SEEDS = amount(3, 200);
/** A seed takes about four seconds of one core when the machine is also doing other work. */
const LIMIT_MS = 20_000;

async function keepsPromises(...flags: readonly string[]): Promise<void> {
  const main = `${PROJECT}/packages/testkit/src/sim/main.ts`;
  const run = spawn(process.execPath, [main, ...flags], { stdio: ["ignore", "pipe", "pipe"] });
  let printed = "";
  for (const stream of [run.stdout, run.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => {
      printed += text;
    });
  const [code] = await once(run, "close");
  expect(code, printed).toBe(0);
  console.log(printed);
}

it(
  `${SEEDS} seeds of the simulator keep every promise`,
  () => keepsPromises("--seeds", String(SEEDS)),
  SEEDS * LIMIT_MS,
);

it(
  `${SYNC_SEEDS} seeds with two clusters bring every row from one to the other`,
  () => keepsPromises("--sync", "--seeds", String(SYNC_SEEDS)),
  SYNC_SEEDS * LIMIT_MS,
);

it(
  `${EXPORT_SEEDS} seeds with collectors and SyncTools bring every row into the tables, once`,
  () => keepsPromises("--export", "--seeds", String(EXPORT_SEEDS)),
  EXPORT_SEEDS * 3 * LIMIT_MS,
);

it(
  `${BACKUP_SEEDS} seeds with backups and tidyings restore all that was acknowledged`,
  () => keepsPromises("--backup", "--seeds", String(BACKUP_SEEDS)),
  BACKUP_SEEDS * 3 * LIMIT_MS,
);

it(
  `${CONTINUOUS_SEEDS} seeds with continuous queries write each window as the model has it`,
  () => keepsPromises("--continuous", "--seeds", String(CONTINUOUS_SEEDS)),
  CONTINUOUS_SEEDS * LIMIT_MS,
);

import { existsSync, readdirSync } from "node:fs";
import { makeBackup, parseKeep, Repository, sizeOf, tidy } from "@ringtide/backup";
import { nullLogger, parseAddress } from "@ringtide/common";
import { createDisk, createMetrics, holdingClock, systemRandom, zstdCompression } from "@ringtide/common/node";
import { type ObjectStore, openStore } from "@ringtide/object-store";
import { createNet } from "@ringtide/rpc";
import { printTable, rangeText, short } from "./figures.ts";
import { Plant } from "./plant.ts";
import { diskBytes } from "./usage.ts";

const RUNS = 144;
const DEVICES = 100;
/** Ten minutes at one row per second. */
const ROWS_A_RUN = 600;
/** The page size of an S3 listing. */
const LISTED_AT_ONCE = 1000;
const MACHINE = { clock: holdingClock, random: systemRandom, disk: createDisk() };

const mb = (bytes: number) => short(bytes / 1e6);

/** Wraps a store to count the requests that its calls would make to S3. */
function counting(store: ObjectStore, count: () => void): ObjectStore {
  const counted =
    <Words extends unknown[], T>(call: (...words: Words) => T) =>
    (...words: Words) => {
      count();
      return call(...words);
    };
  return {
    ...{ url: store.url, read: counted(store.read.bind(store)), create: counted(store.create.bind(store)) },
    ...{ put: counted(store.put.bind(store)), remove: counted(store.remove.bind(store)) },
    async *list(folder) {
      const all = await Array.fromAsync(store.list(folder));
      for (let page = 0; page === 0 || page * LISTED_AT_ONCE < all.length; page++) count();
      yield* all;
    },
  };
}

/** Writes one day of data. Returns a summary of the first node's final disk usage and peak log size. */
async function day(directory: string, afterRun: (plant: Plant) => Promise<void>) {
  const plant = await Plant.start(directory);
  const data = plant.state.nodes[0]?.dataDirectory ?? "";
  let mostLogBytes = 0;
  for (let run = 0; run < RUNS; run++) {
    await plant.write(DEVICES, ROWS_A_RUN);
    await afterRun(plant);
    mostLogBytes = Math.max(mostLogBytes, diskBytes(`${data}/log`));
  }
  await plant.rest();
  const links = existsSync(`${data}/backup-links`) ? readdirSync(`${data}/backup-links`).length : 0;
  const files = readdirSync(`${data}/groups`, { recursive: true }).filter((name) =>
    `${name}`.endsWith(".tsfile"),
  ).length;
  const has = `${mb(diskBytes(`${data}/groups`))} MB in ${files} files; peak log size ${mb(mostLogBytes)} MB; ${links} hard-link directories`;
  await plant.end();
  return has;
}

/** Writes the rows of a day as fast as possible, with a backup after every ten minutes of data, and prints the costs. */
export async function measureDay(directory: string): Promise<void> {
  let requests = 0;
  const store = counting(await openStore(`${directory}/store`, { ...MACHINE, environment: {} }), () => requests++);
  const said = new Set<string>();
  const signal = new AbortController().signal;
  const options = {
    ...MACHINE,
    store,
    key: undefined,
    compression: zstdCompression,
    retryTimeoutMs: 60_000,
    say: (line: string) => void said.add(line),
    signal,
  };
  const net = createNet({ ...MACHINE, logger: nullLogger, metrics: createMetrics(), callsStrangers: true });
  const runs: { requests: number; sentBytes: number; sizeBytes: number }[] = [];
  const withBackups = await day(`${directory}/with`, async ({ addresses }) => {
    requests = 0;
    const { backup, sent } = await makeBackup({ ...options, net, addresses: addresses.map(parseAddress) });
    runs.push({ requests, sentBytes: sent.storedBytes, sizeBytes: sizeOf(backup) });
  });
  const storeBytes = diskBytes(`${directory}/store`);
  await tidy(await Repository.open(options), parseKeep("1d"));
  for (const line of said) console.log(line);
  printTable([
    [`${RUNS} backups of ${short((RUNS * DEVICES * ROWS_A_RUN * 10) / 1e6)} M points`, "min / median / max"],
    ["requests per backup", rangeText(runs.map((one) => one.requests))],
    ["sent per backup, MB", rangeText(runs.map(({ sentBytes }) => sentBytes / 1e6))],
    ["size of the last backup, MB", mb(runs.at(-1)?.sizeBytes ?? 0)],
    ["size of all backups, MB", mb(storeBytes)],
    ["size after tidy --keep 1d, MB", mb(diskBytes(`${directory}/store`))],
    ["node with backups", withBackups],
    ["node without backups", await day(`${directory}/without`, async () => undefined)],
  ]);
}

import type { Session, TabletInput } from "@ringtide/client";
import { FLEET_FILES, FLEET_MERGED, FLEET_TAIL } from "./fleet.ts";
import { FILES, MERGED, type Step, TAIL } from "./odd.ts";
import { DEVICES, ROWS, regularTablet } from "./regular.ts";
import { SCHEMA_FILES, SCHEMA_MERGED, SCHEMA_TAIL } from "./schema.ts";
import { SITE_FILES, SITE_MERGED, SITE_TAIL } from "./site.ts";
import { WORKS_FILES, WORKS_MERGED, WORKS_TAIL } from "./works.ts";

/** What `writeDataset` needs from a cluster and its client library, of any version. */
export interface Writing {
  readonly session: Session;
  readonly tabletFromArrays: (input: TabletInput) => Parameters<Session["insert"]>[0];
  /** Waits for the compaction that FULL MERGE has started. */
  readonly merged: () => Promise<void>;
  /** Restarts all nodes, which moves the data in the key-value store's log into its tables. */
  readonly restart: () => Promise<void>;
}

const MERGED_ROWS = ROWS * 0.9;
const FILE_ROWS = ROWS * 0.97;
const TABLET_ROWS = 1000;

async function steps({ session, tabletFromArrays }: Writing, list: readonly Step[]): Promise<void> {
  for (const step of list) {
    if (typeof step !== "string") await session.insert(tabletFromArrays(step));
    else await (await session.execute(step)).toArray();
  }
}

async function regular({ session, tabletFromArrays }: Writing, from: number, to: number): Promise<void> {
  for (let row = from; row < to; row += TABLET_ROWS) {
    const end = Math.min(row + TABLET_ROWS, to);
    const tablets = Array.from({ length: DEVICES }, (_, device) => tabletFromArrays(regularTablet(device, row, end)));
    await Promise.all(tablets.map((tablet) => session.insert(tablet)));
  }
}

/** Writes the data set: first compacted files, then uncompacted files, then rows that are only in the log. */
export async function writeDataset(writing: Writing, withRegular: boolean): Promise<void> {
  if (withRegular) await regular(writing, 0, MERGED_ROWS);
  await steps(writing, [...SCHEMA_MERGED, ...FLEET_MERGED, ...SITE_MERGED, ...WORKS_MERGED, ...MERGED]);
  await writing.merged();
  if (withRegular) await regular(writing, MERGED_ROWS, FILE_ROWS);
  await steps(writing, [...SCHEMA_FILES, ...FLEET_FILES, ...SITE_FILES, ...WORKS_FILES, ...FILES]);
  await writing.restart();
  if (withRegular) await regular(writing, FILE_ROWS, ROWS);
  await steps(writing, [...SCHEMA_TAIL, ...FLEET_TAIL, ...SITE_TAIL, ...WORKS_TAIL, ...TAIL]);
}

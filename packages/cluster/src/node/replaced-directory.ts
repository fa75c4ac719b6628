import { type Disk, makeDirectory } from "@ringtide/common";
import { TRASH_FOLDER } from "../base/group-disks.ts";
import type { ClusterOptions } from "../base/options.ts";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import { replacedIn } from "../base/replaced.ts";
import { MARKER_FILE, readMarker } from "../disks/marker.ts";
import { temporaryLinksIn } from "../disks/temporary-links.ts";
import { GENERATION_FILES } from "../formation/generations-file.ts";
import { IDENTITY_FILE, readIdentity } from "../formation/identity.ts";

/** What the new node can reuse, or an operator needs if no other node has a group. */
const KEPT = ["kv", "kv.damaged", "groups", ...GENERATION_FILES];
const NEEDLESS = [
  "kv.new",
  "incoming",
  "snapshots",
  "repair",
  "aside",
  "moving",
  TRASH_FOLDER,
  "scrub.json",
  "job.json",
  "doubts.json",
  "console-logins.json",
];

type Places = Pick<ClusterOptions, "dataDirectory" | "otherDataDirectories" | "logDirectory">;

/** The log may be on a separate disk, and a rename cannot cross file systems. */
function logPlaceOf({ dataDirectory, logDirectory }: Places): string {
  return logDirectory.startsWith(`${dataDirectory}/`) ? `${replacedIn(dataDirectory)}/log` : replacedIn(logDirectory);
}

/**
 * Clears a data directory for a new node. No node may be using it. The previous node's files move to `replaced`, its
 * identity last. After a crash, the directory therefore still counts as stale, and the same command continues the move.
 */
export async function setAside(places: ClusterOptions): Promise<void> {
  const { ports, dataDirectory, otherDataDirectories = [], logDirectory } = places;
  const { disk, logger } = ports;
  const replaced = replacedIn(dataDirectory);
  if ((await disk.stat(`${replaced}/${IDENTITY_FILE}`)) !== undefined) await removeReplaced(disk, places);
  for (const directory of otherDataDirectories) await setOtherAside(disk, dataDirectory, directory);
  await makeDirectory(disk, replaced);
  for (const name of NEEDLESS) await disk.removeDir(`${dataDirectory}/${name}`);
  for (const name of KEPT) await move(disk, `${dataDirectory}/${name}`, `${replaced}/${name}`);
  const logPlace = logPlaceOf(places);
  await makeDirectory(disk, logPlace);
  for (const name of await disk.list(logDirectory))
    if (`${logDirectory}/${name}` !== logPlace) await move(disk, `${logDirectory}/${name}`, `${logPlace}/${name}`);
  for (const directory of [logPlace, logDirectory, replaced, dataDirectory]) await disk.syncDir(directory);
  await disk.rename(`${dataDirectory}/${IDENTITY_FILE}`, `${replaced}/${IDENTITY_FILE}`);
  await disk.syncDir(replaced);
  await disk.syncDir(dataDirectory);
  logger.warn("starting a new node in this data directory; the previous node's data is kept while needed", {
    in: replaced,
  });
}

/** Clears another data directory of the previous node. Its marker goes last. */
async function setOtherAside(disk: Disk, dataDirectory: string, directory: string): Promise<void> {
  const marker = await readMarker(disk, directory);
  if (marker === undefined || marker.nodeUuid !== (await readIdentity(disk, dataDirectory))?.nodeUuid) return;
  const replaced = replacedIn(directory);
  await makeDirectory(disk, replaced);
  for (const name of NEEDLESS) await disk.removeDir(`${directory}/${name}`);
  await disk.removeDir(temporaryLinksIn(directory));
  await move(disk, `${directory}/groups`, `${replaced}/groups`);
  for (const synced of [replaced, directory]) await disk.syncDir(synced);
  await disk.unlink(`${directory}/${MARKER_FILE}`);
  await disk.syncDir(directory);
}

/** Keeps what was moved before a crash: an interrupted start may have left an empty store at `from`. */
async function move(disk: Disk, from: string, to: string): Promise<void> {
  if ((await disk.stat(from)) === undefined) return;
  if ((await disk.stat(to)) === undefined) await disk.rename(from, to);
  else await disk.removeDir(from);
}

async function removeReplaced(disk: Disk, places: Places): Promise<void> {
  const replaced = replacedIn(places.dataDirectory);
  for (const directory of places.otherDataDirectories ?? []) await disk.removeDir(replacedIn(directory));
  await disk.removeDir(logPlaceOf(places));
  await disk.removeDir(replaced);
}

interface ReplacedParts extends Places, TaskPorts {
  readonly disk: Disk;
  /** True while the cluster has a member with this UUID. */
  readonly isMember: (nodeUuid: string) => boolean;
}

const LOOK_MS = 10_000;

/**
 * Removes the previous node's files once that node is no longer a member, because all its groups are on other nodes by
 * then.
 */
export class ReplacedDirectory extends PeriodicTask {
  readonly #parts: ReplacedParts;
  #isGone = false;

  constructor(parts: ReplacedParts) {
    super(parts, {
      name: "remove_replaced_data",
      failureMessage: "failed to remove the data of the replaced node",
      intervalMs: LOOK_MS,
      isWanted: () => !this.#isGone,
      run: () => this.#look(),
    });
    this.#parts = parts;
  }

  async #look(): Promise<void> {
    const { disk, logger, isMember, ...places } = this.#parts;
    const replaced = replacedIn(places.dataDirectory);
    const identity = await readIdentity(disk, replaced);
    if (identity !== undefined && isMember(identity.nodeUuid)) return;
    if ((await disk.stat(replaced)) !== undefined) {
      await removeReplaced(disk, places);
      logger.info("removed the data of the replaced node, which is no longer needed", { removed: replaced });
    }
    this.#isGone = true;
  }
}

import { copyFileSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { dataFilesIn, flip, partsOf } from "../../support/damage.ts";
import type { Cluster } from "./cluster.ts";
import type { NodeProcess } from "./node-process.ts";

/** A data file of a node. Paths are relative to `groups` in the data directory. */
interface Place {
  readonly node: NodeProcess;
  readonly file: string;
  /** A file of another group. */
  readonly other: string;
}

const pathOf = ({ node }: Place, file: string) => join(node.spec.dataDirectory, "groups", file);

/** The kinds of damage to a single data file. */
export const FILE_DAMAGES = {
  block: {
    what: "a byte flipped in a block",
    inflict: (place: Place) => flipIn(place, ({ index }) => index / 2),
  },
  index: {
    what: "a byte flipped in the index",
    inflict: (place: Place) => flipIn(place, ({ index }) => index + 20),
  },
  end: {
    what: "a byte flipped in the end of a data file",
    inflict: (place: Place) => flipIn(place, ({ trailer }) => trailer + 5),
  },
  removed: {
    what: "a data file removed",
    inflict: (place: Place) => rmSync(pathOf(place, place.file)),
  },
  cut: {
    what: "a data file cut",
    inflict: (place: Place) => truncateSync(pathOf(place, place.file), statSync(pathOf(place, place.file)).size / 2),
  },
  replaced: {
    what: "a data file replaced by one of another group",
    inflict: (place: Place) => copyFileSync(pathOf(place, place.other), pathOf(place, place.file)),
  },
  "one-more": {
    what: "a data file of another group too many",
    inflict: (place: Place) =>
      copyFileSync(pathOf(place, place.other), pathOf(place, join(place.file, "..", nameOf(place.other)))),
  },
} as const;

const nameOf = (file: string) => file.slice(file.lastIndexOf("/") + 1);

function flipIn(place: Place, position: (parts: ReturnType<typeof partsOf>) => number): void {
  const path = pathOf(place, place.file);
  flip(path, Math.floor(position(partsOf(readFileSync(path)))));
}

/** Picks the largest data file of `group`, and a file of another group. */
export function placeOn(node: NodeProcess, group: number): Place {
  const files = dataFilesIn(node.spec.dataDirectory);
  const isOwn = (file: string) => file.startsWith(`${group}/`);
  const [file, other] = [files.find(isOwn), files.find((each) => !isOwn(each))];
  if (file === undefined || other === undefined) throw new Error(`node ${node.number} has too few data files`);
  return { node, file, other };
}

/** Damages the same file on all nodes, in a different block on each. */
export function flipEverywhere({ nodes }: Cluster, { file }: Place): void {
  for (const [i, node] of nodes.entries()) {
    const path = join(node.spec.dataDirectory, "groups", file);
    flip(path, Math.floor((partsOf(readFileSync(path)).index * (i + 0.5)) / nodes.length));
  }
}

/** Flips a byte in the middle of the largest file of the key-value store. */
export function flipInStore({ spec }: NodeProcess): void {
  const path = join(spec.dataDirectory, "kv");
  flipInMiddle(path, (name) => /\.(ldb|log)$/.test(name));
}

/** Flips a byte in the log, but not at its tail, where damage looks like a torn write. */
export function flipInLog({ spec }: NodeProcess): void {
  const path = join(spec.dataDirectory, "log");
  const segments = readdirSync(path).filter((name) => name.endsWith(".log"));
  const newest = segments.toSorted().at(-1);
  flipInMiddle(path, (name) => name.endsWith(".log") && (segments.length === 1 || name !== newest));
}

function flipInMiddle(directory: string, isMeant: (name: string) => boolean): void {
  const files = readdirSync(directory).filter(isMeant);
  const sizeOf = (name: string) => statSync(join(directory, name)).size;
  const [largest] = files.toSorted((a, b) => sizeOf(b) - sizeOf(a));
  if (largest === undefined) throw new Error(`${directory} has no such file`);
  flip(join(directory, largest), Math.floor(sizeOf(largest) / 2));
}

const DAY_MS = 24 * 60 * 60 * 1000;

/** Makes the last scrub appear a day old, so that the node starts a scrub a minute after its start. */
export function letScrub({ spec }: NodeProcess): void {
  writeFileSync(join(spec.dataDirectory, "scrub.json"), JSON.stringify({ format: 1, doneMs: Date.now() - DAY_MS }));
}

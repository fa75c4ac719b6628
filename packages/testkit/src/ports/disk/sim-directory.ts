import type { SeededRandom } from "../../random/seeded-random.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { SimFile } from "./sim-file.ts";

export type Entry = SimFile | SimDirectory;

/** A simulated directory: the names that programs see, and the names that are certain to survive a power loss. */
export class SimDirectory {
  readonly names = new Map<string, Entry>();
  readonly durable = new Map<string, Entry>();
  /** The key-value store in this directory. */
  kv: KvStore | undefined;
}

/** A name that a change sets, or removes when there is no entry. */
export interface NamePart {
  readonly directory: SimDirectory;
  readonly name: string;
  readonly entry: Entry | undefined;
}

interface NameChange {
  readonly number: number;
  parts: readonly NamePart[];
}

/** The directory changes that are not durable yet, in order. The parts of one change survive together or not at all. */
export class NameJournal {
  #pending: NameChange[] = [];
  #last = 0;

  /** Makes a change visible to programs. */
  change(...parts: readonly NamePart[]): void {
    for (const part of parts) {
      const replaced = part.directory.names.get(part.name);
      if (replaced instanceof SimFile) replaced.links--;
      if (part.entry instanceof SimFile) part.entry.links++;
      set(part.directory.names, part);
    }
    this.#pending.push({ number: ++this.#last, parts });
  }

  /** Begins a sync of the directory. Call the returned function when the sync is done. */
  beginSync(directory: SimDirectory): () => void {
    const covered = this.#last;
    return () => {
      for (const change of this.#pending) {
        if (change.number > covered) break;
        const kept: NamePart[] = [];
        for (const part of change.parts) {
          if (part.directory === directory) set(directory.durable, part);
          else kept.push(part);
        }
        change.parts = kept;
      }
      this.#pending = this.#pending.filter((change) => change.parts.length > 0);
    };
  }

  /** Simulates a power loss: any of the pending changes may survive. Programs then see only the durable names. */
  loseUnsynced(random: SeededRandom): void {
    const survival = random.unit();
    const touched = new Set<SimDirectory>();
    for (const { parts } of this.#pending) {
      const survives = random.chance(survival);
      for (const part of parts) {
        touched.add(part.directory);
        if (survives) set(part.directory.durable, part);
      }
    }
    for (const directory of touched) {
      directory.names.clear();
      for (const [name, entry] of directory.durable) directory.names.set(name, entry);
    }
    this.#pending = [];
  }

  /** Makes all names durable as they are. */
  settle(): void {
    for (const { parts } of this.#pending) for (const part of parts) set(part.directory.durable, part);
    this.#pending = [];
  }
}

function set(names: Map<string, Entry>, { name, entry }: NamePart): void {
  if (entry === undefined) names.delete(name);
  else names.set(name, entry);
}

import { type Clock, Pacer } from "@ringtide/common";
import type { DeadFile, Expired, ExpiredFiles, SlowFiles } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { DataFiles } from "../files/data-files.ts";
import type { ReplicaState } from "../memory/state.ts";
import type { Activities } from "./background.ts";
import { findExpired, findGarbage } from "./dead-files.ts";
import type { Search } from "./file-sample.ts";
import { findOverlapping, findTouchedByDeletions } from "./slow-files.ts";

export interface FileSearchesOptions {
  readonly state: Pick<ReplicaState, "schema" | "deletions">;
  readonly files: DataFiles;
  readonly activities: Activities;
  readonly clock: Clock;
}

/** Searches a replica for files that are worth compacting. `ReplicaStorage` documents each call. */
export class FileSearches {
  readonly #options: FileSearchesOptions;

  constructor(options: FileSearchesOptions) {
    this.#options = options;
  }

  findAffectedFiles(indexes: readonly number[], epoch: number): Promise<readonly number[]> {
    return this.#run(async (files, { pacer }) => {
      const unaffected = new Set(files.filter(({ record }) => record.index > epoch && indexes.includes(record.index)));
      for (const one of this.#options.state.deletions.all()) {
        if (unaffected.size === 0) break;
        for (const file of unaffected)
          if (file.record.index < one.index && file.mayHaveTimes(one) && file.mayHave(one.deviceId))
            unaffected.delete(file);
        if (pacer.isDue) await pacer.pace();
      }
      return indexes.filter((index) => !unaffected.values().some(({ record }) => record.index === index));
    });
  }

  findGarbage(isShortOfSpace = false): Promise<readonly DeadFile[]> {
    return this.#run((files, search) => findGarbage(files, this.#options.state.deletions, search, isShortOfSpace));
  }

  findExpired(expired: readonly Expired[], isShortOfSpace = false): Promise<ExpiredFiles> {
    const { schema, deletions } = this.#options.state;
    return this.#run((files, search) => findExpired(files, expired, { ...search, schema, deletions }, isShortOfSpace));
  }

  findSlowFiles(stretches: readonly (readonly number[])[], maxBytes: number): Promise<readonly SlowFiles[]> {
    return this.#run(async (files, search) => {
      const divided = stretches.map((some) => files.filter(({ record }) => some.includes(record.index)));
      const overlapping = await findOverlapping(divided, maxBytes, search);
      const others = files.filter(({ record }) => !overlapping.some(({ inputs }) => inputs.includes(record.index)));
      return [...overlapping, ...(await findTouchedByDeletions(others, this.#options.state.deletions, search))];
    });
  }

  /** Runs a search over the current files, which stay open even if a compaction replaces them. */
  #run<T>(work: (files: readonly DataFile[], search: Search) => Promise<T>): Promise<T> {
    const { files, activities, clock } = this.#options;
    const search = { pacer: new Pacer(clock), signal: activities.signal };
    return activities.run(() => work(files.list, search).finally(files.hold()));
  }
}

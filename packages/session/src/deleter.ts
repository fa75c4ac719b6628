import {
  type ClusterApi,
  type Deleted,
  type DeletionOrigin,
  type PatternDeletion,
  type StorageGroupCommand,
  shorteningChanges,
} from "@ringtide/cluster";
import { PathPattern } from "@ringtide/common";
import { notesOnExpiredRows, notesOnKeptRows } from "./copy-notes.ts";

/** Executes the deletion or TTL change of one statement, and remembers how to undo it. */
export class Deleter {
  readonly origin: DeletionOrigin;
  readonly #cluster: ClusterApi;
  #deleted: Deleted | undefined;
  #notesOnExports: readonly string[] = [];

  constructor(cluster: ClusterApi, origin: DeletionOrigin) {
    this.#cluster = cluster;
    this.origin = origin;
  }

  /** Returns the number of affected series. If there are none, `onNoMatch` may throw to fail the statement. */
  async delete(what: PatternDeletion, onNoMatch: () => void): Promise<number> {
    const deleted = await this.#cluster.deletions.delete(what, this.origin);
    try {
      if (deleted.affected === 0) onNoMatch();
    } catch (error) {
      throw await this.#cluster.deletions.failed(error, deleted.numbers, { mayHaveEffect: false });
    }
    this.#deleted = deleted;
    if (deleted.affected > 0) this.#notesOnExports = notesOnExports(this.#cluster, what);
    return deleted.affected;
  }

  async change(command: StorageGroupCommand): Promise<number> {
    const { metaState, deletions } = this.#cluster;
    const ttls = metaState.ttls;
    const deleted = await deletions.change(command, this.origin);
    const removesRows =
      deleted.numbers.length > 0 ||
      command.kind === "deleteStorageGroups" ||
      shorteningChanges(ttls, metaState.ttls).length > 0;
    if (removesRows) this.#deleted = deleted;
    if (command.kind === "deleteStorageGroups")
      this.#notesOnExports = notesOnKeptRows(
        this.#cluster,
        command.paths.map((path) => new PathPattern(path)),
      );
    return deleted.affected;
  }

  /** The statement that undoes this one or why there is none, and the effect on exported tables. */
  get notes(): readonly string[] {
    return [...this.#notesOnUndo, ...this.#notesOnExports];
  }

  get #notesOnUndo(): readonly string[] {
    if (this.#deleted === undefined) return [];
    const { numbers, obstacle, warning } = this.#deleted;
    if (obstacle !== undefined) return [`this statement cannot be undone: ${obstacle}`];
    if (numbers.length === 0) return [];
    return [`to undo this, run ${undoStatement(numbers)}`, ...(warning === undefined ? [] : [warning])];
  }
}

function notesOnExports(cluster: ClusterApi, what: PatternDeletion): readonly string[] {
  if (what.kind !== "points") return notesOnKeptRows(cluster, what.patterns);
  // A condition on values finds only rows that have not expired.
  return what.times?.kind === "rows" ? [] : notesOnExpiredRows(cluster, what.patterns, what.from);
}

/** Formats a statement such as `UNDO DELETION 17, 20 TO 40`. */
export function undoStatement(numbers: readonly number[]): string {
  const ranges: { readonly first: number; last: number }[] = [];
  for (const number of numbers.toSorted((a, b) => a - b)) {
    const range = ranges.at(-1);
    if (range !== undefined && number <= range.last + 1) range.last = number;
    else ranges.push({ first: number, last: number });
  }
  return `UNDO DELETION ${ranges.map(({ first, last }) => (first === last ? first : `${first} TO ${last}`)).join(", ")}`;
}

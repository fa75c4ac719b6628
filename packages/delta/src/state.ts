import { RingtideError } from "@ringtide/common";
import { type Action, type AddedFile, type MetaData, PROTOCOL, type RemovedFile } from "./actions.ts";

/** The state of a table as of one commit. */
export class TableState {
  readonly files = new Map<string, AddedFile>();
  /** Removed files that readers of earlier versions may still need. Code that deletes such a file removes its entry. */
  readonly removed = new Map<string, RemovedFile>();
  /** The latest transaction version of each application id. */
  readonly transactions = new Map<string, number>();
  metaData: MetaData | undefined;

  apply({ add, remove, txn, metaData, protocol }: Action): void {
    if (protocol !== undefined) requireKnown(protocol);
    if (metaData !== undefined) this.metaData = metaData;
    if (add !== undefined) {
      this.files.set(add.path, add);
      this.removed.delete(add.path);
    }
    if (remove !== undefined) {
      this.files.delete(remove.path);
      this.removed.set(remove.path, remove);
    }
    if (txn !== undefined) this.transactions.set(txn.appId, txn.version);
  }

  /** Returns the whole state as actions, for a checkpoint. */
  actions(): readonly Action[] {
    return [
      { protocol: PROTOCOL },
      ...(this.metaData === undefined ? [] : [{ metaData: this.metaData }]),
      ...Array.from(this.transactions, ([appId, version]) => ({ txn: { appId, version } })),
      ...Array.from(this.files.values(), (file) => ({ add: { ...file, dataChange: false } })),
      ...Array.from(this.removed.values(), (file) => ({ remove: { ...file, dataChange: false } })),
    ];
  }
}

function requireKnown({ minReaderVersion, minWriterVersion }: NonNullable<Action["protocol"]>): void {
  if (minReaderVersion <= PROTOCOL.minReaderVersion && minWriterVersion <= PROTOCOL.minWriterVersion) return;
  throw new RingtideError(
    "UNSUPPORTED",
    `another writer has enabled table features that Ringtide does not support: readers need version ${minReaderVersion}, writers ${minWriterVersion}`,
  );
}

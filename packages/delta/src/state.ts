import { RingtideError } from "@ringtide/common";
import { type Action, type AddedFile, type MetaData, PROTOCOL, type RemovedFile } from "./actions.ts";

/** What a table has after some commit. */
export class TableState {
  readonly files = new Map<string, AddedFile>();
  /** Files that readers of earlier versions may still need. Who deletes one takes it out. */
  readonly removed = new Map<string, RemovedFile>();
  /** How far each program is. */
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

  /** Everything again, as a checkpoint has it. */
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
    `another program has given the table features that this one does not know: readers need version ${minReaderVersion}, writers ${minWriterVersion}`,
  );
}

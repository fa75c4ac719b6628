import type { Disk, Logger } from "@ringtide/common";
import type { DataFile } from "../files/data-file.ts";
import type { DataFiles } from "../files/data-files.ts";
import { nameOf, salvagedName } from "../files/directory.ts";
import type { FileReplacement } from "../memory/state.ts";
import type { FileRecord } from "../store/records.ts";

interface FileReplacerParts {
  readonly group: number;
  readonly directory: string;
  readonly disk: Disk;
  readonly logger: Logger;
  readonly files: DataFiles;
}

/** What becomes of the manifest when damaged files are replaced. */
export interface ReplacedFiles {
  /** New records of files, by index. Undefined: nothing of the file is left. */
  readonly records: ReadonlyMap<number, FileRecord | undefined>;
  /** All files of the replica from then on. */
  readonly list: readonly DataFile[];
  readonly gone: readonly DataFile[];
  readonly made: readonly DataFile[];
  /** True when this replica has no such file: it had a good copy, and merged it with others before it knew of the loss. */
  readonly lacksFile: boolean;
}

/**
 * Carries out the replacements of damaged files when a checkpoint covers them. The new file should be here as a spare.
 * Where it is missing, it counts as damaged, and is fetched from another replica.
 */
export class FileReplacer {
  readonly #parts: FileReplacerParts;

  constructor(parts: FileReplacerParts) {
    this.#parts = parts;
  }

  /** Makes the new files ready. Nothing uses them until `finish`, and a crash before the checkpoint leaves the spares. */
  async begin(replacements: readonly FileReplacement[]): Promise<ReplacedFiles> {
    const { group, files } = this.#parts;
    const records = new Map<number, FileRecord | undefined>();
    const gone: DataFile[] = [];
    let list = files.list;
    let made: readonly DataFile[] = [];
    let lacksFile = false;
    for (const { index, file, by } of replacements) {
      const old = list.find(({ record }) => record.index === file.index && record.digest === file.digest);
      if (old === undefined) {
        lacksFile = true;
        continue;
      }
      const record = by && { ...old.record, ...by, replaced: { group, index } };
      const opened = record === undefined ? [] : [await this.#open(old, record)];
      records.set(file.index, record);
      gone.push(old);
      made = [...made.filter((one) => one !== old), ...opened];
      list = list.flatMap((one) => (one === old ? opened : [one]));
    }
    return { records, list, gone, made, lacksFile };
  }

  async #open(old: DataFile, record: FileRecord): Promise<DataFile> {
    const { group, directory, disk, files } = this.#parts;
    const salvaged = `${directory}/${salvagedName(old.name, record.digest)}`;
    if ((await disk.stat(salvaged)) !== undefined) {
      const path = `${directory}/${nameOf(group, record)}`;
      await disk.unlink(path);
      await disk.link(salvaged, path);
      await disk.syncDir(directory);
    }
    return files.openAnyway(record);
  }

  /** The checkpoint is durable: from now on the new files count. The returned function removes the old ones. */
  finish({ gone, made }: ReplacedFiles): () => Promise<void> {
    const { directory, disk, logger, files } = this.#parts;
    if (gone.length === 0) return async () => undefined;
    files.exchange(gone, made);
    for (const { name } of gone)
      logger.warn("a damaged file was replaced by what is left of it, as ordered", { file: name });
    const salvagedNames = gone.flatMap(({ name }) => made.map(({ record }) => salvagedName(name, record.digest)));
    return async () => {
      try {
        await files.remove(gone);
        for (const name of salvagedNames) await disk.unlink(`${directory}/${name}`);
      } catch (error) {
        logger.warn("replaced files stay until the next start", { reason: String(error) });
      }
    };
  }

  /** The checkpoint was not written. */
  async abort({ made }: ReplacedFiles): Promise<void> {
    await Promise.all(made.map((file) => file.close()));
  }
}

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

/** The manifest changes that replace damaged files. */
export interface ReplacedFiles {
  /** The new file records, by index. The value is undefined if nothing could be salvaged. */
  readonly records: ReadonlyMap<number, FileRecord | undefined>;
  /** All files of the replica from then on. */
  readonly list: readonly DataFile[];
  readonly gone: readonly DataFile[];
  readonly made: readonly DataFile[];
  /** True when this replica no longer has the file: it compacted its intact copy before it learned of the loss. */
  readonly lacksFile: boolean;
}

/**
 * Replaces damaged files with salvaged ones as part of a checkpoint. A salvaged file that is missing on this node is
 * marked as damaged and fetched from another replica.
 */
export class FileReplacer {
  readonly #parts: FileReplacerParts;

  constructor(parts: FileReplacerParts) {
    this.#parts = parts;
  }

  /** Prepares the new files. They are unused until `finish`, and a crash before the checkpoint loses nothing. */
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

  /** Switches to the new files once the checkpoint is durable. The returned function removes the old ones. */
  finish({ gone, made }: ReplacedFiles): () => Promise<void> {
    const { directory, disk, logger, files } = this.#parts;
    if (gone.length === 0) return async () => undefined;
    files.exchange(gone, made);
    for (const { name } of gone)
      logger.warn("damaged data file replaced with its salvaged file, as requested", { file: name });
    const salvagedNames = gone.flatMap(({ name }) => made.map(({ record }) => salvagedName(name, record.digest)));
    return async () => {
      try {
        await files.remove(gone);
        for (const name of salvagedNames) await disk.unlink(`${directory}/${name}`);
      } catch (error) {
        logger.warn("failed to remove replaced files; the next start removes them", { reason: String(error) });
      }
    };
  }

  /** Closes the new files after the checkpoint failed. */
  async abort({ made }: ReplacedFiles): Promise<void> {
    await Promise.all(made.map((file) => file.close()));
  }
}

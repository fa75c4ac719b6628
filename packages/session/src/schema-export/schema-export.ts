import { type DiskFile, RingtideError } from "@ringtide/common";
import { SchemaLogWriter } from "@ringtide/iotdb-files";
import { type Note, plainNote } from "@ringtide/query";
import type { SessionServiceOptions } from "../options.ts";
import type { SearchOptions } from "../templates/search.ts";
import { confinedDirectory } from "./directory.ts";
import { logSchema } from "./schema-log.ts";

type Options = SearchOptions & Pick<SessionServiceOptions, "disk" | "schemaExportDirectory">;

/** In rename order, so that `mlog.bin` exists only when the export is complete. */
const FILES = [
  ["tags", "tlog.txt"],
  ["log", "mlog.bin"],
] as const;
const PARTIAL = ".partial";

const CHANGES: Readonly<Record<keyof SchemaLogWriter["changed"], string>> = {
  types: "have a type that IoTDB 0.13 lacks, and were written as INT32 (DATE), INT64 (TIMESTAMP) or TEXT",
  formats: "have an encoding or compression that IoTDB 0.13 lacks, and were written with PLAIN or SNAPPY",
  longTags:
    "have more than 700 bytes of tags and attributes: raise tag_attribute_total_size on the IoTDB server that reads the files",
  alignedSettings: "are aligned, and were written without their deadband or other settings",
};

/** EXPORT SCHEMA: writes the schema of the cluster to files on this node, in the format of IoTDB 0.13. */
export class SchemaExport {
  readonly #options: Options;
  #isRunning = false;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Returns the number of series. Never overwrites a file, and leaves none behind on failure. */
  async write(given: string): Promise<{ readonly affected: number; readonly notes: readonly Note[] }> {
    const directory = confinedDirectory(given, this.#options.schemaExportDirectory);
    if (this.#isRunning)
      throw new RingtideError("OVERLOADED", "this node is already exporting the schema: retry when that has finished");
    this.#isRunning = true;
    try {
      await this.#prepare(directory);
      const writer = new SchemaLogWriter();
      const affected = await this.#writeFiles(directory, writer);
      const changes = Object.entries(writer.changed).flatMap(([what, count]) =>
        count === 0 ? [] : `${count} series ${CHANGES[what as keyof typeof CHANGES]}`,
      );
      const node = this.#options.cluster.self;
      return {
        affected,
        notes: [plainNote(`wrote mlog.bin and tlog.txt to ${directory} on node ${node}`), ...changes.map(plainNote)],
      };
    } finally {
      this.#isRunning = false;
    }
  }

  async #prepare(directory: string): Promise<void> {
    const { disk } = this.#options;
    await disk.mkdir(directory);
    for (const [, name] of FILES) {
      const path = `${directory}/${name}`;
      if ((await disk.stat(path)) !== undefined)
        throw new RingtideError(
          "DISK_EXISTS",
          `File ${path} already exists. Choose another directory, or remove the file`,
        );
      // Remove what an export left behind when the node crashed.
      await disk.unlink(path + PARTIAL);
    }
  }

  async #writeFiles(directory: string, writer: SchemaLogWriter): Promise<number> {
    const { disk } = this.#options;
    const files: { readonly part: "tags" | "log"; readonly path: string; readonly file: DiskFile; size: number }[] = [];
    let count = 0;
    try {
      for (const [part, name] of FILES) {
        const path = `${directory}/${name}`;
        files.push({ part, path, file: await disk.open(path + PARTIAL, "create"), size: 0 });
      }
      for await (const series of logSchema(this.#options, writer)) {
        count += series;
        const taken = writer.take();
        for (const one of files.filter(({ part }) => taken[part].length > 0)) {
          await one.file.write([taken[one.part]], one.size);
          one.size += taken[one.part].length;
        }
      }
      for (const { file } of files) await file.datasync();
      for (const { path } of files) await disk.rename(path + PARTIAL, path);
      await disk.syncDir(directory);
      return count;
    } finally {
      for (const { file, path } of files) await file.close().finally(() => disk.unlink(path + PARTIAL));
    }
  }
}

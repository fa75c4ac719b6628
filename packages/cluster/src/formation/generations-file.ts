import {
  asRingtideError,
  type Disk,
  hasCode,
  type Logger,
  RingtideError,
  readSealedJson,
  sealedJson,
} from "@ringtide/common";

/**
 * The stored generations (ages). They are not in the identity file, because released versions drop unknown fields when
 * they rewrite it.
 */
export interface StoredGenerations {
  readonly node: string;
  readonly age: number;
  readonly heard: Readonly<Record<string, number>>;
}

/** Two identical files, written one after the other, because a cluster member cannot start without its generations. */
export const GENERATION_FILES = ["ages.json", "ages-copy.json"] as const;

interface Place {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly dataDirectory: string;
}

/** Writes both files durably. */
export async function writeGenerations({ disk, dataDirectory }: Place, generations: StoredGenerations): Promise<void> {
  const bytes = sealedJson({ format: 1, ...generations });
  const paths = GENERATION_FILES.map((name) => `${dataDirectory}/${name}`);
  for (const path of paths) await disk.replaceFile(path, bytes);
}

/**
 * Reads the first readable file. After a crash the second may be older, but it still has every generation that other
 * nodes have seen. Returns undefined if neither exists, and throws DISK_CORRUPT if neither is readable.
 */
export async function readGenerations({ disk, logger, dataDirectory }: Place): Promise<StoredGenerations | undefined> {
  let damage: RingtideError | undefined;
  for (const name of GENERATION_FILES) {
    try {
      const found = await readOne(disk, `${dataDirectory}/${name}`);
      if (found === undefined) continue;
      if (damage !== undefined) logger.warn(`${damage.message}; using ${name} instead`, { code: damage.code });
      return found;
    } catch (error) {
      damage ??= asRingtideError(error);
    }
  }
  if (damage === undefined) return undefined;
  if (!hasCode(damage, "DISK_CORRUPT")) throw damage;
  throw new RingtideError(
    "DISK_CORRUPT",
    `${damage.message}, and ${GENERATION_FILES[1]} is unusable too: restore both from a copy that was made after the node's last stop, or delete both and start the node with add-node.sh --accept-stale, which keeps its data`,
  );
}

async function readOne(disk: Disk, path: string): Promise<StoredGenerations | undefined> {
  const fields = await readSealedJson(disk, path);
  if (fields === undefined) return undefined;
  const { format, node, age: generation, heard } = fields;
  if (format !== 1)
    throw new RingtideError("FORMAT_UNKNOWN", `${path} has format ${String(format)}; this release reads format 1`);
  const isSound = typeof node === "string" && isGeneration(generation) && typeof heard === "object" && heard !== null;
  if (isSound && Object.values(heard).every(isGeneration))
    return { node, age: generation, heard: heard as StoredGenerations["heard"] };
  throw new RingtideError("DISK_CORRUPT", `${path} has no valid generations`);
}

function isGeneration(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

import { resolve } from "node:path";
import { createDisk } from "@ringtide/common/node";

/** Atomically writes a file for `internal_secret_file`, which only its owner can read. */
export function writeSecretFile(path: string, secret: string): Promise<void> {
  return createDisk().replaceFile(resolve(path), Buffer.from(`${secret}\n`), { isPrivate: true });
}

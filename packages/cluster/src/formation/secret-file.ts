import { type Disk, hasCode, RingtideError, readSealedJson, sealedJson } from "@ringtide/common";
import * as v from "valibot";
import { type Secrets, secretInUse } from "./secrets.ts";

/** In the first data directory, whose loss also ends the node's identity. No snapshot or backup includes it. */
export const SECRET_FILE = "secret.json";

const SECRET = v.object({ value: v.string(), serial: v.pipe(v.number(), v.safeInteger()) });
const SECRETS = v.object({
  accepted: v.tupleWithRest([SECRET], SECRET),
  callingId: v.optional(v.string()),
  isOpen: v.boolean(),
  retiredIds: v.array(v.string()),
});

/** Validates secrets from a peer. The error does not quote them. */
export function parseSecrets(value: unknown, source: string): Secrets {
  const result = v.safeParse(SECRETS, value);
  if (!result.success) throw new RingtideError("FRAME_MALFORMED", `${source}: not a list of secrets`);
  return result.output;
}

/** Returns undefined if the directory has no secret file. Throws DISK_CORRUPT or FORMAT_UNKNOWN. */
export async function readSecrets(disk: Disk, dataDirectory: string): Promise<Secrets | undefined> {
  const path = `${dataDirectory}/${SECRET_FILE}`;
  // The message of the JSON parser quotes the content.
  const damage = new RingtideError("DISK_CORRUPT", `${path} is damaged`, { details: { path } });
  const fields = await readSealedJson(disk, path).catch((error: unknown) => {
    throw hasCode(error, "DISK_CORRUPT") ? damage : error;
  });
  if (fields === undefined) return undefined;
  if (fields["format"] !== 1)
    throw new RingtideError(
      "FORMAT_UNKNOWN",
      `${path} has format ${String(fields["format"])}; this release reads format 1`,
    );
  const result = v.safeParse(SECRETS, fields);
  if (!result.success) throw damage;
  return result.output;
}

/** Returns the secret with which the node of a data directory calls the others, or undefined if it has stored none. */
export async function readClusterSecret(disk: Disk, dataDirectory: string): Promise<string | undefined> {
  const secrets = await readSecrets(disk, dataDirectory);
  return secrets === undefined ? undefined : secretInUse(secrets);
}

export function writeSecrets(disk: Disk, dataDirectory: string, secrets: Secrets): Promise<void> {
  return disk.replaceFile(`${dataDirectory}/${SECRET_FILE}`, sealedJson({ format: 1, ...secrets }), {
    isPrivate: true,
  });
}

/** Also deletes the temporary files that a crash has left. */
export async function deleteSecrets(disk: Disk, dataDirectory: string): Promise<void> {
  const names = (await disk.list(dataDirectory)).filter((name) => name.startsWith(SECRET_FILE));
  for (const name of names) await disk.unlink(`${dataDirectory}/${name}`);
  if (names.length > 0) await disk.syncDir(dataDirectory);
}

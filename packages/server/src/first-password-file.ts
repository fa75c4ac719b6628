import { resolve } from "node:path";
import { asRingtideError, checkPassword, RingtideError } from "@ringtide/common";
import { readPasswordFile } from "@ringtide/common/node";
import type { NodeOptions } from "./node-options.ts";

const VARIABLE = "RINGTIDE_ROOT_PASSWORD_FILE";

/**
 * Reads the file that the environment names. A new node tries that at once, before it forms or joins anything. Later
 * starts need the file only while root has no password, so it may be deleted.
 */
export function firstPasswordOption(isNewNode: boolean): Pick<NodeOptions, "firstPassword"> {
  const path = process.env[VARIABLE];
  if (path === undefined) return {};
  const firstPassword = () => read(path);
  if (isNewNode) firstPassword();
  return { firstPassword };
}

function read(path: string): string {
  // More likely a mistake in a script than the wish for an open cluster.
  if (path === "") throw new RingtideError("CONFIG_INVALID_VALUE", `${VARIABLE} is empty: name a file, or unset it`);
  try {
    const password = readPasswordFile(path);
    if (password.trim() === "") throw new RingtideError("CONFIG_INVALID_VALUE", "its first line is empty");
    // Nobody could type what UTF-16 or Latin-1 would be read as.
    if (password.includes("\0") || password.includes("\ufffd"))
      throw new RingtideError("CONFIG_INVALID_VALUE", "it is not saved as UTF-8");
    checkPassword(password);
    return password;
  } catch (error) {
    const { code, message } = asRingtideError(error);
    throw new RingtideError(
      code,
      `${VARIABLE} names ${resolve(path)}, which needs the first password of root in its first line: ${message}`,
      { cause: error },
    );
  }
}

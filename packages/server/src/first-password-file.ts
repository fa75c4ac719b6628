import { resolve } from "node:path";
import { asRingtideError, checkRootPassword, RingtideError } from "@ringtide/common";
import { readPasswordFile } from "@ringtide/common/node";
import type { NodeOptions } from "./node-options.ts";

const VARIABLE = "RINGTIDE_ROOT_PASSWORD_FILE";

/**
 * Returns a reader for the password file named in the environment. A new node reads it immediately, to fail before it
 * forms or joins a cluster. Later starts need the file only while root has no password, so it may be deleted.
 */
export function firstPasswordOption(isNewNode: boolean): Pick<NodeOptions, "firstPassword"> {
  const path = process.env[VARIABLE];
  if (path === undefined) return {};
  const firstPassword = () => read(path);
  if (isNewNode) firstPassword();
  return { firstPassword };
}

function read(path: string): string {
  // An empty variable is more likely a mistake in a script than a request for a cluster without passwords.
  if (path === "")
    throw new RingtideError("CONFIG_INVALID_VALUE", `${VARIABLE} is empty: set it to a file name, or unset it`);
  try {
    const password = readPasswordFile(path);
    if (password.trim() === "") throw new RingtideError("CONFIG_INVALID_VALUE", "its first line is empty");
    // A UTF-16 or Latin-1 file would yield a password that nobody can type.
    if (password.includes("\0") || password.includes("\ufffd"))
      throw new RingtideError("CONFIG_INVALID_VALUE", "it is not saved as UTF-8");
    checkRootPassword(password);
    return password;
  } catch (error) {
    const { code, message } = asRingtideError(error);
    throw new RingtideError(
      code,
      `cannot read the first password for root from line 1 of ${resolve(path)} (${VARIABLE}): ${message}`,
      { cause: error },
    );
  }
}

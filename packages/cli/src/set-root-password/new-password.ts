import { checkRootPassword, RingtideError } from "@ringtide/common";
import { askSecret, hasTerminal, readPasswordFile } from "@ringtide/common/node";

/** Returns a valid new password for root from the file, from RINGTIDE_NEW_PASSWORD or from a prompt. */
export async function newPassword(file: string | undefined): Promise<string> {
  const given = file === undefined ? process.env["RINGTIDE_NEW_PASSWORD"] : readPasswordFile(file);
  if (given !== undefined) {
    checkRootPassword(given);
    return given;
  }
  if (!hasTerminal())
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      "cannot prompt without a terminal: pass the new password with --password-file FILE or in RINGTIDE_NEW_PASSWORD",
    );
  const password = await askSecret("New password for root: ");
  checkRootPassword(password);
  if ((await askSecret("Enter it again: ")) === password) return password;
  throw new RingtideError("ACCESS_INVALID", "the passwords do not match: nothing was changed");
}

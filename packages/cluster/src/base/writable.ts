import { RingtideError } from "@ringtide/common";

/** Throws READ_ONLY after SET SYSTEM TO READONLY. */
export function requireWritable({ isReadOnly }: { readonly isReadOnly: boolean }): void {
  if (isReadOnly) throw new RingtideError("READ_ONLY", "the cluster is read-only until SET SYSTEM TO WRITABLE");
}

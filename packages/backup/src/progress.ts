import { bytesText, RingtideError } from "@ringtide/common";

/** Is told now and then how far the work is. Both numbers may rise. */
export type Progress = (doneBytes: number, totalBytes: number) => void;

/** DISK_FULL when what is to come does not fit. `what` says where. */
export function requireRoom(what: string, neededBytes: number, freeBytes: number): void {
  if (neededBytes <= freeBytes) return;
  const message = `${what} needs ${bytesText(neededBytes)}, and ${bytesText(freeBytes)} are free: make room, and run it again`;
  throw new RingtideError("DISK_FULL", message);
}

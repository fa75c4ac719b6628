import { bytesText, RingtideError } from "@ringtide/common";

/** Receives periodic progress reports. The total may grow too. */
export type Progress = (doneBytes: number, totalBytes: number) => void;

/** Throws DISK_FULL if the needed space is not free. `what` is the subject of the message. */
export function requireRoom(what: string, neededBytes: number, freeBytes: number): void {
  if (neededBytes <= freeBytes) return;
  const message = `${what} needs ${bytesText(neededBytes)}, but only ${bytesText(freeBytes)} is free: free disk space and run the command again`;
  throw new RingtideError("DISK_FULL", message);
}

import { asRingtideError, RingtideError } from "@ringtide/common";
import { type DataDirectories, directoriesOf } from "../base/group-disks.ts";

/** What an operator does about a data directory whose disk is gone for good. */
export function ifLost({ dataDirectory }: DataDirectories, directory: string): string {
  return directory === dataDirectory
    ? "If the disk is lost, so is this node: move its other data directories away, and keep them until add-node.sh --replace has replaced it"
    : `If the disk is lost, remove ${directory} from data_dirs or list a new directory instead: the node then fetches the files from the other replicas`;
}

function advice(places: DataDirectories, directory: string): string {
  return `Check that the disk of the data directory ${directory} is mounted and works, then restart the node. ${ifLost(places, directory)}`;
}

/** The error with which a node exits when one of its data directories fails. */
export function diskFailure(places: DataDirectories, directory: string, what: string, isHung = false): RingtideError {
  return new RingtideError("DISK_IO", `${what}. ${advice(places, directory)}`, { details: { directory, isHung } });
}

/** Adds the data directory and advice to a fatal error of the file system, which by itself only names a file. */
export function withDiskAdvice(places: DataDirectories, error: Error): Error {
  const { code, message, details } = asRingtideError(error);
  const directories = directoriesOf(places);
  const isFailure = code === "DISK_IO" || code === "DISK_DENIED";
  if (code !== "DISK_NOT_FOUND" && !(isFailure && directories.length > 1)) return error;
  const directory = directories.find((one) => message.includes(` ${one}/`) || message.includes(` ${one} `));
  if (directory === undefined || details["directory"] !== undefined) return error;
  return new RingtideError(code, `${message}. ${advice(places, directory)}`, {
    details: { ...details, directory },
    cause: error,
  });
}

/* Finds, reads and replaces a node's alert_receivers_file. */

import { existsSync, lstatSync, readFileSync, statSync } from "node:fs";
import { open, rm } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, resolve } from "node:path";
import { asRingtideError } from "@ringtide/common";
import { createDisk, diskError, protectFile, readConfigFiles } from "@ringtide/common/node";
import { decodeReceivers, MAX_RECEIVERS_FILE_BYTES, parseReceivers } from "@ringtide/session";
import { quickstartDirectory } from "../installation.ts";
import { readState } from "../local-cluster/state.ts";
import { CONF, invalid, STATE } from "../setup/system.ts";

const DEFAULT_NAME = "alert-receivers.json";

export interface Location {
  readonly file: string;
  /** The node is assumed to run as the owner of this directory. */
  readonly home: string;
  /** Whether all nodes read this file, as in a local cluster. */
  readonly isShared: boolean;
}

export function locate(directory: string | undefined, file: string | undefined): Location {
  if (file !== undefined) {
    const parent = dirname(resolve(file));
    return { file: resolve(file), home: parent === CONF ? STATE : parent, isShared: false };
  }
  const home = resolve(directory ?? detectHome());
  const local = readState(home);
  if (local !== undefined)
    return { file: resolve(home, local.flags["alert_receivers_file"] ?? DEFAULT_NAME), home, isShared: true };
  const conf = home === STATE ? CONF : `${home}/conf`;
  const name = existsSync(conf)
    ? readConfigFiles({ directory: conf, flags: {} }).config.alertReceiversFile
    : DEFAULT_NAME;
  return { file: resolve(home, name), home, isShared: false };
}

/** Does not guess, because a file that no node reads would pass the test. */
function detectHome(): string {
  const markers = ["cluster.json", "data/identity.json", DEFAULT_NAME];
  const candidates = new Set([STATE, resolve("."), resolve("ringtide-local"), quickstartDirectory(homedir())]);
  const homes = [...candidates].filter((home) =>
    home === STATE ? existsSync(STATE) : markers.some((marker) => existsSync(`${home}/${marker}`)),
  );
  const [home] = homes;
  if (home !== undefined && homes.length === 1) return home;
  const problem = home === undefined ? "found no node here" : `found nodes in ${homes.join(" and ")}`;
  throw invalid(`${problem}: name the directory of a node or local cluster with --dir, or its file with --file`);
}

/** Returns the text of a valid file, or "" if there is no file yet. */
export function readText({ file }: Location): string {
  try {
    if (!existsSync(dirname(file))) throw invalid("its directory does not exist");
    const stats = lstatSync(file, { throwIfNoEntry: false });
    if (stats === undefined) return "";
    if (!stats.isFile()) throw invalid("it is not a regular file; for a link, pass its target with --file");
    const text = decodeReceivers(readFileSync(file));
    parseReceivers(text);
    return text;
  } catch (error) {
    throw invalid(`cannot change ${file}: ${asRingtideError(error).message}`);
  }
}

interface Access {
  readonly mode: number;
  readonly uid: number;
  /** Whether all users had access before. */
  readonly wasPublic: boolean;
}

/** Replaces the file atomically, and returns who can read it. A file that is already private keeps its permissions. */
export async function writeText({ file, home }: Location, text: string): Promise<Access> {
  if (Buffer.byteLength(text) > MAX_RECEIVERS_FILE_BYTES)
    throw invalid(`${file} would exceed ${MAX_RECEIVERS_FILE_BYTES / 1024} KiB: remove receivers or comments`);
  const temporary = `${file}.${process.pid}.new`;
  try {
    const old = statSync(file, { throwIfNoEntry: false });
    const isPrivate = old !== undefined && (old.mode & 0o007) === 0;
    const mode = isPrivate ? old.mode & 0o770 : 0o600;
    const { uid, gid } = old !== undefined && (isPrivate || old.uid !== 0) ? old : statSync(home);
    const handle = await open(temporary, "wx", 0o600);
    try {
      if (isPrivate || process.getuid?.() === 0) await handle.chown(uid, gid);
      await handle.chmod(mode);
      await protectFile(temporary);
      await handle.writeFile(text);
      await handle.sync();
      await createDisk().rename(temporary, file);
    } finally {
      await handle.close();
      await rm(temporary, { force: true });
    }
    return { mode, uid: statSync(file).uid, wasPublic: old !== undefined && !isPrivate };
  } catch (error) {
    throw diskError("write", file, error);
  }
}

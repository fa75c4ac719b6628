/*
 * The Windows half of scanner.ts: hold-files.ts PORT. It reads paths from that port, one per line. It opens each file
 * exclusively as soon as no other program has it open, and holds it for a while.
 */
import { closeSync, openSync } from "node:fs";
import { connect } from "node:net";
import { createInterface } from "node:readline";

/** libuv's UV_FS_O_EXLOCK, which Node.js does not name. */
const EXCLUSIVE = 0x1000_0000;
const HOLD_MS = 300;
/** A file that stays open, such as the log, is dropped until it changes again. */
const PATIENCE_MS = 300;

/** When each file last changed. */
const pending = new Map<string, number>();

/** Returns false if another program has the file open. */
function hold(path: string): boolean {
  try {
    const file = openSync(path, EXCLUSIVE);
    setTimeout(() => closeSync(file), HOLD_MS);
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // The last two mean that the file has been removed, or is about to be.
    if (code !== "EBUSY" && code !== "ENOENT" && code !== "EPERM") throw error;
    return code !== "EBUSY";
  }
}

const input = connect(Number(process.argv[2]), "127.0.0.1", () => console.log("connected"));
createInterface({ input }).on("line", (path) => pending.set(path, Date.now()));
setInterval(() => {
  for (const [path, changedMs] of pending) if (hold(path) || Date.now() - changedMs > PATIENCE_MS) pending.delete(path);
}, 1);

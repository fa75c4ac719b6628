/**
 * Loaded with `--import`. Makes a program send itself the signal SIGNAL_NAME shortly after the file SIGNAL_AFTER_FILE has
 * appeared. A test that sent the signal from outside could be too late on a busy machine, and find the program finished.
 */
import { existsSync } from "node:fs";

const POLL_MS = 5;
/** Lets the program get ahead of the progress that the file records. */
const POLLS_AFTER_FILE = 10;

let polls = 0;
const timer = setInterval(() => {
  if (!existsSync(process.env["SIGNAL_AFTER_FILE"]) || ++polls < POLLS_AFTER_FILE) return;
  clearInterval(timer);
  process.kill(process.pid, process.env["SIGNAL_NAME"]);
}, POLL_MS).unref();

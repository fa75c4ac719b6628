/* The system's command interpreter: sh, or cmd.exe on Windows. */
import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import { PLATFORM, type Platform } from "./platform.ts";

/** Quotes an argument of a printed command, so that this machine's shell reads it back unchanged. */
export function shellQuoted(argument: string): string {
  return quotedFor(PLATFORM, argument);
}

export function quotedFor(platform: Platform, argument: string): string {
  if (/^[\w./:@=-]+$/.test(argument)) return argument;
  if (platform === "windows") return quotedForCmd(argument);
  // These characters remain special inside double quotes.
  return /["$`\\!]/.test(argument) ? `'${argument.replaceAll("'", "'\\''")}'` : `"${argument}"`;
}

function quotedForCmd(argument: string): string {
  // cmd.exe expands %NAME% even inside quotes. It leaves %"NAME"% alone, because no variable has that name.
  const pieces = /%.*%/.test(argument) ? argument.split("%") : [argument];
  // Backslashes are special only before a quote. A doubled quote, unlike \", keeps cmd.exe inside the quotes.
  const escaped = (piece: string): string => piece.replace(/(?<!\\)\\+(?="|$)/g, "$&$&").replaceAll('"', '""');
  return pieces.map((piece) => `"${escaped(piece)}"`).join("%");
}

export interface PagerSupport {
  /** The pager if $PAGER is not set, or "" for none. */
  readonly defaultCommand: string;
  /** The shell's exit codes when it cannot run a command. */
  readonly notRunCodes: readonly number[];
  readonly start: (command: string, options: SpawnOptions) => ChildProcess;
}

export function pagerSupport(platform: Platform = PLATFORM): PagerSupport {
  if (platform === "windows")
    return {
      // Windows has only `more`, which garbles UTF-8.
      defaultCommand: "",
      notRunCodes: [1, 9009],
      start: (command, options) => spawn(command, { ...options, shell: true }),
    };
  return {
    defaultCommand: "less",
    notRunCodes: [126, 127],
    // Without the trap, Ctrl-C would end sh, while a pager that ignores it still used the terminal.
    start: (command, options) => spawn("sh", ["-c", `trap : INT; ${command}`], options),
  };
}

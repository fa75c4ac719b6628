import { readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { RingtideError } from "@ringtide/common";
import { findFailpoint } from "./catalogue.ts";
import type { Failpoints } from "./failpoints.ts";

/** The failpoint at which the process kills itself. */
export interface Death {
  readonly name: string;
  readonly hit: number;
  /** If set, passes count only after this other failpoint was passed. Use it for a step that has several causes. */
  readonly behind?: string;
}

/** The JSON content of the control file. Omitted fields are off. Each version replaces the previous one. */
export interface Orders {
  /** The report shows this number once the orders have taken effect. */
  readonly version: number;
  readonly die?: Death;
  /** Places whose calls hang. A place is the name of a failpoint without its last word: `log.segment.sync`. */
  readonly hang?: readonly string[];
  /** Makes writes fail as on a full disk. */
  readonly full?: boolean;
}

/** The content of the report file. */
export interface Report {
  readonly pid: number;
  /** Version of the current orders; 0 if there are none yet. */
  readonly version: number;
  /** The failpoint at which the process died. */
  readonly diedAt?: string;
  readonly hits: Readonly<Record<string, number>>;
}

export interface ControlFiles {
  /** The file with the orders. Undefined when only the environment gives orders. */
  readonly control: string | undefined;
  /** The file to which the report is written. */
  readonly report: string | undefined;
}

const POLL_MS = 20;
const REPORT_EVERY_POLLS = 25;

/** Passes orders from the control file to the failpoints, and reports how often each failpoint was passed. */
export class Control {
  readonly #files: ControlFiles;
  #version = 0;
  /** Identifies the last control file that was read. New orders always come as a new file. */
  #seen = "";
  #polls = 0;

  constructor(files: ControlFiles) {
    this.#files = files;
  }

  /** Kills this process with SIGKILL: nothing is flushed or closed. */
  die(name: string, failpoints: Failpoints | undefined): never {
    this.#report(failpoints, name);
    process.kill(process.pid, "SIGKILL");
    throw new RingtideError("INTERNAL", `survived SIGKILL at ${name}`);
  }

  /** Polls the control file until the process ends. */
  start(failpoints: Failpoints): void {
    process.on("exit", () => this.#report(failpoints));
    this.#poll(failpoints);
    setInterval(() => this.#poll(failpoints), POLL_MS).unref();
  }

  #poll(failpoints: Failpoints): void {
    const { control } = this.#files;
    const found = control === undefined ? undefined : statSync(control, { throwIfNoEntry: false });
    const key = found === undefined ? "" : `${found.ino} ${found.mtimeMs}`;
    const isNew = control !== undefined && key !== this.#seen;
    if (isNew) {
      this.#seen = key;
      if (key !== "") this.#obey(JSON.parse(readFileSync(control, "utf8")) as Orders, failpoints);
    }
    if (isNew || this.#polls++ % REPORT_EVERY_POLLS === 0) this.#report(failpoints);
  }

  #obey({ version, die, hang, full }: Orders, failpoints: Failpoints): void {
    this.#version = version;
    if (die === undefined) failpoints.disarm();
    else armChecked(failpoints, die);
    failpoints.hang(hang ?? []);
    failpoints.isFull = full === true;
  }

  #report(failpoints: Failpoints | undefined, diedAt?: string): void {
    const { report } = this.#files;
    if (report === undefined) return;
    const content: Report = {
      pid: process.pid,
      version: this.#version,
      ...(diedAt === undefined ? {} : { diedAt }),
      hits: Object.fromEntries(failpoints?.hits ?? []),
    };
    writeFileSync(`${report}.tmp`, JSON.stringify(content));
    renameSync(`${report}.tmp`, report);
  }
}

/** Arms a failpoint. Rejects a name that is not in the catalog, because a test would wait for it forever. */
export function armChecked(failpoints: Failpoints, { name, hit, behind }: Death): void {
  for (const known of behind === undefined ? [name] : [name, behind])
    if (findFailpoint(known) === undefined)
      throw new RingtideError("CONFIG_INVALID_VALUE", `FAILPOINT '${known}' is not in the catalog`);
  if (!Number.isInteger(hit) || hit < 1)
    throw new RingtideError("CONFIG_INVALID_VALUE", `FAILPOINT_HIT must be a positive integer, not ${hit}`);
  failpoints.arm(name, hit, behind);
}

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, win32 } from "node:path";
import { VERSION } from "@ringtide/common";
import { succeeded } from "../../../support/backups.ts";
import { archiveOf } from "./archives.ts";
import type { Installation } from "./installation.ts";
import { WINE } from "./prerequisites.ts";
import { Program } from "./program.ts";

/** Batch files often mishandle spaces and parentheses. */
const PROGRAMS = "Program Files (x86)";
const INSTALLED = `C:\\${PROGRAMS}\\ringtide-${VERSION}`;

/** Wine would otherwise offer to download Mono and Gecko, and write desktop menus. */
const DISABLED_LIBRARIES = "mscoree,mshtml,winemenubuilder.exe=";

/** The Windows archive in a Wine prefix of its own. The programs are on drive C, and all data is on drive D. */
export class Windows implements Installation {
  static #shared: Promise<Windows> | undefined;
  readonly #home = mkdtempSync(join(tmpdir(), "wine-"));
  readonly #prefix = join(this.#home, "prefix");
  readonly #programs = join(this.#prefix, "drive_c", PROGRAMS);
  readonly #driveD = join(this.#home, "drive_d");

  /** All files of a run share the installation, because a prefix takes 800 MB. The run's watchdog removes it. */
  static shared(): Promise<Windows> {
    Windows.#shared ??= new Windows().#install();
    return Windows.#shared;
  }

  async #install(): Promise<Windows> {
    await succeeded(this.#wine(["wineboot", "--init"], this.#home).finished());
    mkdirSync(this.#driveD);
    symlinkSync(this.#driveD, join(this.#prefix, "dosdevices/d:"));
    this.unpack(archiveOf("win-x64"));
    return this;
  }

  /** Unpacks an archive over the installation. */
  unpack(archive: string): void {
    execFileSync("unzip", ["-q", "-o", archive, "-d", this.#programs]);
  }

  newDirectory(): string {
    return mkdtempSync(join(this.#driveD, "plant data "));
  }

  pathOf(linuxPath: string): string {
    return win32.join("D:\\", relative(this.#driveD, linuxPath));
  }

  /** `cwd` is a Linux path. */
  start(script: string, args: readonly string[], cwd?: string): Program {
    return this.#wine([`${INSTALLED}\\sbin\\${script}.bat`, ...args], cwd);
  }

  /** Runs a batch file of `sbin`, and returns its standard output. Throws unless it exits with 0. */
  async outputOf(script: string, args: readonly string[], cwd?: string): Promise<string> {
    return (await succeeded(this.start(script, args, cwd).finished())).out;
  }

  /** Starts the `ringtide` command. */
  ringtide(args: readonly string[], cwd?: string): Program {
    return this.#wine([`${INSTALLED}\\bin\\ringtide.cmd`, ...args], cwd);
  }

  /** Starts the archive's Node.js, for a Windows program that is not Ringtide's. */
  node(args: readonly string[]): Program {
    return this.#wine([`${INSTALLED}\\node_modules\\.bin\\node.exe`, ...args]);
  }

  #wine(args: readonly string[], cwd = join(this.#programs, `ringtide-${VERSION}`)): Program {
    // Debian's Wine crashes if TMPDIR is set. The watchdog recognizes the processes by their HOME instead.
    const env = {
      ...{ PATH: process.env["PATH"] ?? "", HOME: this.#home, LANG: "C.UTF-8" },
      ...{ WINEPREFIX: this.#prefix, WINEDEBUG: "-all", WINEDLLOVERRIDES: DISABLED_LIBRARIES },
    };
    return new Program(WINE, args, { cwd, env });
  }
}

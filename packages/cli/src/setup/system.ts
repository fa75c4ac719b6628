import { spawnSync } from "node:child_process";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { RingtideError } from "@ringtide/common";
import { requireServiceSupport, shellQuoted } from "@ringtide/common/node";
import { say } from "@ringtide/program";
import { HOME } from "../installation.ts";

/* The user, directories and units of Ringtide's systemd services. The paths are those of the units in conf/systemd. */

export const USER = "ringtide";
export const CONF = "/etc/ringtide";
export const STATE = "/var/lib/ringtide";
export const BACKUP_KEY = `${CONF}/backup.key`;

const UNITS = "/etc/systemd/system";
/** Where systemd looks for a command. */
const SERVICE_PATH = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin"];
/** The units hide these directories with ProtectHome and PrivateTmp. */
const HIDDEN = /^\/(home|root|run\/user|tmp|var\/tmp)(\/|$)/;

export const invalid = (message: string): RingtideError => new RingtideError("CONFIG_INVALID_VALUE", message);

/** Runs a command, and returns its output. */
export function command(program: string, ...args: readonly string[]): string {
  const { status, stdout, stderr, error } = spawnSync(program, args, { encoding: "utf8" });
  if (status === 0) return stdout.trim();
  throw new RingtideError("SETUP_FAILED", `${[program, ...args].join(" ")} failed: ${error?.message ?? stderr.trim()}`);
}

export const succeeds = (program: string, ...args: readonly string[]): boolean =>
  spawnSync(program, args, { stdio: "ignore" }).status === 0;

/** Throws unless this process can install services, and these can run this installation. */
export function requireSystemd(): void {
  requireServiceSupport(HOME);
  if (!existsSync("/run/systemd/system"))
    throw new RingtideError("SETUP_FAILED", "this machine does not run systemd: use start-node.sh --single instead");
  if (process.getuid?.() !== 0) throw new RingtideError("SETUP_FAILED", "only root can install services: use sudo");
  const own = realpathSync(`${HOME}/bin/ringtide`);
  if (HIDDEN.test(own))
    throw new RingtideError(
      "SETUP_FAILED",
      `services cannot read ${HOME}: unpack the archive in /opt, or use npm install -g --prefix /usr/local (see docs/install.md)`,
    );
  const found = SERVICE_PATH.map((directory) => `${directory}/ringtide`).find((path) => existsSync(path));
  if (found === undefined || realpathSync(found) !== own)
    throw new RingtideError(
      "SETUP_FAILED",
      `systemd would find ${found ?? "no command ringtide"} instead of this installation: run ln -sf ${shellQuoted(own)} ${found ?? "/usr/local/bin/ringtide"}`,
    );
}

/** Creates the user of a service if it is missing. Throws if that user cannot run this installation. */
export function addSystemUser(name: string, home: string): void {
  const login = ["--home-dir", home, "--no-create-home", "--shell", "/usr/sbin/nologin"];
  if (!succeeds("id", name)) command("useradd", "--system", "--user-group", ...login, name);
  // An archive that was unpacked without root's rights keeps the umask of its user.
  const user = { uid: Number(command("id", "-u", name)), gid: Number(command("id", "-g", name)) };
  if (spawnSync("test", ["-x", `${HOME}/bin/ringtide`], user).status === 1)
    throw new RingtideError(
      "SETUP_FAILED",
      `the system user ${name} cannot read ${HOME}: run chmod -R a+rX ${shellQuoted(HOME)}, and check its parent directories`,
    );
}

export function createUser(): void {
  addSystemUser(USER, STATE);
  command("install", "-d", "-g", USER, "-m", "0750", CONF);
  command("install", "-d", "-o", USER, "-g", USER, "-m", "0750", STATE);
}

/** Replaces a file with one that others cannot read. `owner` is an argument of chown. */
export function writePrivate(path: string, text: string, owner: string, mode: "0600" | "0640"): void {
  rmSync(path, { force: true });
  writeFileSync(path, text, { mode: 0o600, flag: "wx" });
  command("chown", owner, path);
  command("chmod", mode, path);
}

/** Resolves symbolic links, which chown and the units would not follow. The last name need not exist. */
export function realPathOf(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  return existsSync(dirname(path)) ? join(realpathSync(dirname(path)), basename(path)) : path;
}

/** Throws unless a unit can name and reach this real path. */
export function checkDirectory(path: string): void {
  if (HIDDEN.test(path))
    throw invalid(`services cannot reach ${path}: choose a directory outside of home and temporary directories`);
  if (/["'\\%$\p{Cc}]/u.test(path))
    throw invalid(`${path}: choose a directory without quotes, \\, % and $ in its name`);
  if (!existsSync(dirname(path)))
    throw new RingtideError("DISK_NOT_FOUND", `${dirname(path)} does not exist: mount or create it`);
}

export const isEmpty = (path: string): boolean => !existsSync(path) || readdirSync(path).length === 0;

/** Creates the directory if it is missing, and gives it and its files to the services' user. */
export function giveDirectory(path: string): void {
  mkdirSync(path, { recursive: true, mode: 0o750 });
  command("chown", "-R", `${USER}:${USER}`, path);
}

/** The lines of a drop-in that let a service write to these directories, once their disks are mounted. */
export function accessTo(directories: readonly string[]): string {
  const list = directories.map((directory) => `"${directory}"`).join(" ");
  return `[Unit]\nRequiresMountsFor=${list}\n\n[Service]\nReadWritePaths=${list}\n`;
}

/** Like `accessTo`, but the service also starts without these directories. WantsMountsFor would need systemd 256. */
export function optionalAccessTo(directories: readonly string[]): string {
  const mounts = command("systemd-escape", "--path", "--suffix=mount", ...new Set(directories.flatMap(withParents)));
  const list = directories.map((directory) => `"-${directory}"`).join(" ");
  return `[Unit]\nAfter=${mounts}\n\n[Service]\nReadWritePaths=${list}\n`;
}

function withParents(path: string): readonly string[] {
  return path === "/" ? [] : [path, ...withParents(dirname(path))];
}

/** Copies a shipped unit. A different file of that name is kept beside it. */
export function installUnit(unit: string): void {
  const path = `${UNITS}/${unit}`;
  const shipped = readFileSync(`${HOME}/conf/systemd/${unit}`, "utf8");
  if (existsSync(path) && readFileSync(path, "utf8") !== shipped) {
    copyFileSync(path, `${path}.old`);
    say(`replacing ${path}; the previous file is ${path}.old`);
  }
  writeFileSync(path, shipped);
}

export const dropInPath = (unit: string, name: string): string => `${UNITS}/${unit}.d/${name}.conf`;

/** Writes a drop-in file of a unit, or removes it if there is no text. */
export function setDropIn(unit: string, name: string, text?: string): void {
  const path = dropInPath(unit, name);
  if (text === undefined) {
    rmSync(path, { force: true });
    return;
  }
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

export const propertyOf = (unit: string, name: string): string =>
  command("systemctl", "show", "--value", "--property", name, unit);

/** Returns the last lines that one run of a unit has printed. */
export function outputOf(invocation: string, lines = 1000): string {
  command("journalctl", "--sync");
  return command("journalctl", "-q", "-o", "cat", "-n", `${lines}`, `_SYSTEMD_INVOCATION_ID=${invocation}`);
}

export const lastLineOf = (invocation: string): string => outputOf(invocation, 1);

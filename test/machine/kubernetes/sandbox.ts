import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { atExit } from "../../robustness/support/at-exit.ts";
import { type Finished, PROJECT } from "../../support/scripts.ts";

/** Substitutes for the image: the host's programs, and this checkout at the path of the installed package. */
const IMAGE: readonly Mount[] = [
  ...["/bin", "/lib", "/lib64", "/usr"].filter(existsSync).map((path) => ({ from: path, at: path, readOnly: true })),
  { from: PROJECT, at: "/opt/ringtide", readOnly: true },
];
const PATH = "/opt/ringtide/bin:/usr/bin:/bin";

export interface Mount {
  readonly from: string;
  readonly at: string;
  readonly readOnly: boolean;
}

export interface SandboxOptions {
  /** A directory from `makeRoot`. The user cannot write anywhere in it. */
  readonly root: string;
  /** The command that enters the network of the pod. */
  readonly network: readonly string[];
  /** Parent directories come first. */
  readonly mounts: readonly Mount[];
  readonly user: number;
  readonly group: number;
  readonly workingDir: string;
  readonly env: Readonly<Record<string, string>>;
  readonly command: readonly string[];
}

/** Creates the root directory of the containers. They resolve names only through its `etc/hosts`, without DNS. */
export function makeRoot(root: string): void {
  for (const directory of ["etc", "dev", "proc"]) mkdirSync(`${root}/${directory}`, { recursive: true });
  writeFileSync(`${root}/etc/nsswitch.conf`, "hosts: files\n");
  writeFileSync(`${root}/etc/passwd`, "ringtide:x:1000:1000::/ringtide:/bin/sh\n");
}

const quoted = (word: string) => `'${word.replaceAll("'", "'\\''")}'`;

function scriptOf({ root, mounts, user, group, workingDir, env, command }: SandboxOptions): string {
  const variables = Object.entries({ PATH, HOME: "/ringtide", ...env }).map(([name, value]) => `${name}=${value}`);
  return [
    ...[...IMAGE, ...mounts].flatMap(({ from, at, readOnly }) => [
      ["mkdir", "-p", root + at],
      ["mount", "-o", readOnly ? "bind,ro" : "bind", from, root + at],
    ]),
    ["mount", "--rbind", "/dev", `${root}/dev`],
    ["mount", "-t", "proc", "proc", `${root}/proc`],
    [
      ...["exec", "unshare", "--root", root, "--wd", workingDir],
      ...["setpriv", `--reuid=${user}`, `--regid=${group}`, "--clear-groups", "--no-new-privs", "--bounding-set=-all"],
      ...["--pdeathsig=keep", "env", "-i", ...variables, ...command],
    ],
  ]
    .map((words) => words.map(quoted).join(" "))
    .join("\n");
}

/** A container without an engine: process 1 of its own namespaces, with its own root, and without privileges. */
export class Sandbox {
  out = "";
  err = "";
  readonly finished: Promise<Finished>;
  readonly #parent: ChildProcess;

  constructor(options: SandboxOptions) {
    const unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-ec", scriptOf(options)];
    const [command = "", ...args] = [...options.network, ...unshare];
    const parent = spawn(command, args, { stdio: ["ignore", "pipe", "pipe"] });
    parent.stdout.setEncoding("utf8").on("data", (text: string) => {
      this.out += text;
    });
    parent.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.err += text;
    });
    this.#parent = parent;
    const settled = atExit(() => parent.kill("SIGKILL"));
    this.finished = once(parent, "close").then(([code]) => {
      settled();
      return { code: code as number | null, out: this.out, err: this.err };
    });
  }

  get runs(): boolean {
    return this.#parent.exitCode === null && this.#parent.signalCode === null;
  }

  /** Sends SIGTERM to process 1, and SIGKILL after the grace period. */
  async stop(graceMs: number): Promise<Finished> {
    const { pid } = this.#parent;
    const first = this.runs ? readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim() : "";
    if (first !== "") process.kill(Number(first), "SIGTERM");
    const timer = setTimeout(() => this.#parent.kill("SIGKILL"), graceMs);
    return this.finished.finally(() => clearTimeout(timer));
  }

  kill(): Promise<Finished> {
    this.#parent.kill("SIGKILL");
    return this.finished;
  }
}

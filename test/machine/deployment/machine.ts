import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { PROJECT } from "../../support/scripts.ts";

const run = promisify(execFile);

/** The links to services that start at boot. */
const WANTED = "/etc/systemd/system/multi-user.target.wants";
/** Directories that each machine overlays with its own changes. Unchanged files come from the host. */
const OWN = ["/etc", "/usr/local", "/var"];
/** The installed project. It is not below node_modules, because Node.js does not run TypeScript there. */
const INSTALLED = "/usr/local/lib/ringtide";

/** A stub for `npm install -g`, which links the package and its command. */
const NPM = `#!/bin/bash
set -e
modules=/usr/local/lib/node_modules
case "$1" in
  root) echo $modules ;;
  install)
    mkdir -p $modules
    ln -sfn ${INSTALLED} $modules/ringtide
    ln -sfn ${INSTALLED}/bin/ringtide /usr/local/bin/ringtide ;;
esac
`;
const SYSTEMCTL = `#!/bin/bash
[ "$1" != daemon-reload ] || exit 0
exec ${INSTALLED}/node_modules/.bin/node ${INSTALLED}/test/machine/deployment/systemctl.ts "$@"
`;

/**
 * A simulated machine with its own network, processes and system directories, connected to the bridge `br0`. It can be
 * shut down and booted.
 */
export class Machine {
  readonly address: string;
  readonly #directory: string;
  readonly #port: string;
  #init: ChildProcess | undefined;

  constructor(address: string, directory: string) {
    this.address = address;
    this.#directory = directory;
    this.#port = `m${address.split(".").at(-1)}`;
  }

  async boot(): Promise<void> {
    const layers = OWN.map((path) => {
      const [own, work] = ["own", "work"].map((kind) => `${this.#directory}/${kind}${path}`);
      for (const each of [own ?? "", work ?? ""]) mkdirSync(each, { recursive: true });
      return `mount -t overlay overlay -o lowerdir=${path},upperdir=${own},workdir=${work} ${path}`;
    });
    this.#install("sbin/npm", NPM);
    this.#install("sbin/systemctl", SYSTEMCTL);
    mkdirSync(`${this.#directory}/own/usr/local/lib/ringtide`, { recursive: true });
    const script = [
      "set -e",
      ...layers,
      "mount -t tmpfs tmpfs /run",
      `mount --bind ${PROJECT} ${INSTALLED}`,
      "ip link set lo up",
      "echo up",
      "while true; do sleep 1000 & wait; done",
    ].join("\n");
    const init = spawn(
      "unshare",
      ["--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child", "bash", "-c", script],
      { stdio: ["ignore", "pipe", "inherit"] },
    );
    this.#init = init;
    await Promise.race([
      once(init.stdout, "data"),
      once(init, "exit").then(() => Promise.reject(new Error("no boot"))),
    ]);
    await this.#plugIn();
    if (existsSync(`${this.#directory}/own${WANTED}/ringtide.service`)) await this.run("systemctl start ringtide");
  }

  #install(file: string, text: string): void {
    const path = `${this.#directory}/own/usr/local/${file}`;
    if (existsSync(path)) return;
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    chmodSync(path, 0o755);
  }

  async #plugIn(): Promise<void> {
    const ip = (text: string) => run("ip", text.split(" "));
    await ip(`link add ${this.#port} type veth peer name eth0 netns ${await this.#pid()}`);
    await ip(`link set ${this.#port} master br0 up`);
    await this.run(`ip addr add ${this.address}/24 dev eth0 && ip link set eth0 up`);
  }

  /** The pid of the first process in the machine. */
  async #pid(): Promise<string> {
    const { stdout } = await run("pgrep", ["-P", String(this.#init?.pid)]);
    return stdout.trim();
  }

  /** Runs a script as root on the machine. Returns its output. */
  async run(script: string): Promise<string> {
    const enter = ["-t", await this.#pid(), "--net", "--mount", "--pid", "bash", "-ec", script];
    const env = { PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", HOME: "/root" };
    const { stdout } = await run("nsenter", enter, { cwd: "/", env });
    return stdout;
  }

  /** Disconnects the machine. Packets in both directions are dropped silently. */
  async unplug(): Promise<void> {
    await run("ip", ["link", "set", this.#port, "nomaster"]);
  }

  async plugInAgain(): Promise<void> {
    await run("ip", ["link", "set", this.#port, "master", "br0"]);
  }

  /** Stops the service, then ends everything else. */
  async shutDown(): Promise<void> {
    await this.run("systemctl stop ringtide");
    this.#init?.kill("SIGKILL");
    await once(this.#init ?? process, "exit");
  }
}

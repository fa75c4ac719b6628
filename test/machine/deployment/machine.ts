import { type ChildProcess, execFile, execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { promisify } from "node:util";
import { eventually } from "@ringtide/testkit/testing";

const run = promisify(execFile);

/** The parent of the machines' cgroups. `follow` sets it. */
const CGROUP = process.env["SITE_CGROUP"] ?? "";

const ENVIRONMENT = {
  PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
  HOME: "/root",
  LANG: "C.UTF-8",
  // The machines cannot reach a registry.
  npm_config_offline: "true",
  npm_config_cache: "/root/npm-cache",
  npm_config_registry: process.env["SITE_REGISTRY"],
};

/** Creates the network of the machines, on which this process has 10.0.0.254, and the space for their disks. */
export function prepareSite(): void {
  const script = `
    mount -t tmpfs tmpfs /mnt && mount -t tmpfs tmpfs /run && mount -t cgroup2 cgroup2 /sys/fs/cgroup
    ip link set lo up && ip link add br0 type bridge && ip link set br0 up && ip addr add 10.0.0.254/24 dev br0`;
  execFileSync("bash", ["-ec", script], { stdio: "inherit" });
}

let machineCount = 0;

/**
 * A container that boots systemd, connected to the bridge `br0`. Its disk is an overlay on the host's root directory,
 * without the host's services. The archives are in root's home directory, where commands run. It has Node.js and npm,
 * with the host's cache, only if `hasNpm` is set.
 */
export class Machine {
  readonly address: string;
  /** Its root directory, as this process sees it. */
  readonly root: string;
  readonly #name = `m${++machineCount}`;
  #container: ChildProcess | undefined;

  constructor(address: string, { hasNpm = false } = {}) {
    this.address = address;
    const name = this.#name;
    const [root, changes, work] = [`/mnt/${name}/root`, `/mnt/${name}/changes`, `/mnt/${name}/work`];
    this.root = root;
    for (const directory of [root, changes, work]) mkdirSync(directory, { recursive: true });
    const [cache, cacheChanges, cacheWork] = [`${root}/root/npm-cache`, `${changes}-npm`, `${work}-npm`];
    const withNpm = `mkdir -p ${cache} ${cacheChanges} ${cacheWork}
      mount -t overlay overlay -o "lowerdir=$SITE_NPM_CACHE,upperdir=${cacheChanges},workdir=${cacheWork}" ${cache}`;
    const withoutNpm = `rm -f ${root}/usr/{,local/}bin/{node,nodejs,npm,npx}`;
    const script = `
      mount -t overlay overlay -o lowerdir=/,upperdir=${changes},workdir=${work} ${root}
      rm -rf ${root}/etc/systemd/system/* ${root}/etc/rc?.d ${root}/etc/fstab ${root}/{etc,opt,var/lib}/ringtide
      echo ${randomBytes(16).toString("hex")} >${root}/etc/machine-id
      cp "$SITE_ARCHIVES"/*-linux-x64.tar.gz ${root}/root/
      ${hasNpm ? withNpm : withoutNpm}
      ip netns add ${name}
      ip link add ${name} type veth peer name eth0 netns ${name}
      ip link set ${name} master br0 up
      ip -n ${name} addr add ${address}/24 dev eth0 && ip -n ${name} link set eth0 up && ip -n ${name} link set lo up`;
    execFileSync("bash", ["-ec", script], { stdio: "inherit" });
  }

  async boot(): Promise<void> {
    // nspawn uses the cgroup that it is started in, so each boot needs its own.
    const cgroup = `/sys/fs/cgroup${CGROUP}/${this.#name}-${randomBytes(4).toString("hex")}`;
    const flags = `--quiet --register=no --keep-unit --link-journal=no --console=passive --machine=${this.#name}`;
    const script = `mkdir -p ${cgroup} && echo $$ >${cgroup}/cgroup.procs
      exec systemd-nspawn ${flags} --directory=${this.root} --network-namespace-path=/run/netns/${this.#name} \\
        --boot -- systemd.unit=multi-user.target`;
    const logFile = `/mnt/${this.#name}/boot.log`;
    const log = openSync(logFile, "w");
    this.#container = spawn("bash", ["-ec", script], { stdio: ["ignore", log, log] });
    closeSync(log);
    await eventually(`${this.address} has booted`, async () => {
      if (this.#container?.exitCode !== null)
        throw new Error(`${this.address} does not boot: ${readFileSync(logFile, "utf8")}`);
      // Until nspawn has started systemd, its child still has the host's root directory.
      if (this.#initPid() === undefined) return false;
      return /^(running|degraded)/.test(await this.run("systemctl is-system-running 2>&1 || true"));
    });
  }

  #initPid(): string | undefined {
    const { pid } = this.#container ?? {};
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ");
    return children.find((child) => child !== "" && commandOf(child) === "systemd");
  }

  #enter(...command: readonly string[]): string[] {
    const pid = this.#initPid();
    if (pid === undefined) throw new Error(`${this.address} is not running`);
    return ["--target", pid, "--all", "env", "--chdir=/root", ...command];
  }

  /** Runs a script as root on the machine. Returns its standard output. */
  async run(script: string): Promise<string> {
    const { stdout } = await run("nsenter", this.#enter("bash", "-ec", script), { env: ENVIRONMENT });
    return stdout;
  }

  /**
   * Runs a script on a terminal, and types an answer whenever the output ends with a prompt. Returns all output. The
   * answers are used in order, and the last one is repeated.
   */
  async type(script: string, ...answers: readonly string[]): Promise<{ code: number; out: string }> {
    const env = { ...ENVIRONMENT, SHELL: "/bin/bash", TERM: "dumb", npm_config_progress: "false" };
    const child = spawn("nsenter", this.#enter("script", "-qec", `set -e\n${script}`, "/dev/null"), { env });
    const left = [...answers];
    let out = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      out += text.replaceAll("\r", "");
      if (/(password|again|secret)[^\n]*: $|> $/i.test(out))
        child.stdin.write(`${left.length > 1 ? left.shift() : left[0]}\n`);
    });
    const [code] = await once(child, "close");
    return { code, out };
  }

  /** Disconnects the machine. Packets in both directions are dropped silently. */
  async unplug(): Promise<void> {
    await run("ip", ["link", "set", this.#name, "nomaster"]);
  }

  async plugInAgain(): Promise<void> {
    await run("ip", ["link", "set", this.#name, "master", "br0"]);
  }

  /** Shuts the machine down. nspawn takes SIGTERM as the power button. */
  async shutDown(): Promise<void> {
    const container = this.#container;
    if (container === undefined) throw new Error(`${this.address} is not running`);
    container.kill("SIGTERM");
    await once(container, "exit");
  }
}

function commandOf(pid: string): string | undefined {
  try {
    return readFileSync(`/proc/${pid}/comm`, "utf8").trim();
  } catch {
    // The process has exited since it was listed.
    return undefined;
  }
}

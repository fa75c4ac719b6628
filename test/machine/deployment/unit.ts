import { readdirSync, readFileSync } from "node:fs";

const UNITS = "/etc/systemd/system";
/** systemd's search path for programs. */
const PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/** The directories that systemd creates for a service, by their key in the unit. */
const MADE = { StateDirectory: "/var/lib", CacheDirectory: "/var/cache", LogsDirectory: "/var/log" };

/** The settings of a service, from its unit and its drop-ins. The last value of a key wins. */
export class Unit {
  readonly name: string;
  readonly #values = new Map<string, string>();
  readonly #environment: string[] = [];

  constructor(name: string) {
    this.name = name;
    const extras = `${UNITS}/${name}.service.d`;
    const files = [`${UNITS}/${name}.service`, ...readdirSafely(extras).map((file) => `${extras}/${file}`)];
    for (const line of files.flatMap((file) => readFileSync(file, "utf8").split("\n"))) {
      const [, key = "", value = ""] = /^(\w+)=(.*)$/.exec(line) ?? [];
      if (key === "Environment") this.#environment.push(value);
      else if (key !== "") this.#values.set(key, value);
    }
  }

  get(key: string): string {
    const value = this.#values.get(key);
    if (value === undefined) throw new Error(`${this.name}.service does not say ${key}`);
    return value;
  }

  /** The file for standard output. A plain file substitutes for the journal. */
  get log(): string {
    return (this.#values.get("StandardOutput") ?? "").replace(/^append:/, "") || this.journal;
  }

  get journal(): string {
    return `/var/log/journal-of-${this.name}`;
  }

  /** The directories that systemd would create for the service. */
  get #directories(): { readonly path: string; readonly mode: string }[] {
    return Object.entries(MADE).flatMap(([key, above]) => {
      const name = this.#values.get(key);
      return name === undefined ? [] : [{ path: `${above}/${name}`, mode: this.#values.get(`${key}Mode`) ?? "0755" }];
    });
  }

  /** A script that creates these directories. */
  get preparation(): string {
    const owner = `-o ${this.get("User")} -g ${this.get("Group")}`;
    return this.#directories.map(({ path, mode }) => `install -d ${owner} -m ${mode} ${path}`).join(" && ");
  }

  /** The directories that the service may write to. */
  get #writable(): string[] {
    const extra = this.#values.get("ReadWritePaths")?.split(" ") ?? [];
    return [...this.#directories.map(({ path }) => path), ...extra];
  }

  /** A script that runs the service like systemd: with a read-only system, its limits, user and environment. */
  get script(): string {
    const [user, group] = [this.get("User"), this.get("Group")];
    if (this.get("ProtectSystem") !== "strict") throw new Error("only ProtectSystem=strict is known here");
    return [
      "set -e",
      ...this.#writable.map((path) => `mount --bind ${path} ${path}`),
      "for each in / /etc /usr/local /var; do mount -o remount,bind,ro $each; done",
      "mount -t tmpfs tmpfs /tmp",
      `umask ${this.get("UMask")}`,
      // A container may not be allowed to raise the limit.
      `ulimit -n ${this.get("LimitNOFILE")} || ulimit -n "$(ulimit -Hn)"`,
      "cd /",
      `exec env -i PATH=${PATH} HOME=/var/lib/ringtide USER=${user} LOGNAME=${user} ${this.#environment.join(" ")} \\`,
      `  setpriv --reuid ${user} --regid ${group} --init-groups --no-new-privs --bounding-set=-all --inh-caps=-all \\`,
      `  ${this.get("ExecStart")}`,
    ].join("\n");
  }
}

function readdirSafely(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch {
    return []; // there are no drop-ins
  }
}

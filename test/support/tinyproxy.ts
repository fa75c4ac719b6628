import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { eventually, freePort } from "@ringtide/testkit/testing";

export const hasTinyproxy = spawnSync("tinyproxy", ["-v"]).status === 0;
if (!hasTinyproxy) {
  const problem = "cannot test connections through a proxy: tinyproxy is not on the PATH";
  if (process.env["TINYPROXY"] === "required") throw new Error(problem);
  console.warn(`SKIPPED: ${problem}`);
}

interface TinyproxyOptions {
  readonly directory: string;
  readonly user: string;
  readonly password: string;
  /** The only port to which the proxy opens tunnels. */
  readonly connectPort: number;
}

/** A tinyproxy process on loopback that requires a login. */
export class Tinyproxy {
  readonly port: number;
  readonly #file: string;
  #child: ChildProcess | undefined;
  #log = "";

  private constructor(port: number, file: string) {
    this.port = port;
    this.#file = file;
  }

  /** Writes the configuration. `start` starts the process. */
  static async create({ directory, user, password, connectPort }: TinyproxyOptions): Promise<Tinyproxy> {
    const proxy = new Tinyproxy(await freePort(), `${directory}/tinyproxy.conf`);
    const listening = [`Port ${proxy.port}`, "Listen 127.0.0.1", "Timeout 600", "LogLevel Info"];
    const rules = [`BasicAuth ${user} ${password}`, `ConnectPort ${connectPort}`];
    writeFileSync(proxy.#file, `${[...listening, ...rules].join("\n")}\n`);
    return proxy;
  }

  /** The targets of all CONNECT requests so far, each once. */
  get targets(): string[] {
    return [...new Set(Array.from(this.#log.matchAll(/: CONNECT (\S+)/g), ([, target = ""]) => target))];
  }

  async start(): Promise<void> {
    const child = spawn("tinyproxy", ["-d", "-c", this.#file], { stdio: ["ignore", "pipe", "pipe"] });
    this.#child = child;
    const from = this.#log.length;
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (text) => {
        this.#log += text;
      });
    await eventually("tinyproxy listens", () => {
      if (child.exitCode !== null) throw new Error(`tinyproxy ended:\n${this.#log}`);
      return this.#log.includes("Accepting connections", from);
    });
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    child.kill("SIGKILL");
    await once(child, "close");
  }
}

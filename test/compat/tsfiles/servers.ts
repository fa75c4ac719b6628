import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, cpSync, globSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { compile, fetchJars, JVM, KIT, run } from "./libraries.ts";
import { linesOf, writeExpected } from "./points.ts";
import { HOST, PORTS, RELEASES, type Release, type Settings } from "./releases.ts";

export interface Folder {
  readonly name: string;
  readonly release: Release;
  readonly kind: "" | "merged" | "us" | "properties";
}

export const FOLDERS: readonly Folder[] = RELEASES.flatMap((release) =>
  (["", "merged", "us", "properties"] as const).map((kind) => ({
    name: release.name + (kind && `-${kind}`),
    release,
    kind,
  })),
).filter(({ name }) => name !== "1.0.1-us" && name !== "1.0.1-properties");

const KEPT = "data/**/{*.tsfile,*.resource,*.mods,*.mods2,system.properties,*-system.properties}";
const OF_SCHEMA = "data/**/{mlog.bin,tlog.txt,mtree.snapshot,tlog.txt.snapshot}";
/** The default consensus protocol of schema regions. It writes snapshots. */
const RATIS = "org.apache.iotdb.consensus.ratis.RatisConsensus";
const OPENED = ["java.lang", "java.nio", "java.io", "java.net", "java.util", "java.util.concurrent", "sun.nio.ch"];

async function freePorts(): Promise<number[]> {
  const servers = Array.from({ length: PORTS }, () => createServer().listen(0, HOST));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}

async function isOpen(port: number): Promise<boolean> {
  const socket = connect(port, HOST);
  try {
    await once(socket, "connect");
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

async function until(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
  for (const end = Date.now() + 45_000; !(await holds()); await sleep(250)) {
    if (Date.now() > end) throw new Error(`Waited in vain for ${what}.`);
  }
}

function statementsOf(file: string, release: Release): string[] {
  const lines = linesOf(readFileSync(join(KIT, "statements", file), "utf8")).filter((line) => !line.startsWith("--"));
  return lines.flatMap((line) => {
    const [, majors, from = "0", to = "0", text = ""] = /^(?:\[(.*?)\] )?(?:\{(\d+)\.\.(\d+)\} )?(.*)/.exec(line) ?? [];
    if (majors?.includes(release.name.charAt(0)) === false) return [];
    const numbers = Array.from({ length: Number(to) - Number(from) + 1 }, (_, at) => Number(from) + at);
    // Without a ConfigNode, 1.0 cannot respond to an INSERT outside a batch.
    const prefix = release.name.startsWith("1") && text.startsWith("INSERT") ? "BATCH " : "";
    return numbers.map((number) => prefix + text.replaceAll("$", String(number)));
  });
}

/** A server of one release, in its own directory. */
class Server {
  readonly #release: Release;
  readonly #home: string;
  readonly #classPath: string;
  readonly #ports: readonly number[];
  readonly #children: ChildProcess[] = [];

  constructor(release: Release, home: string, classPath: string, ports: readonly number[]) {
    this.#release = release;
    this.#home = home;
    this.#classPath = classPath;
    this.#ports = ports;
    process.on("exit", () => {
      for (const child of this.#children) child.kill("SIGKILL");
    });
  }

  async start(isCompacting: boolean, more: Settings = {}): Promise<void> {
    const conf = join(this.#home, "conf");
    const settings = Object.entries({ ...this.#release.settings(this.#ports, isCompacting), ...more });
    const text = settings.map(([key, value]) => `${key}=${value}\n`).join("");
    mkdirSync(conf, { recursive: true });
    for (const file of this.#release.files) writeFileSync(join(conf, file), text);
    // Relative, so that no file of the server names the temporary directory.
    const places = ["IOTDB", "CONFIGNODE", "TSFILE"].flatMap((name) => [`-D${name}_HOME=.`, `-D${name}_CONF=conf`]);
    const opens = OPENED.map((name) => `--add-opens=java.base/${name}=ALL-UNNAMED`);
    const flags = ["-Xmx1g", ...JVM, ...places, ...opens, "-Dlogback.configurationFile=conf/logback.xml"];
    cpSync(join(KIT, "java/logback.xml"), join(conf, "logback.xml"));
    for (const { main, port } of this.#release.processes) {
      const log = openSync(join(this.#home, `${main[0]}.log`), "a");
      const child = spawn("java", [...flags, "-cp", this.#classPath, ...main], {
        cwd: this.#home,
        stdio: ["ignore", log, log],
      });
      closeSync(log);
      this.#children.push(child);
      await until(`the port of ${main[0]}`, () => {
        if (child.exitCode !== null) throw new Error(`${main[0]} has ended.`);
        return isOpen(this.#ports[port] ?? 0);
      });
    }
  }

  async stop(): Promise<void> {
    for (const child of this.#children.toReversed()) {
      if (child.exitCode !== null || child.signalCode !== null) continue;
      const timer = setTimeout(() => child.kill("SIGKILL"), 10_000);
      child.kill();
      await once(child, "exit");
      clearTimeout(timer);
    }
  }

  /** Runs statements, and then returns all points of the tree model, or of the given table-model databases. */
  async ask(statements: readonly string[], ...databases: string[]): Promise<string[]> {
    const [input, output] = [join(this.#home, "statements"), join(this.#home, "points")];
    writeFileSync(input, statements.map((line) => `${line}\n`).join(""));
    const flags = ["-Xmx256m", ...JVM, "-Dlogback.configurationFile=conf/logback.xml", "-cp", this.#classPath];
    const words = [
      `-Dwhere=${this.#release.where ?? ""}`,
      "Client",
      String(this.#ports[0]),
      input,
      output,
      ...databases,
    ];
    const { stdout } = await run("java", [...flags, ...words], { cwd: this.#home, timeout: 180_000 });
    const refused = linesOf(stdout).filter((line) => line.startsWith("@"));
    if (refused.length > 0) throw new Error(`Statements were refused:\n${refused.join("\n")}`);
    return linesOf(readFileSync(output, "utf8"));
  }
}

/** Restarts the server with compaction on, waits until the files stop changing, and restarts it with compaction off. */
async function compact(server: Server, release: Release, home: string): Promise<void> {
  const files = () => globSync("data/**/{sequence,unsequence}/**/*.*", { cwd: home }).sort().join();
  const tsFiles = () => globSync("data/**/*.tsfile", { cwd: home }).length;
  const before = tsFiles();
  await server.stop();
  await server.start(true);
  await server.ask(statementsOf("merge.sql", release));
  await until("a compaction", async () => {
    const earlier = files();
    await sleep(4000);
    return tsFiles() < before && files() === earlier;
  });
  await server.stop();
  await server.start(false);
}

async function fill(server: Server, { release, kind }: Folder, home: string): Promise<string[]> {
  if (kind === "properties") {
    await server.start(false, { schema_region_consensus_protocol_class: RATIS });
    return server.ask(statementsOf("properties.sql", release));
  }
  await server.start(false, kind === "us" ? { timestamp_precision: "us" } : {});
  const tree = await server.ask(statementsOf(kind === "us" ? "microseconds.sql" : "tree.sql", release));
  if (kind === "merged") {
    await compact(server, release, home);
    return server.ask(statementsOf("after-merge.sql", release));
  }
  if (kind === "us" || !release.name.startsWith("2")) return tree;
  return [...tree, ...(await server.ask(statementsOf("tables.sql", release), "works", "depot"))];
}

/** Some servers always listen on all interfaces, so this reruns make.ts in a network namespace with only loopback. */
async function makeInOwnNetwork(folder: Folder, root: string): Promise<void> {
  const again = [process.execPath, join(KIT, "make.ts"), "--only", `server-${folder.name}`, "--to", root];
  await run("unshare", ["--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", ...again]);
}

export async function makeFolder(folder: Folder, root: string, work: string): Promise<void> {
  const { release } = folder;
  const to = join(root, "servers", folder.name);
  const jars = await fetchJars(`server-${release.name}`, release.artifacts);
  const isAlone = Object.values(networkInterfaces()).every((all) => all?.every(({ internal }) => internal));
  if (!isAlone) return makeInOwnNetwork(folder, root);
  const server = new Server(release, work, await compile(["client"], jars, join(work, "classes")), await freePorts());
  const points = await fill(server, folder, work).finally(() => server.stop());
  rmSync(to, { recursive: true, force: true });
  for (const file of globSync(folder.kind === "properties" ? [KEPT, OF_SCHEMA] : KEPT, { cwd: work }))
    cpSync(join(work, file), join(to, file));
  writeExpected(join(to, "expected.zst"), points);
}

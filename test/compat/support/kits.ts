import { execFile } from "node:child_process";
import { existsSync, globSync, mkdirSync, rmSync } from "node:fs";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { PROJECT } from "../../support/scripts.ts";

/** Where a client finds the nodes. */
export interface Target {
  /** HOST:PORT of each node. */
  readonly addresses: readonly string[];
  /** HOST:PORT of the first node's client port (not its IoTDB port). */
  readonly rpc?: string;
  /** The pid of the first node, if the run may kill it. */
  readonly pid?: number;
}

export interface Client {
  readonly name: string;
  /** Downloads the published client and builds the checks. Returns the command that runs them. */
  readonly build: () => Promise<readonly string[]>;
  readonly argumentsFor: (target: Target, group: string) => readonly string[];
  /** The checks kill the first node. */
  readonly kills?: true;
  /** The checks also run Ringtide's own programs. */
  readonly needsRpc?: true;
}

export const HERE = join(PROJECT, "test/compat");
const CACHE = join(PROJECT, "node_modules/.cache/compat");
const TOOLS = { java: "-version", javac: "-version", mvn: "-v", python3: "--version", go: "version" };

const run = promisify(execFile);

/** Throws an error that lists the required tools that are missing. */
export async function needTools(): Promise<void> {
  const missing: string[] = [];
  for (const [tool, flag] of Object.entries(TOOLS)) {
    await run(tool, [flag]).catch(() => missing.push(tool));
  }
  if (missing.length > 0) throw new Error(`These programs have to be on the PATH: ${missing.join(", ")}`);
}

/** Downloads the dependencies of a Maven project. Returns its class path. */
async function libraries(pom: string, name: string): Promise<string> {
  const folder = join(CACHE, name, "lib");
  rmSync(folder, { recursive: true, force: true }); // it may hold other versions
  await run("mvn", ["-q", "-B", "-f", join(HERE, pom), "dependency:copy-dependencies", `-DoutputDirectory=${folder}`]);
  return `${folder}/*`;
}

/** Fetches a release of the Java clients and compiles the checks for it. Returns the command that runs a class. */
export async function javaKit(release: string): Promise<readonly string[]> {
  const source = join(HERE, "java");
  const lib = await libraries(`java/api-${release}/pom.xml`, `java-${release}`);
  const classes = join(CACHE, `java-${release}/classes`);
  rmSync(classes, { recursive: true, force: true });
  mkdirSync(classes, { recursive: true });
  const folders = ["src", `api-${release}`, ...(release === "0.12" ? [] : ["since-0.13"])];
  const files = folders.flatMap((folder) => globSync(join(source, folder, "*.java")));
  await run("javac", ["-encoding", "UTF-8", "-cp", lib, "-d", classes, ...files]);
  return ["java", "-Xmx1g", "-Dfile.encoding=UTF-8", "-cp", [classes, lib].join(delimiter)];
}

/** Fetches IoTDB's shell. Returns the command that checks it. */
export async function cliKit(): Promise<readonly string[]> {
  const lib = await libraries("cli/pom.xml", "cli");
  return [process.execPath, join(HERE, "cli/main.ts"), "java", "-cp", lib, "org.apache.iotdb.cli.Cli"];
}

/** Fetches IoTDB's CSV tools. Returns the command that exchanges files with them. */
export async function csvKit(): Promise<readonly string[]> {
  return [process.execPath, join(HERE, "cli/csv.ts"), await libraries("cli/pom.xml", "cli")];
}

/** Installs a release of the Python client into its own venv. Returns the command that runs a script. */
export async function pythonKit(release: string): Promise<readonly string[]> {
  const environment = join(CACHE, `python-${release}`);
  const python = join(environment, "bin/python");
  if (!existsSync(python)) await run("python3", ["-m", "venv", environment]);
  const requirements = join(HERE, `python/requirements-${release}.txt`);
  await run(python, ["-m", "pip", "install", "--quiet", "--requirement", requirements]);
  return [python, "-B"];
}

import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { PROJECT } from "../../support/scripts.ts";

/** Fetches and builds the third-party programs that the guides describe. */

const run = promisify(execFile);
const CACHE = join(PROJECT, "node_modules/.cache/compat");

export const TELEGRAF = join(CACHE, "guides-telegraf");
export const PYTHON = join(CACHE, "guides-python/bin/python");
export const JAVA_LIBRARIES = join(CACHE, "guides-java");
/** Scripts that run in this directory can import the npm packages. */
export const NODE_KIT = join(CACHE, "guides-node");

/** Has sparkplug-client, and pysparkplug in `venv`. */
export const SPARKPLUG_KIT = join(CACHE, "sparkplug");

const NPM_PACKAGES = {
  "@influxdata/influxdb-client": "1.35.0",
  "@influxdata/influxdb3-client": "2.3.0",
  influx: "5.12.0",
  mqtt: "5.17.0",
  "node-red": "5.0.7",
  "node-red-contrib-influxdb": "0.7.0",
};

/** How to fetch what the senders need, by the tool that fetches it. */
const FETCHERS: Readonly<Record<string, () => Promise<void>>> = {
  async go() {
    // Without optimization, the first build is faster.
    const flags = ["-mod=readonly", "-buildvcs=false", "-gcflags=all=-N -l -dwarf=false", "-ldflags=-s -w"];
    const options = { cwd: join(import.meta.dirname, "telegraf"), env: { ...process.env, CGO_ENABLED: "0" } };
    await run("go", ["build", ...flags, "-o", TELEGRAF, "."], options);
  },
  mvn() {
    const pom = join(import.meta.dirname, "java/pom.xml");
    return unlessInstalled("java", readFileSync(pom, "utf8"), async () => {
      rmSync(JAVA_LIBRARIES, { recursive: true, force: true });
      await run("mvn", ["-q", "-B", "-f", pom, "dependency:copy-dependencies", `-DoutputDirectory=${JAVA_LIBRARIES}`]);
    });
  },
  python3: () =>
    unlessInstalled("python", readFileSync(join(import.meta.dirname, "requirements.txt"), "utf8"), async () => {
      if (!existsSync(PYTHON)) await run("python3", ["-m", "venv", join(CACHE, "guides-python")]);
      await run(PYTHON, ["-m", "pip", "install", "--quiet", "-r", join(import.meta.dirname, "requirements.txt")]);
    }),
  npm: () =>
    unlessInstalled("node", JSON.stringify(NPM_PACKAGES), async () => {
      mkdirSync(NODE_KIT, { recursive: true });
      writeFileSync(join(NODE_KIT, "package.json"), JSON.stringify({ private: true, dependencies: NPM_PACKAGES }));
      await run("npm", ["install", "--ignore-scripts", "--omit=optional", "--no-audit"], { cwd: NODE_KIT });
    }),
};

/** These have a directory of their own, because they need older MQTT libraries than the guides. */
export function fetchSparkplugKit(): Promise<void> {
  const [npmPackage, pythonPackage] = ["sparkplug-client@3.2.4", "pysparkplug==0.6.1"];
  return unlessInstalled("sparkplug", `${npmPackage} ${pythonPackage}`, async () => {
    const options = { cwd: SPARKPLUG_KIT };
    mkdirSync(SPARKPLUG_KIT, { recursive: true });
    writeFileSync(join(SPARKPLUG_KIT, "package.json"), JSON.stringify({ private: true }));
    await run("npm", ["install", "--ignore-scripts", "--no-audit", npmPackage], options);
    await run("python3", ["-m", "venv", "venv"], options);
    await run(join(SPARKPLUG_KIT, "venv/bin/python"), ["-m", "pip", "install", "--quiet", pythonPackage]);
  });
}

async function unlessInstalled(kit: string, versions: string, install: () => Promise<void>): Promise<void> {
  const record = join(CACHE, `guides-${kit}.installed`);
  if (existsSync(record) && readFileSync(record, "utf8") === versions) return;
  await install();
  writeFileSync(record, versions);
}

export function isOnPath(program: string): boolean {
  return (process.env["PATH"] ?? "").split(delimiter).some((directory) => existsSync(join(directory, program)));
}

/** Downloads and builds everything that is fetched with one of these tools. */
export async function fetchWith(tools: ReadonlySet<string>): Promise<void> {
  mkdirSync(CACHE, { recursive: true });
  for (const [tool, fetchKit] of Object.entries(FETCHERS)) {
    if (!tools.has(tool)) continue;
    console.log(`fetching with ${tool}`);
    await fetchKit();
  }
}

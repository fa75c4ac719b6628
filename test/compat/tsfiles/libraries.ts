import { execFile } from "node:child_process";
import { existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, delimiter, join } from "node:path";
import { promisify } from "node:util";
import { PROJECT } from "../../support/scripts.ts";

export const KIT = import.meta.dirname;
const CACHE = join(PROJECT, "node_modules/.cache/compat");
export const JVM = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dfile.encoding=UTF-8", "-Duser.timezone=UTC"];

/** The servers' POMs name other repositories. These settings restrict downloads to Maven Central. */
const CENTRAL_ONLY = `<settings><mirrors><mirror>
  <id>central</id><mirrorOf>*</mirrorOf><url>https://repo.maven.apache.org/maven2</url>
</mirror></mirrors></settings>`;

export const run = promisify(execFile);

/** Fetches artifacts (`group:name:version`) and their dependencies. Returns their class path. */
export async function fetchJars(name: string, artifacts: readonly string[]): Promise<string> {
  const folder = join(CACHE, `tsfiles-${name}`);
  const [lib, pom, settings] = [join(folder, "lib"), join(folder, "pom.xml"), join(folder, "settings.xml")];
  const dependencies = artifacts.map((artifact) => {
    const [group, id, version] = artifact.split(":");
    return `<dependency><groupId>${group}</groupId><artifactId>${id}</artifactId><version>${version}</version></dependency>`;
  });
  const project = `<project><modelVersion>4.0.0</modelVersion><groupId>ringtide.compat</groupId>
<artifactId>tsfiles</artifactId><version>1</version><dependencies>${dependencies.join("\n")}</dependencies></project>`;
  const done = join(folder, "fetched");
  if (!existsSync(done) || readFileSync(done, "utf8") !== project) {
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    writeFileSync(pom, project);
    writeFileSync(settings, CENTRAL_ONLY);
    const goal = ["dependency:copy-dependencies", `-DoutputDirectory=${lib}`, "-DincludeScope=runtime"];
    await run("mvn", ["-q", "-B", "-gs", settings, "-f", pom, ...goal]);
    writeFileSync(done, project);
  }
  return `${lib}/*`;
}

/** Compiles the sources in the given subfolders of `java` into `to`. Returns the resulting class path. */
export async function compile(
  folders: readonly string[],
  jars: string,
  to: string,
  rewrite: (source: string) => string = (source) => source,
): Promise<string> {
  mkdirSync(to, { recursive: true });
  const sources = folders.flatMap((folder) => globSync(join(KIT, "java", folder, "*.java")));
  for (const source of sources) writeFileSync(join(to, basename(source)), rewrite(readFileSync(source, "utf8")));
  const files = sources.map((source) => join(to, basename(source)));
  await run("javac", [...JVM.map((flag) => `-J${flag}`), "-proc:none", "-cp", jars, "-d", to, ...files]);
  return [to, jars].join(delimiter);
}

/** Installs PyPI's `tsfile` into its own venv. Returns the command that runs its driver. */
export async function pythonDriver(): Promise<readonly string[]> {
  const environment = join(CACHE, "tsfiles-python");
  const python = join(environment, "bin/python");
  if (!existsSync(python)) await run("python3", ["-m", "venv", environment]);
  await run(python, ["-m", "pip", "install", "--quiet", "--requirement", join(KIT, "python/requirements.txt")]);
  return [python, "-B", join(KIT, "python/driver.py")];
}

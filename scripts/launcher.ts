/**
 * The `ringtide` command, behind every script in bin and sbin. It loads the command's program into this process, so
 * that the program has the script's pid, signals and exit code. It imports no package, to add no time to a start.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import TABLE from "./programs.json" with { type: "json" };

interface Command {
  /** The equivalent script in sbin. */
  readonly script: string;
  /** Arguments inserted before the user's. */
  readonly args?: readonly string[];
  readonly summary: string;
}

const isBundled = import.meta.filename.endsWith(".js");
/** The installed package has its bundles in `dist/programs`, and a checkout in `.tsbuild/dist/programs`. */
const isInstalled = isBundled && !import.meta.url.includes("/.tsbuild/dist/programs/");
const HOME = join(import.meta.dirname, isInstalled ? "../.." : isBundled ? "../../.." : "..");
const SHIPPED_CONF = join(HOME, "conf");
const NAME_WIDTH = 10;

const COMMANDS = Object.entries(TABLE).flatMap(([program, { main, commands }]) =>
  Object.entries<Command>(commands).map(([name, command]) => ({
    ...command,
    name,
    module: new URL(isBundled ? `./${program}.js` : `../${main}`, import.meta.url).href,
  })),
);

function usage(): string {
  const lines = COMMANDS.map(({ name, summary }) => {
    const label = name.length > NAME_WIDTH ? `${name}\n  ${" ".repeat(NAME_WIDTH)}` : name.padEnd(NAME_WIDTH);
    return `  ${label}  ${summary}`;
  });
  return `Usage: ringtide COMMAND [FLAGS]

${lines.join("\n")}

Run 'ringtide COMMAND --help' for help on a command, or 'ringtide --version' for the version.
The shipped configuration is in ${SHIPPED_CONF}

Examples:
  ringtide start --single     start a single node, with its data in the directory data
  ringtide local start        start three empty nodes, with their data in ringtide-local
  ringtide sql -p PORT        open a shell on one of them; 'local start' prints the ports
  ringtide start --conf DIR   start a node with your own configuration
`;
}

/** Masks control characters, so that the terminal cannot interpret those in a file name. */
function say(text: string): void {
  process.stderr.write(`${text.replace(/\p{Cc}/gu, "?")}\n`);
}

/** An installed node needs no configuration directory: without --conf or ./conf, it uses the shipped one. */
function defaultConfFlags(name: string, flags: readonly string[]): string[] {
  if (!isInstalled || !["start", "add", "restore"].includes(name) || existsSync("conf")) return [];
  const has = (pattern: RegExp): boolean => flags.some((flag) => pattern.test(flag));
  // A restore into a running cluster reads no configuration.
  if (name === "restore") return has(/^(--into|-sg)/) ? [] : ["--conf", SHIPPED_CONF];
  if (has(/^(-c|--conf)(=|$)|^(-h|--help|--version)$/)) return [];
  say(`No --conf and no conf/ here: using the shipped configuration in ${SHIPPED_CONF}. ${hintFor(name, flags)}`);
  return ["--conf", SHIPPED_CONF];
}

/** Says what a node does with the shipped configuration. */
function hintFor(name: string, flags: readonly string[]): string {
  if (name === "add") return "The node will look for the cluster on this machine, unless --seed_nodes is given.";
  if (flags.includes("--single"))
    return `The node keeps its data below ${process.cwd()}, unless --home or --data_dirs is given.`;
  return "The node will wait for three seeds on this machine; 'ringtide local start' starts all three, and 'ringtide start --single' needs no others.";
}

const [name = "", ...flags] = process.argv.slice(2);
const command = COMMANDS.find((candidate) => candidate.name === name);
if (["-v", "--version", "version"].includes(name) || (command !== undefined && flags.join(" ") === "--version")) {
  const { version } = JSON.parse(readFileSync(join(HOME, "package.json"), "utf8")) as { version: string };
  process.stdout.write(`${version}\n`);
} else if (command !== undefined) {
  process.argv.splice(2, 1, ...(command.args ?? []), ...defaultConfFlags(name, flags));
  await import(command.module);
} else if (["-h", "--help", "help"].includes(name)) {
  process.stdout.write(usage());
} else {
  if (name !== "") say(`ringtide: unknown command '${name}'`);
  process.stderr.write(usage());
  process.exitCode = 1;
}

/** `npm run bench -- [NAME] [FLAGS]` starts one of the benchmarks in programs.ts. */
import { asksForHelp, helpOf, printLine, programOf, replaceProcess, splitName } from "../scripts/named-programs.ts";
import { BENCH } from "./programs.ts";

const args = process.argv.slice(2);
const { name, flags } = splitName(args[0] === "--publish" ? ["publish", ...args.slice(1)] : args);
const program = programOf(BENCH, name ?? "all");

if (name === undefined && (asksForHelp(flags) || flags.includes("--list"))) printLine(helpOf(BENCH));
// The benchmarks have no help of their own, and some would ignore the flag and start.
else if (asksForHelp(flags))
  printLine(`${name}: ${program.description}\nFor its flags, see bench/README.md and ${program.file}.`);
else {
  // A profile names packages and lines only in the sources.
  if (flags.some((flag) => flag.startsWith("--profile"))) process.env["RINGTIDE_RUN_SOURCES"] = "1";
  replaceProcess(program, flags);
}

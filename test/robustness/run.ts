/** `npm run robustness -- [NAME] [FLAGS]` starts one of the programs in programs.ts. */
import { asksForHelp, helpOf, printLine, programOf, replaceProcess, splitName } from "../../scripts/named-programs.ts";
import { ROBUSTNESS } from "./programs.ts";

const { name, flags } = splitName(process.argv.slice(2));
const program = programOf(ROBUSTNESS, name ?? "mixed");

if (name === undefined && flags.includes("--list")) printLine(helpOf(ROBUSTNESS));
else if (asksForHelp(flags)) {
  // Without a name, the flags of the default program follow the list.
  if (name === undefined) printLine(`${helpOf(ROBUSTNESS)}\n`);
  replaceProcess(program, ["--help"]);
} else replaceProcess(program, flags);

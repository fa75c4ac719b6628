import { once } from "node:events";
import { isNodeAway, printableLines } from "@ringtide/common";
import {
  askInTurn,
  CREDENTIAL_FLAGS,
  explainRefusal,
  NODE_FLAGS,
  nodesToAsk,
  readCredentials,
  readTls,
  TLS_FLAGS,
  withPasswordFlag,
} from "@ringtide/common/node";
import { commandLine, isClosedPipe, runProgram, sayLines, withHelpLast } from "@ringtide/program";
import type { Options } from "yargs";
import type { Arguments, Call, Command } from "./command.ts";

/** A program whose commands call a node: nodetool or synctool-helper.sh. */
interface Tool {
  readonly script: string;
  readonly summary: string;
  readonly commands: readonly Command[];
  /** Options that all commands accept. */
  readonly options?: Readonly<Record<string, Options>>;
  readonly examples: readonly [command: string, meaning: string][];
  /** Rewrites flags that yargs would misread. */
  readonly prepare: (argv: readonly string[]) => readonly string[];
}

function nameOf({ usage }: Command): string {
  return usage.split(" ")[0] ?? "";
}

function parse({ script, summary, commands, options: own = {}, examples, prepare }: Tool, argv: readonly string[]) {
  const names = commands.map(nameOf);
  const parser = commandLine(script, prepare(withPasswordFlag(argv)))
    .usage(`$0 [-h HOST] [-p PORT] [--format table|json] COMMAND\n\n${summary}`)
    .options(NODE_FLAGS)
    .options(CREDENTIAL_FLAGS)
    .options(TLS_FLAGS)
    .option("format", { choices: ["table", "json"] as const, default: "table", describe: "output format" })
    .option("json", { type: "boolean", default: false, describe: "same as --format json" })
    .example(examples)
    .demandCommand(1, 1, `specify a command: ${names.join(", ")}`)
    .check((args) => {
      if (!names.includes(String(args._[0])))
        throw new Error(`unknown command '${args._[0]}'; the commands are: ${names.join(", ")}`);
      return true;
    })
    .strictOptions();
  withHelpLast(parser).options(own);
  for (const { usage, describe, details, options = {} } of commands)
    parser.command(usage, describe, (one) => {
      // Parse positionals as strings, so that yargs cannot coerce an id or a port to a different number.
      for (const [, name = ""] of usage.matchAll(/[<[]([\w-]+)[\]>]/g)) one.positional(name, { type: "string" });
      if (details !== undefined) one.epilog(details);
      return one.options(options);
    });
  return parser;
}

/** Returns false if nobody reads the output any more. */
async function print(text: string): Promise<boolean> {
  try {
    if (!process.stdout.write(`${printableLines(text)}\n`)) await once(process.stdout, "drain");
    return true;
  } catch (error) {
    if (isClosedPipe(error)) return false;
    throw error;
  }
}

async function run(tool: Tool, argv: readonly string[]): Promise<void> {
  const args = await parse(tool, argv).parseAsync();
  const isJson = args.json || args.format === "json";
  const credentials = await readCredentials(args);
  const command = tool.commands.find((one) => nameOf(one) === String(args._[0])) as Command;
  const nodes = nodesToAsk(args).slice(0, command.isForOneNode === true ? 1 : undefined);
  const call: Omit<Call, "address"> = {
    addresses: nodes,
    access: { tls: readTls(args), ...credentials },
    args: args as Arguments,
    isJson,
    note: sayLines,
  };
  const answer = await askInTurn(nodes, call.note, (address) => command.run({ ...call, address })).catch(
    (error: unknown) => {
      if (command.tellsOfDamage === true && isNodeAway(error)) process.exitCode = 2;
      throw explainRefusal(error, credentials);
    },
  );
  if ("lines" in answer) {
    for await (const line of answer.lines) if (!(await print(line))) break;
    if (answer.isBad?.() === true) process.exitCode = 1;
    return;
  }
  await print(isJson ? JSON.stringify(answer.json, null, 2) : answer.text);
  if (answer.isBad === true) process.exitCode = 1;
  else if (answer.isUnknown === true) process.exitCode = 2;
}

export function runTool(tool: Tool): void {
  // A command may already have set exit code 2.
  void runProgram((argv) => run(tool, argv), { exitCode: () => Number(process.exitCode ?? 1) });
}

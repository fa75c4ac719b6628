import { once } from "node:events";
import { asRingtideError, printableLines, printableMessage, VERSION } from "@ringtide/common";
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
import yargs from "yargs";
import { isSilence } from "./any-node.ts";
import type { Arguments, Call, Command } from "./command.ts";
import { config } from "./config.ts";
import { doctor } from "./doctor.ts";
import { drain } from "./drain.ts";
import { forceQuorum } from "./force-quorum.ts";
import { groups } from "./groups.ts";
import { host } from "./host.ts";
import { inspect } from "./inspect.ts";
import { keep } from "./keep.ts";
import { log } from "./log.ts";
import { logview } from "./logview.ts";
import { moves } from "./moves.ts";
import { readOriginalForms } from "./original-forms.ts";
import { partition } from "./partition.ts";
import { remove } from "./remove.ts";
import { repair } from "./repair.ts";
import { replicas } from "./replicas.ts";
import { ring } from "./ring.ts";
import { slots } from "./slots.ts";
import { status } from "./status.ts";
import { sync } from "./sync.ts";
import { transferLeader } from "./transfer-leader.ts";
import { verify } from "./verify.ts";

const COMMANDS: ReadonlyMap<string, Command> = new Map(
  [
    status,
    doctor,
    verify,
    repair,
    ring,
    slots,
    groups,
    host,
    partition,
    logview,
    log,
    inspect,
    config,
    moves,
    remove,
    keep,
    replicas,
    drain,
    transferLeader,
    forceQuorum,
    sync,
  ].map((command) => [nameOf(command), command]),
);

function nameOf({ usage }: Command): string {
  return usage.split(" ")[0] ?? "";
}

const NAMES = Array.from(COMMANDS.keys()).join(", ");

function parse(argv: readonly string[]) {
  const parser = yargs([...readOriginalForms(withPasswordFlag(argv))])
    .scriptName("nodetool.sh")
    .usage("$0 [-h HOST] [-p PORT] [--format table|json] COMMAND\n\nLooks after a cluster through one of its nodes.")
    .options(NODE_FLAGS)
    .options(CREDENTIAL_FLAGS)
    .options(TLS_FLAGS)
    .option("full", {
      type: "boolean",
      describe: "status with all ports and log positions (110 columns)",
    })
    .option("format", { choices: ["table", "json"] as const, default: "table", describe: "how to print" })
    .option("json", { type: "boolean", default: false, describe: "the same as --format json" })
    .help("help")
    .example("$0 status", "the cluster as the node of conf/ sees it, or the next seed when that is down")
    .example("$0 -h 10.0.0.7 -p 55560 --format json ring", "the ring as JSON")
    .example("$0 host -p root.home.kitchen", "the nodes that have a device")
    .example("$0 remove 10.0.0.9 9003", "remove the node with that host and meta port")
    .demandCommand(1, 1, `name a command: ${NAMES}`)
    .parserConfiguration({ "duplicate-arguments-array": false })
    .check((args) => {
      if (!COMMANDS.has(String(args._[0]))) throw new Error(`unknown command '${args._[0]}': ${NAMES}`);
      return true;
    })
    .strictOptions()
    .showHelpOnFail(false, "nodetool.sh --help explains all")
    .version(VERSION)
    .wrap(110);
  for (const { usage, describe, options = {} } of COMMANDS.values())
    parser.command(usage, describe, (one) => {
      // As text: an id or a port must not become another number.
      for (const [, name = ""] of usage.matchAll(/[<[]([\w-]+)[\]>]/g)) one.positional(name, { type: "string" });
      return one.options(options);
    });
  return parser;
}

async function print(text: string): Promise<void> {
  if (!process.stdout.write(`${printableLines(text)}\n`)) await once(process.stdout, "drain");
}

async function run(argv: readonly string[]): Promise<void> {
  const args = await parse(argv).parseAsync();
  const isJson = args.json || args.format === "json";
  const credentials = await readCredentials(args);
  const command = COMMANDS.get(String(args._[0])) as Command;
  const call: Omit<Call, "address"> = {
    access: { tls: readTls(args), ...credentials },
    args: args as Arguments,
    isJson,
    note: (line) => process.stderr.write(`${printableLines(line)}\n`),
  };
  const nodes = nodesToAsk(args).slice(0, command.isForOneNode === true ? 1 : undefined);
  const answer = await askInTurn(nodes, call.note, (address) => command.run({ ...call, address })).catch(
    (error: unknown) => {
      if (command.tellsOfDamage === true && isSilence(error)) process.exitCode = 2;
      throw explainRefusal(error, credentials);
    },
  );
  if ("lines" in answer) {
    for await (const line of answer.lines) await print(line);
    if (answer.isBad?.() === true) process.exitCode = 1;
    return;
  }
  await print(isJson ? JSON.stringify(answer.json, null, 2) : answer.text);
  if (answer.isBad === true) process.exitCode = 1;
  else if (answer.isUnknown === true) process.exitCode = 2;
}

run(process.argv.slice(2)).catch((error: unknown) => {
  const { code, message } = asRingtideError(error);
  process.stderr.write(`${code}: ${printableMessage(message)}\n`);
  process.exitCode ??= 1;
});

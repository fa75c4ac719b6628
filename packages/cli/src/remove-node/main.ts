import { asRingtideError, type ErrorCode } from "@ringtide/common";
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
import { commandLine, isPort, print, runProgram, say, withHelpLast } from "@ringtide/program";
import { removeNode } from "./remove-node.ts";

/** Printed on standard output if the removal is rejected. Scripts match these and `removed`: do not reword them. */
const ANSWERS: { readonly [Code in ErrorCode]?: string } = {
  CLUSTER_TOO_SMALL: "cluster too small",
  NODE_UNKNOWN: "not found",
};

function parse(argv: readonly string[]) {
  const parser = commandLine("remove-node.sh", withPasswordFlag(argv), { "parse-positional-numbers": false })
    .usage(
      "$0 [-h HOST] [-p PORT] IP META_PORT\n\nRemove a node from its cluster. The node stops after its replicas have moved to other nodes. Prints 'removed' on success, or 'cluster too small' or 'not found' with exit code 1.",
    )
    .options(NODE_FLAGS)
    .options(CREDENTIAL_FLAGS)
    .options(TLS_FLAGS)
    .example("$0 -h 10.0.0.1 10.0.0.4 9003", "ask 10.0.0.1 to remove the node 10.0.0.4 with internal_meta_port 9003")
    .demandCommand(2, 2, "specify the node's address and internal_meta_port", "specify only one node")
    .check(({ _: [, metaPort] }) => {
      if (!isPort(Number(metaPort))) throw new Error(`META_PORT must be 1 to 65535, not '${metaPort}'`);
      return true;
    })
    .strictOptions();
  return withHelpLast(parser);
}

async function run(argv: readonly string[]): Promise<void> {
  const args = await parse(argv).parseAsync();
  const [host, metaPort] = args._;
  const credentials = await readCredentials(args);
  const tls = readTls(args);
  const removal = askInTurn(nodesToAsk(args), say, (ask) =>
    removeNode({
      ask,
      host: String(host),
      metaPort: Number(metaPort),
      access: () => ({ tls, ...credentials }),
      note: say,
    }),
  );
  await removal.catch((error: unknown) => {
    const answer = ANSWERS[asRingtideError(error).code];
    if (answer !== undefined) print(answer);
    throw explainRefusal(error, credentials);
  });
  process.stdout.write("removed\n");
}

void runProgram(run);

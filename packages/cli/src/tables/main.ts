import { once } from "node:events";
import { addressText, isLoopback } from "@ringtide/common";
import { asDiskError, createLogger, machineMemory } from "@ringtide/common/node";
import { commandLine, runProgram, say, stopSignal, withHelpLast } from "@ringtide/program";
import { describeLimits, startGateway } from "@ringtide/tables";
import { gatewayOptionsOf, READY, requireEngines, TABLES_FLAGS, TABLES_PORT } from "./flags.ts";

/* Entry point of tables.sh. */

const USAGE = `$0 [-h HOST] [-p PORT] [--listen HOST:PORT] [--files DIR]

Run a read-only PostgreSQL server that presents the series of a cluster as tables, for joins, window functions and BI tools. Clients log in as users of the cluster. Ctrl-C stops it.`;

async function run(argv: readonly string[]): Promise<void> {
  const parser = commandLine("tables.sh", argv)
    .usage(USAGE)
    .options(TABLES_FLAGS)
    .example("$0 -h 10.0.0.1 --files ./lists", "serve that cluster, and the CSV files in ./lists")
    .example(`psql -h 127.0.0.1 -p ${TABLES_PORT} -U root ringtide`, "connect to it")
    .demandCommand(0, 0)
    .strict();
  const options = gatewayOptionsOf(await withHelpLast(parser).parseAsync());
  requireEngines();
  const stopped = once(stopSignal(), "abort");
  const logger = createLogger({ level: "info", destination: "stderr", sync: true });
  const gateway = await startGateway({ ...options, logger });
  if (options.tls === undefined && !isLoopback(options.listen.host))
    say("warning: passwords and rows cross the network unencrypted; use --listen-cert and --listen-key");
  for (const line of describeLimits(options, machineMemory().totalBytes)) say(line);
  say(`${READY}PostgreSQL clients can connect to ${addressText(options.listen)}, database ringtide`);
  await stopped;
  await gateway.close();
}

await runProgram(run, { convert: asDiskError });

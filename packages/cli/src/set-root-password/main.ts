import { existsSync } from "node:fs";
import { RingtideError } from "@ringtide/common";
import { asDiskError, nodesToAsk, readTls, requireFirstDataDirectory, TLS_FLAGS } from "@ringtide/common/node";
import { checkPort, commandLine, runProgram, withHelpLast } from "@ringtide/program";
import { ownerEndpointFile, ownerEndpointOf } from "../owner-endpoint.ts";
import { newPassword } from "./new-password.ts";
import { setRootPassword } from "./set-root-password.ts";

function parse(argv: readonly string[]) {
  const parser = commandLine("set-root-password.sh", argv)
    .usage(
      "$0 [--data DIR] [-h HOST] [-p PORT]\n\nSet a new password for the user root. Instead of the old password, this requires read access to the data directory of a running node.",
    )
    .option("data", { type: "string", default: "data", describe: "data_dirs of a running node, or the first of them" })
    .option("host", {
      alias: "h",
      type: "string",
      describe: "that node: HOST or HOST:PORT (default: the address that it recorded in DIR)",
    })
    .option("port", { alias: "p", type: "number", describe: "client port of the node (default with -h: 55560)" })
    .option("password-file", {
      type: "string",
      describe:
        "read the new password from the first line of this file, which must be private, as after chmod 600 (default: RINGTIDE_NEW_PASSWORD, or prompt)",
    })
    .options(TLS_FLAGS)
    .example("$0", "prompt for the new password")
    .example("$0 --data /var/lib/ringtide/data --password-file new-password", "run without a terminal")
    .example("$0 --tls-ca certs/ca.crt", "connect to a node with tls=required")
    .demandCommand(0, 0)
    .check(({ port }) => {
      if (port !== undefined) checkPort(port);
      return true;
    })
    .strict();
  return withHelpLast(parser);
}

/** A node records its address once it has opened its ports. */
function recordedAddress(dataDirectory: string): string {
  try {
    return existsSync(ownerEndpointFile(dataDirectory)) ? ownerEndpointOf(dataDirectory).address : "127.0.0.1";
  } catch (error) {
    throw asDiskError(error);
  }
}

async function run(argv: readonly string[]): Promise<void> {
  const args = await parse(argv).parseAsync();
  const [dataDirectory = ""] = args.data.split(",");
  const host = args.host ?? (args.port === undefined ? recordedAddress(dataDirectory) : undefined);
  const [node, ...others] = nodesToAsk({ host, port: args.port });
  if (node === undefined || others.length > 0)
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      "--host must be a single node: the one that uses the --data directory",
    );
  const tls = readTls(args);
  requireFirstDataDirectory(dataDirectory, "--data");
  const notes = await setRootPassword({ ...node, tls }, dataDirectory, await newPassword(args.passwordFile));
  process.stdout.write("root has a new password\n");
  for (const note of notes) process.stdout.write(`${note}\n`);
}

void runProgram(run);

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { newClusterSecret, readClusterSecret } from "@ringtide/cluster";
import { RingtideError } from "@ringtide/common";
import { createDisk, readConfigFiles, requireFirstDataDirectory, systemRandom } from "@ringtide/common/node";
import { commandLine, print, runProgram, say, withHelpLast } from "@ringtide/program";
import { writeSecretFile } from "../secret-file.ts";
import { CONF, STATE } from "../setup/system.ts";
import { rotateSecret } from "./rotate.ts";

const USAGE = `$0 [--data DIR] [--rotate] [--out FILE]
$0 --new [--out FILE]

Print the cluster secret, with which nodes authenticate each other. A new node needs it as internal_secret or internal_secret_file. This requires read access to the data directory of a member, which need not be running.`;

const DEFAULT_DIRECTORY = "data";

function parse(argv: readonly string[]) {
  const parser = commandLine("secret.sh", argv)
    .usage(USAGE)
    .option("data", {
      type: "string",
      requiresArg: true,
      describe: "data_dirs of a member, or the first of them (default: data, or else that of the service ringtide)",
    })
    .option("new", { type: "boolean", describe: "print a random secret for a new cluster" })
    .option("rotate", {
      type: "boolean",
      describe: "first replace the secret on all members, without downtime. The node of DIR must be running",
    })
    .option("out", {
      type: "string",
      requiresArg: true,
      describe: "write the secret to this private file instead. With --new, an existing file is kept",
    })
    .conflicts("new", ["rotate", "data"])
    .example("$0 --new", "before the first start of several machines")
    .example("$0 --data /tmp/node1/data --out secret", "write a file for a node that will join")
    .example("$0 --rotate", "after the secret has leaked")
    .demandCommand(0, 0)
    .strict();
  return withHelpLast(parser);
}

function dataDirectoryOf(flag: string | undefined): string {
  if (flag !== undefined) return flag.split(",")[0] ?? "";
  if (existsSync(`${DEFAULT_DIRECTORY}/identity.json`) || !existsSync(CONF)) return DEFAULT_DIRECTORY;
  const { config } = readConfigFiles({ directory: CONF, flags: {} });
  return resolve(STATE, config.dataDirs[0] ?? DEFAULT_DIRECTORY);
}

async function storedSecret(dataDirectory: string): Promise<string> {
  const secret = await readClusterSecret(createDisk(), dataDirectory);
  if (secret === "")
    throw new RingtideError(
      "DISK_NOT_FOUND",
      "this cluster has no secret, and nodes on this machine join without one. It gets one when a member listens beyond loopback, or with --rotate",
    );
  if (secret !== undefined) return secret;
  throw new RingtideError(
    "DISK_NOT_FOUND",
    existsSync(`${dataDirectory}/identity.json`)
      ? `the node of ${resolve(dataDirectory)} has stored no secret. Until an upgrade from 0.6.0 is complete, use internal_secret from its configuration. If the node was removed, run this on a member`
      : `${resolve(dataDirectory)} is not the data directory of a member: name one with --data. For a new cluster, use --new`,
  );
}

async function output(secret: string, file: string | undefined): Promise<void> {
  if (file === undefined) return print(secret);
  await writeSecretFile(file, secret);
  say(`the secret is in ${file}`);
}

async function run(argv: readonly string[]): Promise<void> {
  const args = await parse(argv).parseAsync();
  if (args.new === true) {
    // Nodes may already use that secret.
    if (args.out !== undefined && existsSync(args.out)) return say(`${args.out} exists, and was kept`);
    return output(newClusterSecret(systemRandom), args.out);
  }
  const dataDirectory = dataDirectoryOf(args.data);
  requireFirstDataDirectory(dataDirectory, "--data");
  if (args.rotate === true) await rotateSecret(dataDirectory);
  await output(await storedSecret(dataDirectory), args.out);
}

void runProgram(run);

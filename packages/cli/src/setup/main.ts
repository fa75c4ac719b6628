import { RingtideError } from "@ringtide/common";
import { commandLine, runProgram, withHelpLast } from "@ringtide/program";
import type { Argv } from "yargs";
import { RESTORE_FLAGS } from "../restore/node.ts";
import { TABLES_FLAGS } from "../tables/flags.ts";
import { setUpBackup } from "./backup.ts";
import { setUpNode } from "./node.ts";
import { setUpTables } from "./tables.ts";

const NODE = `$0 node ADDRESS [--join HOST] [--set KEY=VALUE ...]

Installs a node as the systemd service ringtide, and starts it. The node listens on ADDRESS, which is this machine's address or host name. Its configuration is in /etc/ringtide, and its data in /var/lib/ringtide.

Without --join, the node forms a cluster on its own, and the command asks for a password for the user root.

A cluster stores times in milliseconds, and this cannot be changed later. For nanoseconds, as in InfluxDB, add --set timestamp_precision=ns on every node.`;

const BACKUP = `$0 backup DIRECTORY [--at HH:MM] [--keep LIST]

Installs a systemd timer that backs up the cluster of this machine's node every night, and makes the first backup. The backups are encrypted with the key in /etc/ringtide/backup.key. Run it again to change a setting; the others stay.`;

const TABLES = `$0 tables [-h HOST] [--listen HOST:PORT] [--files DIR]

Installs tables.sh as the systemd service ringtide-tables, under a system user of that name, and starts it. To change a flag, run the command again with all flags.`;

const text = (describe: string) => ({ type: "string", requiresArg: true, describe }) as const;

const tablesFlags = (parser: Argv) => parser.usage(TABLES).options(TABLES_FLAGS).check(onlyOnce);

const REPLACE_FLAGS = {
  replace: {
    type: "boolean",
    implies: "join",
    describe: "take the place of the cluster's lost node that had this address",
  },
  "replace-node": { ...text("take the place of the lost node with this id, at any free address"), implies: "join" },
} as const;

async function run(argv: readonly string[]): Promise<void> {
  const parser = commandLine("setup.sh", argv, { "duplicate-arguments-array": true, "greedy-arrays": false })
    .usage("$0 COMMAND\n\nInstall Ringtide's systemd services on this machine. Run it as root.")
    .command(
      "node <address>",
      "install a node, and start it",
      (node) =>
        node
          .usage(NODE)
          .positional("address", { type: "string", demandOption: true })
          .option(
            "join",
            text("a node of the cluster to join. The command asks for the secret that secret.sh prints there"),
          )
          .options(REPLACE_FLAGS)
          .option("secret-file", { ...text("read that secret from this private file"), implies: "join" })
          .option("set", {
            ...text("a configuration key (see docs/configuration.md)"),
            array: true,
            default: [] as string[],
          })
          .option(
            "password-file",
            text("read the password of root from this private file (default: RINGTIDE_NEW_PASSWORD, or prompt)"),
          )
          .option("restore", { ...text("begin with the newest backup in this directory"), implies: "key-file" })
          .option("key-file", { ...text("the key of that backup"), implies: "restore" })
          .option("backup", { ...text("the number of another backup to restore"), implies: "restore" })
          .option("accept-loss", {
            type: "boolean",
            describe: RESTORE_FLAGS["accept-loss"].describe,
            implies: "restore",
          })
          .option("without-ttl", {
            type: "boolean",
            describe: RESTORE_FLAGS["without-ttl"].describe,
            implies: "restore",
          })
          .conflicts({ join: ["restore", "password-file"], restore: "password-file" })
          .check(onlyOnce),
      (flags) => setUpNode(flags),
    )
    .command(
      "backup <directory>",
      "back up the cluster every night",
      (backup) =>
        backup
          .usage(BACKUP)
          .positional("directory", { type: "string", demandOption: true })
          .option("at", text("time of day, in the machine's time zone (default: 02:00)"))
          .option("keep", text("backups to keep, as for backup.sh tidy (default: 7,7d,4w,12m)"))
          .check(onlyOnce),
      (flags) => setUpBackup(flags),
    )
    .command("tables", "serve standard SQL to PostgreSQL clients", tablesFlags, setUpTables)
    .example("$0 node 10.0.0.1", "a single node")
    .example("$0 node 10.0.0.2 --join 10.0.0.1", "a further node")
    .example("$0 backup /mnt/backup/ringtide", "a backup at 02:00")
    .demandCommand(1, "specify a command: node, backup or tables")
    .fail((message, error) => {
      throw error instanceof RingtideError || message === null
        ? error
        : new RingtideError("CONFIG_INVALID_VALUE", `${message}; run 'setup.sh --help' for usage`);
    })
    .strict();
  await withHelpLast(parser).parseAsync();
}

function onlyOnce(flags: Readonly<Record<string, unknown>>): true {
  const repeated = Object.keys(flags).find((name) => !["_", "set"].includes(name) && Array.isArray(flags[name]));
  if (repeated !== undefined) throw new Error(`--${repeated} is given twice`);
  return true;
}

void runProgram(run);

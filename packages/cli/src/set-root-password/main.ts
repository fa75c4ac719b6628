import { checkPassword, RingtideError } from "@ringtide/common";
import { askSecret, hasTerminal, nodesToAsk, readPasswordFile, readTls, TLS_FLAGS } from "@ringtide/common/node";
import { checkPort, commandLine, runProgram, SESSION_FLAGS, withHelpLast } from "@ringtide/program";
import { setRootPassword } from "./set-root-password.ts";

function parse(argv: readonly string[]) {
  const parser = commandLine("set-root-password.sh", argv)
    .usage(
      "$0 [--data DIR] [-h HOST] [-p PORT]\n\nGives the user root a new password. Needs no old one: who may read the data directory of a running node owns the cluster.",
    )
    .option("data", { type: "string", default: "data", describe: "data directory (data_dirs) of a node that runs" })
    .option("host", { alias: "h", type: "string", default: "127.0.0.1", describe: "that node: HOST or HOST:PORT" })
    .option("port", SESSION_FLAGS.port)
    .option("password-file", {
      type: "string",
      describe:
        "a file with the new password in its first line, which only you may read; also RINGTIDE_NEW_PASSWORD. Asked for when left out",
    })
    .options(TLS_FLAGS)
    .example("$0", "asks for the new password")
    .example("$0 --data /var/lib/ringtide/data --password-file new-password", "without a terminal")
    .example("$0 --tls-ca certs/ca.crt", "a node with tls=required")
    .demandCommand(0, 0)
    .check(({ port }) => {
      checkPort(port);
      return true;
    })
    .strict();
  return withHelpLast(parser);
}

async function newPassword(file: string | undefined): Promise<string> {
  if (file !== undefined) return readPasswordFile(file);
  const given = process.env["RINGTIDE_NEW_PASSWORD"];
  if (given !== undefined) return given;
  if (!hasTerminal())
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      "there is no terminal to ask at: give the new password with --password-file FILE or in RINGTIDE_NEW_PASSWORD",
    );
  const password = await askSecret("New password of root: ");
  checkPassword(password);
  if ((await askSecret("The same again: ")) === password) return password;
  throw new RingtideError("ACCESS_INVALID", "the two passwords differ: nothing was changed");
}

async function run(argv: readonly string[]): Promise<void> {
  const args = await parse(argv).parseAsync();
  const [node, ...others] = nodesToAsk({ host: args.host, port: args.port });
  if (node === undefined || others.length > 0)
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      "--host takes one node here: the one that runs on the directory of --data",
    );
  const tls = readTls(args);
  await setRootPassword({ ...node, tls }, args.data, await newPassword(args.passwordFile));
  process.stdout.write("root has a new password\n");
}

void runProgram(run);

import { join, resolve } from "node:path";
import { isHost } from "@ringtide/common";
import { asDiskError } from "@ringtide/common/node";
import { commandLine, runProgram, withHelpLast } from "@ringtide/program";
import { type Made, makeCertificates } from "./certificate-files.ts";

const MAX_DAYS = 3650;
/** Apple's "Requirements for trusted certificates in iOS 13 and macOS 10.15". They hold for private authorities too. */
const MAX_DAYS_OF_APPLE = 825;

function parse(argv: readonly string[]) {
  const parser = commandLine("certs.sh", argv, { "parse-positional-numbers": false })
    .usage(
      "$0 [--out DIR] [--days N] HOST...\n\nMakes the certificates with which a cluster encrypts its connections: an authority, and one certificate for each node. HOST is the node's cluster_rpc_ip. Run again in the same directory, it keeps the authority, renews the nodes named, and adds new ones.",
    )
    .option("out", { type: "string", default: "certs", describe: "directory of the files" })
    .option("days", { type: "number", default: 365, describe: "how long the nodes' certificates are valid" })
    .example("$0 10.0.0.1 10.0.0.2 db3.example.org", "certificates for three nodes")
    .example("$0 10.0.0.4", "one more node")
    .demandCommand(1, "name the nodes: the cluster_rpc_ip of each")
    .check(({ _: hosts, days }) => {
      if (!Number.isInteger(days) || days < 1 || days > MAX_DAYS) throw new Error(`--days must be 1 to ${MAX_DAYS}`);
      for (const host of hosts.map(String))
        if (!isHost(host) || host === "ca") throw new Error(`'${host}' is no host name or address`);
      return true;
    })
    .strictOptions();
  return withHelpLast(parser);
}

function report({ isNewAuthority, names, until }: Made, directory: string): string {
  const ca = join(directory, "ca.crt");
  const files = Array.from(names, ([host, name]) => `  ${host}: ${name}.crt and ${name}.key`);
  const [name] = names.values();
  return `${isNewAuthority ? "Made a new authority" : "Kept the authority"}, and certificates until ${until.toISOString().slice(0, 10)}:
${files.join("\n")}

Copy to each node its two files and ca.crt. Its ringtide-cluster.properties then has, for the first of them:
  tls=optional
  tls_certificate=${join(directory, `${name}.crt`)}
  tls_key=${join(directory, `${name}.key`)}
  tls_authorities=${ca}
When all nodes run with tls=optional, change them to tls=required, one after the other.

Clients need only ca.crt:
  sbin/start-cli.sh --tls-ca ${ca}
  connect({ addresses, tls: { authorities: readFileSync("${ca}", "utf8") } })

Keep ca.key on no node: whoever has it can pose as one.
`;
}

async function run(argv: readonly string[]): Promise<void> {
  const { _: given, out, days } = await parse(argv).parseAsync();
  const directory = resolve(out);
  const made = await makeCertificates({ directory, hosts: given.map(String), days, nowMs: Date.now() });
  process.stdout.write(report(made, directory));
  if (days > MAX_DAYS_OF_APPLE)
    process.stderr.write(
      `note: macOS and iOS refuse certificates of servers that are valid for more than ${MAX_DAYS_OF_APPLE} days\n`,
    );
}

void runProgram(run, { convert: asDiskError, say: (text) => process.stderr.write(`${text}\n`) });

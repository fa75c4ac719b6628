import { isHost } from "@ringtide/common";
import { absolutePath, asDiskError } from "@ringtide/common/node";
import { commandLine, runProgram, withHelpLast } from "@ringtide/program";
import { type Made, makeCertificates } from "./certificate-files.ts";

const MAX_DAYS = 3650;
/** From Apple's "Requirements for trusted certificates in iOS 13 and macOS 10.15", which also cover private CAs. */
const MAX_DAYS_OF_APPLE = 825;

function parse(argv: readonly string[]) {
  const parser = commandLine("certs.sh", argv, { "parse-positional-numbers": false })
    .usage(
      "$0 [--out DIR] [--days N] HOST...\n\nCreate the TLS certificates of a cluster: a certificate authority (CA), and one certificate per node. HOST is the node's cluster_rpc_ip. If DIR already has a CA, it is reused to renew or add the given nodes.",
    )
    .option("out", { type: "string", default: "certs", describe: "output directory" })
    .option("days", { type: "number", default: 365, describe: "validity of the node certificates, in days" })
    .example("$0 10.0.0.1 10.0.0.2 db3.example.org", "create certificates for three nodes")
    .example("$0 10.0.0.4", "add a certificate for another node")
    .demandCommand(1, "specify the cluster_rpc_ip of each node")
    .check(({ _: hosts, days }) => {
      if (!Number.isInteger(days) || days < 1 || days > MAX_DAYS) throw new Error(`--days must be 1 to ${MAX_DAYS}`);
      for (const host of hosts.map(String))
        if (!isHost(host) || host === "ca") throw new Error(`'${host}' is not a valid host name or address`);
      return true;
    })
    .strictOptions();
  return withHelpLast(parser);
}

function report({ isNewAuthority, names, until }: Made, directory: string): string {
  const ca = absolutePath("ca.crt", directory);
  const files = Array.from(names, ([host, name]) => `  ${host}: ${name}.crt and ${name}.key`);
  const [name] = names.values();
  return `${isNewAuthority ? "Created a new CA" : "Reused the existing CA"}, and issued certificates valid until ${until.toISOString().slice(0, 10)}:
${files.join("\n")}

Copy ca.crt and each node's two files to that node, and set these keys in ringtide-cluster.properties (first node shown):
  tls=optional
  tls_certificate=${absolutePath(`${name}.crt`, directory)}
  tls_key=${absolutePath(`${name}.key`, directory)}
  tls_authorities=${ca}
Once all nodes run with tls=optional, switch them to tls=required one at a time.

Clients need only ca.crt:
  sbin/start-cli.sh --tls-ca ${ca}
  connect({ addresses, tls: { authorities: readFileSync("${ca}", "utf8") } })

Do not store ca.key on a node: anyone who has it can impersonate a node.
`;
}

async function run(argv: readonly string[]): Promise<void> {
  const { _: given, out, days } = await parse(argv).parseAsync();
  const directory = absolutePath(out);
  const made = await makeCertificates({ directory, hosts: given.map(String), days, nowMs: Date.now() });
  process.stdout.write(report(made, directory));
  if (days > MAX_DAYS_OF_APPLE)
    process.stderr.write(
      `note: macOS and iOS reject server certificates that are valid for more than ${MAX_DAYS_OF_APPLE} days\n`,
    );
}

void runProgram(run, { convert: asDiskError, say: (text) => process.stderr.write(`${text}\n`) });

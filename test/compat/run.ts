import { parseArgs } from "node:util";
import { runCommand } from "../robustness/support/arguments.ts";
import { CLIENTS } from "./support/clients.ts";
import { LocalCluster } from "./support/cluster.ts";
import { type Client, needTools, type Target } from "./support/kits.ts";
import { type Result, runClient } from "./support/run-client.ts";
import { ACCOUNT } from "./support/secured.ts";

const USAGE = `Usage: npm run test:compat -- [--only NAME] [--secured] [--address HOST:PORT]

Runs the published Apache IoTDB clients against a three-node cluster, and checks every response.

  --only NAME          one client: ${CLIENTS.map(({ name }) => name).join(", ")}
  --secured            require passwords; the clients connect through TLS as their own user
  --address HOST:PORT  use a running server instead of a new cluster; skips the clients that need a new one

Exit code 1 if a check failed; 2 if the clients could not run.`;

runCommand(async () => {
  const { values } = parseArgs({
    options: {
      only: { type: "string" },
      address: { type: "string" },
      secured: { type: "boolean", default: false },
      help: { type: "boolean" },
    },
  });
  if (values.help === true) return console.log(USAGE);
  const clients = chosen(values.only, values.address, values.secured);
  await needTools();
  const commands = new Map<Client, readonly string[]>();
  for (const client of clients) {
    console.log(`building ${client.name}`);
    commands.set(client, await client.build());
  }
  const results = new Map<Client, Result>();
  const cluster = values.address === undefined ? await LocalCluster.start({ isSecured: values.secured }) : undefined;
  if (values.secured) Object.assign(process.env, ACCOUNT);
  for (const [client, command] of commands) {
    console.log(client.name);
    const target: Target = cluster?.target() ?? { addresses: [values.address ?? ""] };
    const group = `root.${client.name.replace(/\W/g, "_")}`;
    results.set(client, await runClient([...command, ...client.argumentsFor(target, group)]));
    if (client.kills === true) await cluster?.revive();
  }
  report(results);
});

function chosen(only: string | undefined, address: string | undefined, isSecured: boolean): readonly Client[] {
  const canRun = ({ kills, needsRpc }: Client) =>
    address === undefined ? !(needsRpc && isSecured) : !kills && !needsRpc;
  const clients = CLIENTS.filter((client) => (only ?? client.name) === client.name && canRun(client));
  if (clients.length === 0) throw new Error(`There is no client '${only}' that could run so.\n${USAGE}`);
  return clients;
}

function report(results: ReadonlyMap<Client, Result>): void {
  const width = Math.max(...CLIENTS.map(({ name }) => name.length));
  console.log(`\n${"client".padEnd(width)}  passed  failed`);
  for (const [{ name }, { passed, failed, broken = "" }] of results) {
    console.log(
      `${name.padEnd(width)}  ${String(passed).padStart(6)}  ${String(failed).padStart(6)}  ${broken}`.trimEnd(),
    );
    if (failed > 0 || broken !== "") process.exitCode = 1;
  }
}

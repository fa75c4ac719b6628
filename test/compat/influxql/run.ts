import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { numberOf, runCommand } from "../../robustness/support/arguments.ts";
import { LocalCluster } from "../support/cluster.ts";
import { compare, report } from "./compare.ts";
import { sampleData } from "./data.ts";
import { randomStatements } from "./generate.ts";
import { ask, DATABASE, type Data, hasInfluxDb, loadRingtide, startInfluxDb } from "./servers.ts";
import type { Statement } from "./statement.ts";

const USAGE = `Usage: npm run test:compat:influxql -- [options]

Sends the same points and InfluxQL statements to InfluxDB 1.6 and to Ringtide, and compares the answers.
It needs influxd on the PATH.

  --count N           the number of random statements (default: 1000)
  --seed S            their seed (default: 1)
  --only REGEXP       keep only the statements that match
  --skip REGEXP       leave out the statements that match
  --statements FILE   use the statements of a file, one per line, instead of random ones
  --show STATEMENT    print both answers to a statement; repeatable
  --parameters QUERY  the parameters for --statements and --show (default: epoch=ms)
  --lines FILE        write this line protocol, with times in milliseconds, instead of the sample data
  --examples N        the differences to print for each group of similar statements (default: 2)
  --list              print the statements, and start no server
  --nodes N           the size of the cluster to start (default: 1)
  --url URL           use the http_port of a running node without passwords; creates the database "${DATABASE}"
  --flush             run FLUSH before the statements

Exit code 1 if there is a difference that the manual does not name; 2 if the comparison could not run.`;

const TEXT = { type: "string" } as const;
const SWITCH = { type: "boolean" } as const;
const OPTIONS = {
  count: TEXT,
  seed: TEXT,
  only: TEXT,
  skip: TEXT,
  statements: TEXT,
  show: { type: "string", multiple: true },
  parameters: { type: "string", default: "epoch=ms" },
  lines: TEXT,
  examples: TEXT,
  list: SWITCH,
  nodes: TEXT,
  url: TEXT,
  flush: SWITCH,
  help: SWITCH,
} as const;

type Options = ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>["values"];

const linesOf = (file: string): string[] =>
  readFileSync(file, "utf8")
    .split("\n")
    .filter((line) => line.trim() !== "" && !line.startsWith("#"));

function statementsOf({ show, statements, parameters, seed, count, only, skip }: Options): Statement[] {
  const texts = show ?? (statements === undefined ? undefined : linesOf(statements));
  const all =
    texts?.map((text) => ({ text, parameters: Object.fromEntries(new URLSearchParams(parameters)) })) ??
    randomStatements(numberOf(seed, 1, "seed"), numberOf(count, 1000, "count"));
  return all.filter(
    ({ text }) => new RegExp(only ?? "", "i").test(text) && !(skip && new RegExp(skip, "i").test(text)),
  );
}

async function prepareRingtide({ url, nodes, flush }: Options, data: Data): Promise<string> {
  const start = () => LocalCluster.start({ nodes: numberOf(nodes, 1, "nodes") });
  const address = url?.replace(/\/$/, "") ?? `http://${(await start()).nodes[0]?.http}`;
  await loadRingtide(address, data);
  if (flush !== true) return address;
  const response = await fetch(`${address}/sql`, { method: "POST", body: "FLUSH" });
  if (!response.ok) throw new Error(`FLUSH gave ${response.status} ${await response.text()}`);
  return address;
}

runCommand(async () => {
  const { values } = parseArgs({ options: OPTIONS });
  // The process exits as soon as this function returns, which would cut off output to a pipe.
  const print = (text: string): Promise<unknown> => new Promise((done) => process.stdout.write(`${text}\n`, done));
  if (values.help === true) return void (await print(USAGE));
  const statements = statementsOf(values);
  if (statements.length === 0) throw new Error("There is no statement to compare.");
  if (values.list === true)
    return void (await print(statements.map(({ text }) => text.replaceAll("\n", " ")).join("\n")));
  if (!hasInfluxDb())
    throw new Error("influxd is not on the PATH. Install InfluxDB 1.6, such as Debian's package influxdb.");
  const data = values.lines === undefined ? sampleData() : { autogen: linesOf(values.lines) };
  const urls = { influxDb: (await startInfluxDb(data)).url, ringtide: await prepareRingtide(values, data) };
  for (const statement of values.show === undefined ? [] : statements) {
    const [theirs, ours] = [await ask(urls.influxDb, statement), await ask(urls.ringtide, statement)];
    await print(
      `${statement.text}\nInfluxDB ${theirs.status} ${theirs.body.trim()}\nRingtide ${ours.status} ${ours.body.trim()}\n`,
    );
  }
  const outcome = await compare(urls, statements);
  await print(report(outcome, numberOf(values.examples, 2, "examples")));
  if (outcome.failures.length > 0) process.exitCode = 1;
});

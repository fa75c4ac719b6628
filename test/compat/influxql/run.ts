import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { numberOf, runCommand } from "../../robustness/support/arguments.ts";
import { LocalCluster } from "../support/cluster.ts";
import { type Answer, shown } from "./answers.ts";
import { compare, report } from "./compare.ts";
import { sampleData } from "./data.ts";
import { randomStatements } from "./generate.ts";
import { compareSequences, reportSequences, type Setup } from "./sequences/compare.ts";
import { randomSequences } from "./sequences/generate.ts";
import { formatStep, isWrite, parseStep } from "./sequences/steps.ts";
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
  --flush             run FLUSH before the statements, or after each write of a sequence

Sequences also change policies, delete, and run SELECT INTO. Each has its own database, named "sequence_…".
--seed, --examples, --list, --nodes, --url and --flush apply to them too.

  --sequences N       compare N random sequences, with the seeds from S on
  --replay FILE       run the steps of a file, as --list and the report print them, and print both answers to each

Exit code 1 if there is a difference that the manual does not name; 2 if the comparison could not run.`;

const TEXT = { type: "string" } as const;
const SWITCH = { type: "boolean" } as const;
const OPTIONS = {
  count: TEXT,
  sequences: TEXT,
  replay: TEXT,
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

/** The process exits as soon as the command returns, which would cut off output to a pipe. */
const print = (text: string): Promise<unknown> => new Promise((done) => process.stdout.write(`${text}\n`, done));

function requireInfluxDb(): void {
  if (!hasInfluxDb())
    throw new Error("influxd is not on the PATH. Install InfluxDB 1.6, such as Debian's package influxdb.");
}

/** Returns the URLs of the nodes. */
async function startRingtide({ url, nodes }: Options): Promise<string[]> {
  if (url !== undefined) return [url.replace(/\/$/, "")];
  const cluster = await LocalCluster.start({ nodes: numberOf(nodes, 1, "nodes") });
  return cluster.nodes.map(({ http }) => `http://${http}`);
}

async function flush(url: string): Promise<void> {
  const response = await fetch(`${url}/sql`, { method: "POST", body: "FLUSH" });
  const body = await response.text();
  if (!response.ok) throw new Error(`FLUSH gave ${response.status} ${body}`);
}

async function prepareRingtide(options: Options, data: Data): Promise<string> {
  const [url = ""] = await startRingtide(options);
  await loadRingtide(url, data);
  if (options.flush === true) await flush(url);
  return url;
}

async function runSequences(options: Options): Promise<void> {
  const { replay } = options;
  const examples = replay !== undefined || options.examples === "0" ? 0 : numberOf(options.examples, 2, "examples");
  const sequences =
    replay === undefined
      ? randomSequences(numberOf(options.seed, 1, "seed"), numberOf(options.sequences, 1, "sequences"))
      : [{ name: replay, steps: linesOf(replay).map(parseStep) }];
  if (sequences.length === 0) throw new Error("There is no sequence to compare.");
  if (options.list === true) {
    await print(sequences.flatMap(({ name, steps }) => [`# ${name}`, ...steps.map(formatStep)]).join("\n"));
    return;
  }
  requireInfluxDb();
  const nodes = await startRingtide(options);
  const setup: Setup = {
    influxDb: (await startInfluxDb({})).url,
    nodes,
    afterStep: async (step, theirs, ours) => {
      if (options.flush === true && isWrite(step)) await flush(nodes[0] ?? "");
      if (replay === undefined) return;
      const describe = ({ status, error, results }: Answer): string => `${status} ${error ?? shown(results)}`;
      await print(`${formatStep(step)}\n  InfluxDB ${describe(theirs)}\n  Ringtide ${describe(ours)}`);
    },
  };
  const runs = await compareSequences(setup, sequences);
  await print(await reportSequences(setup, runs, examples));
  if (runs.some(({ failure }) => failure !== undefined)) process.exitCode = 1;
}

runCommand(async () => {
  const { values } = parseArgs({ options: OPTIONS });
  if (values.help === true) return void (await print(USAGE));
  if (values.sequences !== undefined || values.replay !== undefined) return runSequences(values);
  const statements = statementsOf(values);
  if (statements.length === 0) throw new Error("There is no statement to compare.");
  if (values.list === true)
    return void (await print(statements.map(({ text }) => text.replaceAll("\n", " ")).join("\n")));
  requireInfluxDb();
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

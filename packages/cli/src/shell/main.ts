import { decodeLines, FORMULA_NOTE } from "@ringtide/bulk";
import type { Session } from "@ringtide/client";
import { addressText, asRingtideError, type Precision, printable, RingtideError } from "@ringtide/common";
import { explainRefusal, nodesToAsk, readCredentials, readTls } from "@ringtide/common/node";
import { EXIT_INTERRUPTED, onStopSignal, openSession, runProgram, writeWhole } from "@ringtide/program";
import type { Print, ShellOptions } from "@ringtide/shell";
import {
  explainWait,
  interruption,
  leaveWithReader,
  loadParquetPrinter,
  out,
  plainAnswer,
  printRows,
  runBatch,
  runInteractive,
  say,
} from "@ringtide/shell";
import { one, takeStatements, typedStatements } from "./arguments.ts";
import { type Flags, parserOf } from "./flags.ts";

/** Reads standard input until the signal aborts, even while it waits for the next line. */
async function* standardInput(signal: AbortSignal): AsyncGenerator<Uint8Array> {
  signal.addEventListener("abort", () => process.stdin.destroy(), { once: true });
  try {
    for await (const piece of process.stdin) yield piece as Uint8Array;
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

function precisionOf(text: string): Precision {
  if (text === "ms" || text === "us" || text === "ns") return text;
  throw new RingtideError("UNSUPPORTED", `this shell does not support the cluster's precision '${text}'`);
}

interface Input {
  /** The statements of -e, or undefined to read standard input. */
  readonly statements: readonly string[] | undefined;
  readonly encoding: string | undefined;
  readonly goOn: boolean;
}

/** Runs the statements and sets the exit code: 1 when one failed, 130 after Ctrl-C. */
async function batch(session: Session, options: ShellOptions, { statements, encoding, goOn }: Input): Promise<void> {
  const abort = new AbortController();
  const onInterrupt = () => {
    process.exitCode = EXIT_INTERRUPTED;
    abort.abort(interruption());
  };
  onStopSignal(onInterrupt, { signals: ["SIGINT"] });
  const sources = statements?.map(one) ?? [decodeLines(standardInput(abort.signal), encoding)];
  let run = 0;
  let failed = 0;
  for (const source of sources) {
    const outcome = await runBatch(session, source, options, goOn, abort.signal);
    run += outcome.run;
    failed += outcome.failed;
    if (failed > 0 && !goOn) break;
  }
  if (abort.signal.aborted || failed === 0) return;
  process.exitCode = 1;
  if (goOn) say(`${failed} of ${run} statements failed\n`);
  else if (run > 1 || statements === undefined)
    say(`stopped at statement ${run}; use --continue to continue after errors\n`);
}

/** Like `batch`, but writes all results to one file. An existing file is replaced only if the run completes. */
async function batchInto(path: string, session: Session, options: ShellOptions, input: Input): Promise<void> {
  const stopped = new Error("the run did not complete");
  try {
    await writeWhole(path, async (append) => {
      const answer = () => ({ ...plainAnswer(), write: append });
      await batch(session, { ...options, style: { ...options.style, width: 0 }, answer }, input);
      if (process.exitCode === EXIT_INTERRUPTED || (process.exitCode === 1 && !input.goOn)) throw stopped;
    });
  } catch (error) {
    if (error !== stopped) throw error;
    say(`${printable(path)} was not written\n`);
  }
}

async function printOf({ output, format }: Flags): Promise<Print> {
  if (output === undefined || format !== "parquet") return printRows;
  const parquetPrinter = await loadParquetPrinter();
  return parquetPrinter(output);
}

async function run(argv: readonly string[]): Promise<void> {
  const { flags, statements: given } = takeStatements(argv);
  const args = await parserOf(flags).parseAsync();
  const { encoding } = args;
  const statements = given && (await typedStatements(argv, given, encoding));
  const isInteractive = statements === undefined && process.stdin.isTTY === true && process.stdout.isTTY === true;
  if (isInteractive && encoding !== undefined && new TextDecoder(encoding).encoding !== "utf-8")
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      "--encoding applies only to -e and standard input: terminal input must be UTF-8",
    );
  if (isInteractive && args.format === "parquet")
    throw new RingtideError("CONFIG_INVALID_VALUE", "--format parquet requires a single statement: use -e SQL");
  if (isInteractive && args.output !== undefined)
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      "--output applies only to -e and standard input: at a terminal, use \\export",
    );
  leaveWithReader();
  const credentials = await readCredentials(args);
  const tls = readTls(args);
  const session = await openSession(args, credentials, tls);
  const asked = nodesToAsk(args).map(addressText);
  const nodes = [...new Set([...asked, ...session.cluster.nodes.map(({ address }) => address)])];
  let hasFormulas = false;
  const options: ShellOptions = {
    style: {
      format: args.format === "parquet" ? "table" : args.format,
      precision: precisionOf(session.cluster.precision),
      zone: args.zone ?? "UTC",
      forSpreadsheets: args.forSpreadsheets,
      onFormula: () => {
        hasFormulas = true;
      },
      get width() {
        return process.stdout.columns ?? 0; // read each time, because the terminal may change its size
      },
    },
    // A saved result must not miss rows that a lagging replica has yet to receive.
    consistency: args.consistency ?? (args.output === undefined ? undefined : "strong"),
    isExact: args.exact,
    timeoutMs: args.timeout,
    chatty: args.format === "table" || args.format === "parquet",
    whileWaiting: () => explainWait(nodes, { tls, ...credentials }, say),
    explained: (error) => asRingtideError(explainRefusal(error, credentials)),
    print: await printOf(args),
    answer: plainAnswer,
    say,
  };
  try {
    if (isInteractive) {
      const { clusterName } = session.cluster;
      await out(
        `Ringtide at ${asked.join(", ")}, cluster ${printable(clusterName)}. Type help for help, exit to quit.\n`,
      );
      await runInteractive(session, options, args.pager);
    } else {
      const input = { statements, encoding, goOn: args.continue };
      if (args.output === undefined || args.format === "parquet") await batch(session, options, input);
      else await batchInto(args.output, session, options, input);
      if (hasFormulas && !args.exact && !args.forSpreadsheets) say(`${FORMULA_NOTE}\n`);
    }
  } finally {
    await session.close();
  }
}

void runProgram(run);

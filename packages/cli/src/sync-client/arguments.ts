import { resolve } from "node:path";
import { PathPattern, type Precision, parseFlags, RingtideError, VERSION } from "@ringtide/common";
import { directoryFlag, readSyncClientFile, SYNC_CLIENT_SWITCHES, type SyncClientConfig } from "@ringtide/common/node";
import { parseTimeArgument } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";

const USAGE = `Usage: start-sync-client.sh [-c CONF_DIR] [--KEY VALUE ...] [--once | --verify [PATH] | --resend PATH] [--from-start]

Continuously send the rows of the local node to another cluster. Run one sync client next to each node; it needs
no password for that node. Runs in the foreground until SIGTERM or Ctrl-C, and resumes where it stopped.

Options:
  -c, --conf CONF_DIR   directory of ringtide-sync-client.properties (default: conf)
  --home DIR            base directory for relative paths (default: the current directory)
  --once                run one round and exit: 0 if all rows arrived, 1 if operator action is needed, 2 to retry later
  --from-start          send everything again, as a new source
  --verify [PATH]       compare count, first, last and sum per series and day with the target cluster, and exit: 0 if
                        equal, 1 if different, 2 if inconclusive. Sends new rows first, unless another sync client is
                        running. Uses the target path and settings of earlier rounds, unless flags override them
  --resend PATH         send the series at PATH again, for example after the target cluster rejected them
  -st TIME, -et TIME    with --resend, the start and end of the time range (inclusive)
  --KEY VALUE           override a configuration key; see docs/configuration.md
  --version             print the version and exit

Examples:
  sbin/start-sync-client.sh --server_ip 10.0.0.1 --target_path root.site:factory7
  sbin/start-sync-client.sh -c /etc/ringtide --data_dirs /var/lib/ringtide/data
  sbin/start-sync-client.sh --server_ip 10.0.0.1,10.0.0.2 --once
  sbin/start-sync-client.sh --server_ip 10.0.0.1 --verify root.line1
  sbin/start-sync-client.sh --server_ip 10.0.0.1 --resend root.line1.m3.speed -st 2026-01-01
`;

/** Returns the output of --help or --version, or undefined if neither is given. */
export function textFor(argv: readonly string[]): string | undefined {
  if (argv.includes("--help") || argv.includes("-h")) return USAGE;
  return argv.includes("--version") ? `${VERSION}\n` : undefined;
}

/** Both ends are inclusive. */
interface TimeRange {
  readonly from: bigint;
  readonly to: bigint;
}

export interface Arguments {
  readonly home: string;
  readonly config: SyncClientConfig;
  /** The keys that the command line sets. */
  readonly given: ReadonlySet<string>;
  readonly once: boolean;
  readonly fromStart: boolean;
  /** The path of --verify. */
  readonly verified: string | undefined;
  readonly resent: Resent | undefined;
}

/** The path and time range of --resend. */
interface Resent {
  readonly path: PathPattern;
  readonly rangeIn: (precision: Precision) => TimeRange;
}

function readResent(path: string | undefined, from: string | undefined, to: string | undefined): Resent | undefined {
  if (path === undefined) {
    if (from === undefined && to === undefined) return undefined;
    throw new RingtideError("CONFIG_INVALID_VALUE", "command line: -st and -et require --resend");
  }
  const timeOf = (text: string | undefined, initial: bigint, precision: Precision) =>
    text === undefined ? initial : parseTimeArgument(text, { precision, zone: "UTC" });
  return {
    path: new PathPattern(path),
    rangeIn(precision) {
      const range = { from: timeOf(from, MIN_TIME, precision), to: timeOf(to, MAX_TIME, precision) };
      if (range.from <= range.to) return range;
      throw new RingtideError("CONFIG_INVALID_VALUE", "command line: -et is before -st");
    },
  };
}

/** Removes a flag and its optional value from the arguments. */
function takeOptional(argv: readonly string[], flag: string, initial: string) {
  const at = argv.indexOf(flag);
  if (at < 0) return { value: undefined, others: argv };
  const next = argv[at + 1];
  const hasValue = next !== undefined && !next.startsWith("-");
  return { value: hasValue ? next : initial, others: argv.toSpliced(at, hasValue ? 2 : 1) };
}

/** As in the shell, `--tls` alone means `--tls true`. */
function withValues(argv: readonly string[]): readonly string[] {
  return argv.flatMap((argument, i) => {
    const isSwitch = argument.startsWith("-") && SYNC_CLIENT_SWITCHES.has(keyOf(argument.replace(/^--?/, "")));
    const next = argv[i + 1];
    return isSwitch && (next === undefined || next.startsWith("-")) ? [argument, "true"] : [argument];
  });
}

/** Accepts dashes in keys, as the flags of the SQL shell have. */
function keyOf(flag: string): string {
  return flag.replaceAll("-", "_");
}

export function readArguments(all: readonly string[]): Arguments {
  const { value: verified, others: argv } = takeOptional(all, "--verify", "root");
  const switches = new Set(["--once", "--from-start"]);
  const given = argv.filter((argument) => !switches.has(argument));
  // IoTDB's scripts take the directory without a flag.
  const first = given[0]?.startsWith("-") === false ? ["-c"] : [];
  const { c, conf, home, resend, st, et, ...flags } = parseFlags([...first, ...withValues(given)]);
  if (c !== undefined && conf !== undefined)
    throw new RingtideError("CONFIG_INVALID_VALUE", "command line: -c and --conf are the same flag");
  const keys = Object.fromEntries(Object.entries(flags).map(([key, value]) => [keyOf(key), value]));
  const directory = c ?? conf;
  return {
    home: resolve(directoryFlag("--home", home ?? ".")),
    config: readSyncClientFile({ ...(directory !== undefined && { directory }), flags: keys }),
    given: new Set(Object.keys(keys)),
    once: argv.includes("--once"),
    fromStart: argv.includes("--from-start"),
    verified,
    resent: readResent(resend, st, et),
  };
}

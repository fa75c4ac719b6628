import { resolve } from "node:path";
import { PathPattern, type Precision, parseFlags, RingtideError, VERSION } from "@ringtide/common";
import { readSyncClientFile, SYNC_CLIENT_SWITCHES, type SyncClientConfig } from "@ringtide/common/node";
import { parseTimestamp } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";

const USAGE = `Usage: start-sync-client.sh [-c CONF_DIR] [--KEY VALUE ...] [--once | --verify [PATH] | --resend PATH] [--from-start]

Sends the rows of the node on this machine to another cluster, and goes on with what is new. Run one beside each node. It runs in the
foreground until SIGTERM or Ctrl-C, and then goes on where it stopped. It needs no password for its own node.

  -c, --conf CONF_DIR   directory of ringtide-sync-client.properties (default: conf)
  --home DIR            directory that relative paths start from (default: the current one)
  --once                one round. Exit code 0: everything has arrived; 1: a person has to change something; 2: try again later
  --from-start          sends everything again, as a new source
  --verify [PATH]       compares count, first, last and sum of each series and day with the other cluster. Exit code 0: equal;
                        1: prints what differs; 2: could not tell. Sends what is new before, unless another sync client does.
                        Uses the target path and settings with which the rows were sent, unless flags give others
  --resend PATH         sends again what the node has of some series, such as those that the other cluster has refused.
                        -st TIME, -et TIME: only from that time, and up to that time
  --KEY VALUE           overrides a key of the configuration file; docs/configuration.md has all keys
  --version             prints the version and ends

Examples:
  sbin/start-sync-client.sh --server_ip 10.0.0.1 --target_path root.factory7
  sbin/start-sync-client.sh -c /etc/ringtide --data_dirs /var/lib/ringtide/data
  sbin/start-sync-client.sh --server_ip 10.0.0.1,10.0.0.2 --once
  sbin/start-sync-client.sh --server_ip 10.0.0.1 --verify root.line1
  sbin/start-sync-client.sh --server_ip 10.0.0.1 --resend root.line1.m3.speed -st 2026-01-01
`;

/** What the program prints instead of sending. Undefined when it sends. */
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
  /** What is to be compared. */
  readonly verified: string | undefined;
  readonly resent: Resent | undefined;
}

/** What is to be sent again. */
interface Resent {
  readonly path: PathPattern;
  readonly rangeIn: (precision: Precision) => TimeRange;
}

function readResent(path: string | undefined, from: string | undefined, to: string | undefined): Resent | undefined {
  if (path === undefined) {
    if (from === undefined && to === undefined) return undefined;
    throw new RingtideError("CONFIG_INVALID_VALUE", "command line: -st and -et belong to --resend");
  }
  const timeOf = (text: string | undefined, initial: bigint, precision: Precision) =>
    text === undefined ? initial : parseTimestamp(text, { precision, zone: "UTC" });
  return {
    path: new PathPattern(path),
    rangeIn(precision) {
      const range = { from: timeOf(from, MIN_TIME, precision), to: timeOf(to, MAX_TIME, precision) };
      if (range.from <= range.to) return range;
      throw new RingtideError("CONFIG_INVALID_VALUE", "command line: -et lies before -st");
    },
  };
}

/** Takes a flag out of the arguments, with its value if it has one. */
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

/** The shell writes its flags with dashes. */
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
    home: resolve(home ?? "."),
    config: readSyncClientFile({ ...(directory !== undefined && { directory }), flags: keys }),
    given: new Set(Object.keys(keys)),
    once: argv.includes("--once"),
    fromStart: argv.includes("--from-start"),
    verified,
    resent: readResent(resend, st, et),
  };
}

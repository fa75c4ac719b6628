import { CREDENTIAL_FLAGS, TLS_FLAGS, withPasswordFlag } from "@ringtide/common/node";
import { commandLine, withHelpLast } from "@ringtide/program";

const USAGE = `$0 URL [--to URL]

Copy the databases, retention policies, points and continuous queries of a running InfluxDB 1 into a running cluster, and compare the counts. InfluxDB is only read. Run the same command again to resume, or to copy newer points.`;
const EPILOGUE = `The flags for login and TLS apply to Ringtide, unless they begin with --influx.
Exit code: 0 if the copy is complete, 1 if it is incomplete or the import failed, 130 after Ctrl-C.`;
const TIME = /^\d{4}-\d\d-\d\d(?:T\d\d:\d\d(?::\d\d)?(?:Z|[+-]\d\d:\d\d))?$/;

const FLAGS = {
  to: {
    type: "string",
    default: "http://127.0.0.1:18080",
    requiresArg: true,
    describe: "URL of a node's http_port or influx_port",
  },
  database: {
    type: "string",
    array: true,
    requiresArg: true,
    describe: "database to copy; can be repeated (default: all but _internal)",
  },
  since: { type: "string", describe: "copy only points from this time on, such as 2026-12-01T08:00:00Z" },
  until: { type: "string", describe: "copy only points before this time" },
  "dry-run": { type: "boolean", default: false, describe: "count and check, but change nothing" },
  json: { type: "boolean", default: false, describe: "print the result as JSON" },
  "allow-precision-loss": {
    type: "boolean",
    default: false,
    describe: "truncate timestamps and round large integers if necessary",
  },
  recopy: { type: "boolean", default: false, describe: "also copy the periods whose counts and sums are equal" },
  "skip-continuous-queries": { type: "boolean", default: false, describe: "do not create continuous queries" },
  "influx-user": { type: "string", describe: "administrator of InfluxDB (or INFLUX_USERNAME)" },
  "influx-password-file": {
    type: "string",
    describe: "file with that user's password (or INFLUX_PASSWORD); prompted for if omitted",
  },
  "influx-tls-ca": { type: "string", describe: "trust the CA in this file for InfluxDB" },
  "influx-tls-unverified": { type: "boolean", default: false, describe: "do not verify InfluxDB's certificate" },
  ...CREDENTIAL_FLAGS,
  "tls-ca": TLS_FLAGS["tls-ca"],
  "tls-unverified": TLS_FLAGS["tls-unverified"],
} as const;

export function parseFlags(argv: readonly string[]) {
  const parsing = { "duplicate-arguments-array": true, "greedy-arrays": false };
  const parser = commandLine("import-influxdb.sh", withPasswordFlag(argv), parsing)
    .usage(USAGE)
    .options(FLAGS)
    .example("$0 http://old:8086 --dry-run", "show what would be copied to the local node")
    .example("$0 http://old:8086 --to http://new:8086 -u root", "copy all databases")
    .epilogue(EPILOGUE)
    .check((flags) => {
      const repeated = Object.keys(FLAGS).find((name) => name !== "database" && Array.isArray(flags[name]));
      if (repeated !== undefined) throw new Error(`--${repeated} can be given only once`);
      if (flags._.length !== 1) throw new Error("specify one URL of InfluxDB, such as http://127.0.0.1:8086");
      checkUrl(
        "the address of InfluxDB",
        String(flags._[0]),
        flags["influx-tls-ca"] !== undefined || flags["influx-tls-unverified"],
      );
      checkUrl("--to", flags.to, flags["tls-ca"] !== undefined || flags["tls-unverified"]);
      if ((secondsOf(flags.since) ?? -Infinity) >= (secondsOf(flags.until) ?? Infinity))
        throw new Error("--since must be before --until");
      return true;
    })
    .strictOptions();
  return withHelpLast(parser).parseAsync();
}

export type Flags = Awaited<ReturnType<typeof parseFlags>>;

/** The messages omit the URL, because it may contain a password. */
function checkUrl(what: string, text: string, needsTls: boolean): void {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new Error(`${what} must be a URL such as http://HOST:8086`);
  if (url.username + url.password + url.search !== "")
    throw new Error(`${what} must have no login and no parameters: use the flags for them`);
  if (needsTls && url.protocol !== "https:") throw new Error(`${what} must begin with https:// to use TLS`);
}

export function secondsOf(time: string | undefined): number | undefined {
  if (time === undefined) return undefined;
  const day = time.slice(0, 10);
  // Date.parse accepts February 30.
  if (TIME.test(time) && !Number.isNaN(Date.parse(time)) && new Date(day).toISOString().startsWith(day))
    return Date.parse(time) / 1000;
  throw new Error(`'${time}' is not a time such as 2026-12-01 or 2026-12-01T08:00:00Z`);
}

import { importInfluxDb, type Report, Server } from "@ringtide/bulk/influxdb";
import { counted } from "@ringtide/common";
import { readCredentials, readTls } from "@ringtide/common/node";
import { abortOnInterrupt, Progress, print, runProgram } from "@ringtide/program";
import { type Flags, parseFlags, secondsOf } from "./flags.ts";

/* Entry point of import-influxdb.sh. */

const progress = new Progress();

async function sourceOf(flags: Flags, signal: AbortSignal): Promise<Server> {
  // Ringtide's own variables must not apply here: its password would be sent to InfluxDB.
  const environment = {
    RINGTIDE_USER: process.env["INFLUX_USERNAME"],
    RINGTIDE_PASSWORD: process.env["INFLUX_PASSWORD"],
  };
  const login = "log in as an administrator, with --influx-user and --influx-password-file";
  return new Server({
    product: "InfluxDB",
    url: new URL(String(flags._[0])),
    credentials: await readCredentials({ user: flags.influxUser, passwordFile: flags.influxPasswordFile }, environment),
    tls: readTls({ tls: false, tlsCa: flags.influxTlsCa, tlsUnverified: flags.influxTlsUnverified }, environment),
    advice: {
      UNAUTHENTICATED: login,
      NO_PERMISSION: login,
      TLS_FAILED: "check the URL and --influx-tls-ca",
      UNSUPPORTED: "check that the URL is that of InfluxDB 1",
    },
    signal,
    say: progress.say,
  });
}

async function targetOf(flags: Flags, signal: AbortSignal): Promise<Server> {
  const address = "check that --to is the http_port or influx_port of a running node";
  return new Server({
    product: "Ringtide",
    url: new URL(flags.to),
    credentials: await readCredentials(flags),
    tls: readTls({ tls: false, tlsCa: flags.tlsCa, tlsUnverified: flags.tlsUnverified }),
    advice: {
      UNAUTHENTICATED: "log in with -u and --password-file",
      TLS_FAILED: "check --to and --tls-ca",
      NET_UNREACHABLE: address,
      UNSUPPORTED: address,
    },
    signal,
    say: progress.say,
  });
}

function printReport({ dryRun, policies, users, errors }: Report): void {
  if (users.length > 0) print("Passwords cannot be copied. Create these users with InfluxQL:");
  for (const statement of users.flatMap((user) => user.statements)) print(`  ${statement}`);
  const number = (count: number): string => count.toLocaleString("en-US");
  for (const { database, policy, sourcePoints, targetPoints, missingPoints, copiedPoints } of policies)
    print(
      `${database}.${policy}: ${counted(sourcePoints, "point")} in InfluxDB, ${number(targetPoints)} in Ringtide, ${number(missingPoints)} missing; copied ${number(copiedPoints)}`,
    );
  if (dryRun) print("dry run: nothing was changed");
  else
    print(errors.length === 0 ? "the copy is complete" : `the copy is incomplete: ${counted(errors.length, "error")}`);
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const report = await importInfluxDb({
    source: await sourceOf(flags, signal),
    target: await targetOf(flags, signal),
    databases: flags.database ?? [],
    since: secondsOf(flags.since),
    until: secondsOf(flags.until),
    isDryRun: flags.dryRun,
    copiesAll: flags.recopy,
    allowsPrecisionLoss: flags.allowPrecisionLoss,
    createsContinuousQueries: !flags.skipContinuousQueries,
    say: progress.say,
    showProgress: (text) => progress.update(text),
  }).finally(() => progress.clear());
  if (flags.json) process.stdout.write(`${JSON.stringify(report, null, 2)}\n`);
  else printReport(report);
  if (report.errors.length > 0) process.exitCode = 1;
}

const abort = new AbortController();
const flags = await parseFlags(process.argv.slice(2));
abortOnInterrupt(abort, { signals: ["SIGINT"] });
await runProgram(() => run(flags, abort.signal), { say: progress.say, interrupt: abort.signal });

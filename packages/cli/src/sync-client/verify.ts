import { readFileSync } from "node:fs";
import { ttlsOf } from "@ringtide/bulk";
import { connect } from "@ringtide/client";
import { RingtideError, type Ttl, ttlFinder } from "@ringtide/common";
import { ownerOf } from "@ringtide/program";
import { type Difference, readNoted, type Sender, type SenderPorts, type SenderSettings } from "@ringtide/sync-client";
import { ownerEndpointOf } from "../owner-endpoint.ts";

const DAY_MS = 86_400_000;
const MAX_LINES = 1000;

interface VerifyOptions {
  readonly sender: Sender;
  readonly dataDirectory: string;
  readonly path: string;
  /** Who sends new rows before the comparison. */
  readonly sentBy: "this client" | "another client" | "nobody";
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
  /** Writes to standard output, which scripts may parse. */
  readonly print: (line: string) => void;
}

/**
 * Returns the settings with which the rows were sent, overridden by the command line. `maySend` is false if some are
 * unknown, because a round with default settings could send or delete more than intended.
 */
export async function settingsToVerify(
  ports: SenderPorts,
  settings: SenderSettings,
  given: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<{ readonly settings: SenderSettings; readonly maySend: boolean }> {
  if (settings.fromStart) return { settings, maySend: true };
  const { targetPath = settings.targetPath, lastRound } = await readNoted(ports, settings, signal);
  const isOther = targetPath !== settings.targetPath;
  if (isOther && (given.has("target_path") || settings.targetPath !== "root"))
    throw new RingtideError(
      "CONFIG_CONFLICT",
      `the rows were sent to ${targetPath}, but target_path is ${settings.targetPath}: correct or omit it`,
    );
  const from = (key: string) => (given.has(key) ? settings : (lastRound ?? settings));
  const { storageGroups } = from("sync_storage_groups");
  const { sendsDeletions } = from("sync_deletes");
  const { periodMs } = from("sync_period_in_second");
  const maySend = !isOther || lastRound !== undefined;
  return { settings: { ...settings, targetPath, storageGroups, sendsDeletions, periodMs }, maySend };
}

/** Compares both clusters, prints the differences, and returns true if there are none. */
export async function verifyRows(options: VerifyOptions): Promise<boolean> {
  const { sender, dataDirectory, path, sentBy, signal, say, print } = options;
  const sends = sentBy === "this client";
  const ttlMsOf = ttlFinder(await ttlsOfOwner(dataDirectory));
  const expires = (device: string) => ttlMsOf(device) !== undefined;
  if (sends) await sender.round(signal);
  else if (sentBy === "nobody")
    say("new rows are not sent first, so they count as differences: pass --target_path to send them");
  else say("another sync client is sending these rows: differences are rechecked after its next rounds");
  const waits = sentBy === "nobody" ? 0 : 2;
  const { devices, differences, hasMore, olderRows } = await sender.verify(path, { sends, waits, expires, signal });
  if (devices === 0 && path !== "root")
    throw new RingtideError(
      "PATH_NOT_FOUND",
      `no series at or below ${path} is synced from this cluster: nothing was compared`,
    );
  for (const difference of differences.slice(0, MAX_LINES)) print(lineOf(difference));
  const series = new Set(differences.map((one) => one.series)).size;
  const inAll = `${hasMore ? "more than " : ""}${series} series`;
  if (olderRows > 0)
    say(
      `the target cluster also has ${olderRows.toLocaleString("en")} points that precede the first local point of their series: these do not count as differences`,
    );
  say(differences.length === 0 ? `equal: ${devices} devices` : `different: ${inAll}, on ${differences.length} days`);
  return differences.length === 0;
}

async function ttlsOfOwner(dataDirectory: string): Promise<readonly Ttl[]> {
  const { address, authorities } = ownerEndpointOf(dataDirectory);
  const tls = authorities === undefined ? false : { authorities: readFileSync(authorities, "utf8") };
  const session = await connect({ addresses: [address], tls, ...ownerOf(dataDirectory) });
  try {
    return await ttlsOf(session);
  } finally {
    await session.close();
  }
}

function lineOf({ series, day, here, there }: Difference): string {
  const date = new Date(day * DAY_MS).toISOString().slice(0, 10);
  const text = (sum: Difference["here"]) =>
    sum === undefined ? "nothing" : `${sum.count} rows, ${sum.first} to ${sum.last}, sum ${sum.sum || "none"}`;
  return `${series} ${date}: here ${text(here)}; there ${text(there)}`;
}

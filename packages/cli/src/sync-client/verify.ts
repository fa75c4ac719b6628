import { readFileSync } from "node:fs";
import { connect } from "@ringtide/client";
import { RingtideError, type Ttl, ttlFinder } from "@ringtide/common";
import type { OwnerDoor } from "@ringtide/proto";
import type { Difference, Sender } from "@ringtide/sender";
import { ownerOf } from "../owner-key.ts";
import { ttlsOf } from "../ttls.ts";

const DAY_MS = 86_400_000;
const MAX_LINES = 1000;

interface VerifyOptions {
  readonly sender: Sender;
  readonly dataDirectory: string;
  readonly path: string;
  /** No other sync client sends these rows. */
  readonly sends: boolean;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
  /** For what a program may read. */
  readonly print: (line: string) => void;
}

/** Returns true when both clusters have the same, and prints what differs. */
export async function verifyRows(options: VerifyOptions): Promise<boolean> {
  const { sender, dataDirectory, path, sends, signal, say, print } = options;
  const ttlMsOf = ttlFinder(await ttlsOfOwner(dataDirectory));
  const expires = (device: string) => ttlMsOf(device) !== undefined;
  if (sends) await sender.round(signal);
  else say("another sync client sends these rows: what differs is looked at again after its next rounds");
  const { devices, differences, hasMore } = await sender.verify(path, { sends, expires, signal });
  if (devices === 0 && path !== "root")
    throw new RingtideError("PATH_NOT_FOUND", `no series at or below ${path} is sent from here: nothing was compared`);
  for (const difference of differences.slice(0, MAX_LINES)) print(lineOf(difference));
  const series = new Set(differences.map((one) => one.series)).size;
  const inAll = `${hasMore ? "more than " : ""}${series} series`;
  say(differences.length === 0 ? `equal: ${devices} devices` : `different: ${inAll}, on ${differences.length} days`);
  return differences.length === 0;
}

async function ttlsOfOwner(dataDirectory: string): Promise<readonly Ttl[]> {
  const { address, authorities } = JSON.parse(readFileSync(`${dataDirectory}/owner-door.json`, "utf8")) as OwnerDoor;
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

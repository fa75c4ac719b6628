import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { type AskOptions, operate, parseAddress } from "@ringtide/client";
import { type Address, asRingtideError, hasCode, RingtideError, sleep } from "@ringtide/common";
import { holdingClock, readTls } from "@ringtide/common/node";
import { ownerOf, say } from "@ringtide/program";
import type { RotationReport } from "@ringtide/proto";
import { ownerEndpointFile, ownerEndpointOf } from "../owner-endpoint.ts";

const POLL_MS = 250;
/** How long the node may stay silent, for example during a restart. */
const MAX_SILENCE_MS = 60_000;

const STEPS: Readonly<Record<NonNullable<RotationReport["step"]>, string>> = {
  distribute: "step 1 of 3: the members store the new secret",
  switch: "step 2 of 3: the members reconnect with it",
  retire: "step 3 of 3: the members retire the old secret",
};

interface OwnNode {
  readonly address: Address;
  readonly ownerKey: string;
  readonly options: AskOptions;
}

/**
 * Starts a rotation through the node of a data directory, and reports its progress until all members have retired the old
 * secret. Like a removal, it waits for as long as a member is down, and continues without this process.
 */
export async function rotateSecret(dataDirectory: string): Promise<void> {
  const { address, ownerKey, options } = nodeOf(dataDirectory);
  await operate(address, { do: "rotateSecret", ownerKey }, options).catch((error: unknown) => {
    throw explained(error, dataDirectory);
  });
  say("the rotation has begun, and continues if you interrupt this command");
  let lastText = "";
  let lastStep: RotationReport["step"];
  for (;;) {
    const report = await rotationAt(dataDirectory);
    if (report.step === undefined && report.waitingFor.length === 0) break;
    // Only the leader reports the last step, and it finishes first.
    if (lastStep !== "retire" || report.step !== "switch") lastStep = report.step;
    const text = progressText({ ...report, step: lastStep });
    if (text !== lastText) say(text);
    lastText = text;
    await sleep(holdingClock, POLL_MS);
  }
  say("all members have retired the old secret. New nodes need the new one");
}

/** The key changes at each start of the node, and its address may. */
function nodeOf(dataDirectory: string): OwnNode {
  const owner = ownerOf(dataDirectory);
  if (owner?.password === undefined || !existsSync(ownerEndpointFile(dataDirectory)))
    throw new RingtideError(
      "DISK_NOT_FOUND",
      `no node has run in ${resolve(dataDirectory)}: --data must be the data directory (data_dirs) of a running member`,
    );
  const { address, authorities = "" } = ownerEndpointOf(dataDirectory);
  const tls = readTls({ tls: false, tlsUnverified: false, tlsCa: authorities });
  return { address: parseAddress(address), ownerKey: owner.password, options: { ...owner, tls } };
}

function explained(error: unknown, dataDirectory: string): RingtideError {
  const known = asRingtideError(error);
  if (!hasCode(known, "NET_UNREACHABLE") && !hasCode(known, "UNAUTHENTICATED")) return known;
  return new RingtideError(
    known.code,
    `the node of ${resolve(dataDirectory)} does not serve at its last address: start it, or run this on another member (${known.message})`,
    { cause: error },
  );
}

async function rotationAt(dataDirectory: string): Promise<RotationReport> {
  const untilMs = holdingClock.monotonicMs() + MAX_SILENCE_MS;
  for (;;) {
    const { address, options } = nodeOf(dataDirectory);
    try {
      return await operate(address, { do: "rotation" }, options);
    } catch (error) {
      const { code, message } = asRingtideError(error);
      if (holdingClock.monotonicMs() > untilMs)
        throw new RingtideError(
          code,
          `cannot follow the rotation, which continues: nodetool.sh doctor shows it, and secret.sh then prints the new secret (${message})`,
          { cause: error },
        );
    }
    await sleep(holdingClock, POLL_MS);
  }
}

function progressText({ step, waitingFor }: RotationReport): string {
  const nodes = waitingFor.map(({ node, host, isDown }) =>
    isDown ? `node ${node} (${host}), which does not respond: start or remove it` : `node ${node} (${host})`,
  );
  return [STEPS[step ?? "retire"], ...nodes.map((node) => `waiting for ${node}`)].join("; ");
}

/** A rotation of the cluster secret that begins while a member is down. */

import { once } from "node:events";
import { connect } from "node:net";
import { peerKeyOf } from "@ringtide/cluster";
import { connectWithKey } from "@ringtide/rpc";
import type { Script } from "../../../support/scripts.ts";
import type { NodeProcess } from "../node-process.ts";
import { type Journal, TransientError, WAIT_LIMIT_MS } from "./journal.ts";
import type { Site } from "./site.ts";

/** Runs `ringtide secret --rotate` on another member, and returns once it waits for the one that is down. */
export async function beginRotation(site: Site, journal: Journal, down: NodeProcess): Promise<Script> {
  const member = site.serving.find((node) => node !== down);
  if (member === undefined) throw new Error("no other node is running");
  journal.print(`the secret is rotated on node ${member.number}`);
  const command = site.spawnOn(member, "secret.sh", ["--data", member.dataDirectory, "--rotate"]);
  await journal.retry(`the rotation waits for node ${down.number}`, () => {
    const { child, err } = command;
    if (child.exitCode !== null) throw new Error(`the command exited with ${child.exitCode}: ${err}`);
    if (!err.includes(`(${down.spec.host}), which does not respond`)) throw new TransientError(err);
  });
  return command;
}

/** Afterward, each member must accept the new secret, and refuse the old one, which most have in their configuration. */
export async function finishRotation(site: Site, journal: Journal, command: Script): Promise<void> {
  const retired = site.secret;
  site.secret = (await site.requireSuccess(command)).out.trim();
  for (const { number, spec } of site.serving)
    for (const port of [spec.ports.meta, spec.ports.data]) {
      if (await accepts(spec.host, port, retired)) throw new Error(`node ${number} accepts the retired secret`);
      if (!(await accepts(spec.host, port, site.secret))) throw new Error(`node ${number} refuses the new secret`);
    }
  journal.count("rotations of the secret");
}

async function accepts(host: string, port: number, secret: string): Promise<boolean> {
  const signal = AbortSignal.timeout(WAIT_LIMIT_MS);
  const tcp = connect({ host, port });
  try {
    await once(tcp, "connect", { signal });
    const socket = connectWithKey(tcp, peerKeyOf(secret));
    // A node refuses a secret by failing the handshake.
    return await once(socket, "secureConnect", { signal })
      .then(
        () => true,
        () => {
          signal.throwIfAborted();
          return false;
        },
      )
      .finally(() => socket.destroy());
  } finally {
    tcp.destroy();
  }
}

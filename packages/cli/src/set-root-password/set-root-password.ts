import { addressText, connect, sql } from "@ringtide/client";
import { type Address, asRingtideError, checkPassword, RingtideError, sleep } from "@ringtide/common";
import { type Credentials, holdingClock, type ToolTls } from "@ringtide/common/node";
import { ownerOf } from "@ringtide/program";

/** How long the cluster may take to elect a leader. */
const MAX_WAIT_MS = 30_000;
const RETRY_MS = 500;

/** A running node, and how to connect to it. */
interface AskedNode extends Address {
  readonly tls: ToolTls;
}

/** Gives the user root a new password, with the key that a running node keeps in its data directory. */
export async function setRootPassword(node: AskedNode, dataDirectory: string, password: string): Promise<void> {
  checkPassword(password);
  const untilMs = holdingClock.monotonicMs() + MAX_WAIT_MS;
  for (;;) {
    try {
      return await alterRoot(node, requireOwner(dataDirectory), password);
    } catch (error) {
      const known = asRingtideError(error);
      if (known.code === "UNAUTHENTICATED") throw wrongNode(node, dataDirectory);
      if (known.code === "NET_UNREACHABLE") throw nobodyThere(node, known);
      if (known.code === "TLS_FAILED" && node.tls === undefined)
        throw new RingtideError("TLS_FAILED", `${known.message}: --tls-ca names the ca.crt of the cluster`);
      // To set the same password again does no harm.
      const mayRepeat = known.spec.retryable || known.code === "OUTCOME_UNKNOWN";
      if (!mayRepeat || holdingClock.monotonicMs() > untilMs) throw known;
    }
    await sleep(holdingClock, RETRY_MS);
  }
}

async function alterRoot({ tls, ...node }: AskedNode, owner: Credentials, password: string): Promise<void> {
  // The session must not go on at another node, which does not know this key. So it repeats nothing by itself.
  const session = await connect({ addresses: [node], tls, ...owner, retryTimeoutMs: 0 });
  try {
    await session.execute(sql`ALTER USER root SET PASSWORD ${password}`);
  } finally {
    await session.close();
  }
}

function requireOwner(dataDirectory: string): Credentials {
  const owner = ownerOf(dataDirectory);
  if (owner !== undefined) return owner;
  throw new RingtideError(
    "DISK_NOT_FOUND",
    `${dataDirectory} has no owner-key: --data names the data directory (data_dirs) of a node that runs`,
  );
}

function wrongNode(node: Address, dataDirectory: string): RingtideError {
  return new RingtideError(
    "UNAUTHENTICATED",
    `the node at ${addressText(node)} does not take the key in ${dataDirectory}: -h and -p name the node that runs on that directory`,
  );
}

function nobodyThere(node: Address, error: RingtideError): RingtideError {
  return new RingtideError(
    "NET_UNREACHABLE",
    `no node answers at ${addressText(node)}: start it, or name its client port with -h and -p (${error.message})`,
  );
}

import { addressText, connect, sql } from "@ringtide/client";
import { type Address, asRingtideError, checkRootPassword, RingtideError, sleep } from "@ringtide/common";
import { type Credentials, holdingClock, type ToolTls } from "@ringtide/common/node";
import { ownerOf } from "@ringtide/program";

/** How long the cluster may take to elect a leader. */
const MAX_WAIT_MS = 30_000;
const RETRY_MS = 500;

/** A running node, and how to connect to it. */
interface AskedNode extends Address {
  readonly tls: ToolTls;
}

/**
 * Sets the password of root, logging in with the owner key from the data directory of a running node. Returns the
 * statement's notes.
 */
export async function setRootPassword(
  node: AskedNode,
  dataDirectory: string,
  password: string,
): Promise<readonly string[]> {
  checkRootPassword(password);
  const untilMs = holdingClock.monotonicMs() + MAX_WAIT_MS;
  for (;;) {
    try {
      return await alterRoot(node, requireOwner(dataDirectory), password);
    } catch (error) {
      const known = asRingtideError(error);
      if (known.code === "UNAUTHENTICATED") throw wrongNode(node, dataDirectory);
      if (known.code === "NET_UNREACHABLE") throw nobodyThere(node, known);
      if (known.code === "TLS_FAILED" && node.tls === undefined)
        throw new RingtideError("TLS_FAILED", `${known.message}: pass the cluster's ca.crt with --tls-ca`);
      // Setting the same password twice is harmless.
      const mayRepeat = known.spec.retryable || known.code === "OUTCOME_UNKNOWN";
      if (!mayRepeat || holdingClock.monotonicMs() > untilMs) throw known;
    }
    await sleep(holdingClock, RETRY_MS);
  }
}

async function alterRoot(
  { tls, ...node }: AskedNode,
  owner: Credentials,
  password: string,
): Promise<readonly string[]> {
  // Disable retries: the session must not fail over to another node, which would not accept this key.
  const session = await connect({ addresses: [node], tls, ...owner, retryTimeoutMs: 0 });
  try {
    return (await session.execute(sql`ALTER USER root SET PASSWORD ${password}`)).notes;
  } finally {
    await session.close();
  }
}

function requireOwner(dataDirectory: string): Credentials {
  const owner = ownerOf(dataDirectory);
  if (owner !== undefined) return owner;
  throw new RingtideError(
    "DISK_NOT_FOUND",
    `${dataDirectory} has no owner-key: --data must be the data directory (data_dirs) of a running node`,
  );
}

function wrongNode(node: Address, dataDirectory: string): RingtideError {
  return new RingtideError(
    "UNAUTHENTICATED",
    `the node at ${addressText(node)} rejected the key in ${dataDirectory}: use -h and -p to select the node that uses this directory`,
  );
}

function nobodyThere(node: Address, error: RingtideError): RingtideError {
  return new RingtideError(
    "NET_UNREACHABLE",
    `cannot connect to ${addressText(node)}: start the node, or select its client port with -h and -p (${error.message})`,
  );
}

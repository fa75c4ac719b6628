import { connect, type OperatorCommand, operate, type Session } from "@ringtide/client";
import { addressText, asRingtideError, hasCode, RingtideError } from "@ringtide/common";
import {
  type Credentials,
  explainRefusal,
  nodesToAsk,
  readCredentials,
  readTls,
  type ToolTls,
} from "@ringtide/common/node";

interface NodeFlags {
  readonly host: string;
  readonly port: number;
  readonly zone?: string | undefined;
}

/** Connects to the first reachable node of -h and -p, and adds advice to connection and login errors. */
export async function openSession(
  { host, port, zone }: NodeFlags,
  credentials: Credentials | undefined,
  tls: ToolTls,
): Promise<Session> {
  const addresses = nodesToAsk({ host, port });
  try {
    return await connect({ addresses, tls, ...credentials, ...(zone !== undefined && { zone }) });
  } catch (error) {
    if (!hasCode(error, "NET_UNREACHABLE")) throw explainRefusal(error, credentials);
    throw new RingtideError(
      "NET_UNREACHABLE",
      `cannot connect to ${addresses.map(addressText).join(", ")}: check that the node is running, or select another with -h and -p (${asRingtideError(error).message.trim()})`,
    );
  }
}

export type SessionFlags = NodeFlags & Parameters<typeof readCredentials>[0] & Parameters<typeof readTls>[0];

/** Logs in with the credentials in the flags, runs `work`, and closes the session. */
export async function withSession(
  flags: SessionFlags,
  signal: AbortSignal,
  work: (session: Session, operate: Operate) => Promise<void>,
) {
  const credentials = await readCredentials(flags);
  const tls = readTls(flags);
  const session = await openSession(flags, credentials, tls);
  const operateAnywhere: Operate = async (command) => {
    let failure: unknown;
    for (const address of nodesToAsk(flags)) {
      try {
        return await operate(address, command, { ...credentials, tls });
      } catch (error) {
        if (!hasCode(error, "NET_UNREACHABLE")) throw error;
        failure = error;
      }
    }
    throw failure;
  };
  // Closing the session also ends a call that waits for a cluster without a majority.
  signal.addEventListener("abort", () => void session.close());
  try {
    await work(session, operateAnywhere);
  } catch (error) {
    throw explainRefusal(error, credentials);
  } finally {
    await session.close();
  }
}

/** Sends an operator command to the first node that can be reached, as the user of the session. */
export type Operate = (command: OperatorCommand) => Promise<unknown>;

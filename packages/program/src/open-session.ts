import { connect, type Session } from "@ringtide/client";
import { addressText, asRingtideError, hasCode, RingtideError } from "@ringtide/common";
import { type Credentials, explainRefusal, nodesToAsk, type ToolTls } from "@ringtide/common/node";

interface NodeFlags {
  readonly host: string;
  readonly port: number;
  readonly zone?: string | undefined;
}

/** Connects to the first node of -h and -p that answers. Its errors say what to do. */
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
      `no node answers at ${addresses.map(addressText).join(", ")}: does it run? -h and -p name another (${asRingtideError(error).message.trim()})`,
    );
  }
}

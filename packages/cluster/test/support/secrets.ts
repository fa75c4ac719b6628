import { type ClusterOptions, peerKeyOf, readClusterSecret, SECRET_FILE, type SecretStatus } from "@ringtide/cluster";
import { asRingtideError, type PeerKeys } from "@ringtide/common";
import { TestKeys } from "@ringtide/common/conformance";
import { META_SERVICE } from "../../src/base/group-port.ts";
import { addressesOf, type VirtualNodes } from "./virtual-nodes.ts";

/** A new cluster with this option runs as 0.6.0 does. */
export const HELD: Partial<ClusterOptions> = { heldVersion: 6 };

export function keysOf(secret: string): PeerKeys {
  return new TestKeys(peerKeyOf(secret));
}

export function statusOf(nodes: VirtualNodes, id: number): SecretStatus | undefined {
  return nodes.node(id).cluster.localStatus().secret;
}

export function secretPath(nodes: VirtualNodes, id: number): string {
  return `${nodes.directory(id)}/${SECRET_FILE}`;
}

export function storedSecret(nodes: VirtualNodes, id: number): Promise<string | undefined> {
  const machine = nodes.machine(id);
  return readClusterSecret((machine.process ?? machine.start()).disk, nodes.directory(id));
}

/** Waits until all running nodes are closed, and use one secret other than `earlierId`. */
export function untilSettled(nodes: VirtualNodes, earlierId?: string): Promise<void> {
  return nodes.until("all nodes use the new secret", () => {
    const statuses = [...nodes.running.keys()].map((id) => statusOf(nodes, id));
    return statuses.every(
      (status) =>
        status?.isOpen === false &&
        status.step === undefined &&
        status.id !== earlierId &&
        status.id === statuses[0]?.id,
    );
  });
}

/** Whether a node answers another machine that has this secret as a key, and in the header of 0.6.0. */
export async function admits(nodes: VirtualNodes, id: number, secret: string): Promise<{ key: boolean; old: boolean }> {
  const machine = nodes.machine(99);
  const { net } = machine.process ?? machine.start();
  const { host, metaPort: port } = addressesOf(id);
  const answers = async (keys: PeerKeys | undefined): Promise<boolean> => {
    const metadata = { "ringtide-secret": secret };
    const options = { service: META_SERVICE, metadata, maxMessageBytes: 1000, connectTimeoutMs: 1000, keys };
    const connection = net.connect({ host, port }, options);
    try {
      await connection.unary("Ping", new Uint8Array(0), { timeoutMs: 1000 });
      return true;
    } catch (error) {
      const { code, details } = asRingtideError(error);
      if (code === "UNAUTHENTICATED" || details["keyProblem"] === "refused") return false;
      throw error;
    } finally {
      connection.close();
    }
  };
  return { key: await answers(keysOf(secret)), old: await answers(undefined) };
}

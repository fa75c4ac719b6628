import { groupName } from "@ringtide/common";
import { createDigest } from "@ringtide/tsfile";
import type { SimLogLine } from "../../ports/sim-logger.ts";
import type { SimNode } from "../sim-node.ts";
import { Violation } from "./violation.ts";

/** Checks that a data file that a node reports as repaired has the digest listed in the manifest. */
export async function checkRepair({ message, fields }: SimLogLine, writer: SimNode): Promise<void> {
  if (message !== "data file repaired") return;
  const { name, machine, node } = writer;
  const { cluster } = node ?? {};
  const replica = cluster?.localStatus().replicas.find(({ group }) => groupName(group) === fields["group"]);
  const storage = replica && cluster?.replica(replica.group)?.storage;
  const file = storage?.files().find((one) => one.name === fields["file"]);
  if (replica === undefined || file === undefined) return;
  const path = `${writer.foldersOf(replica.group)[0]}/${file.name}`;
  const bytes = machine.diskAt(path).content(path).slice();
  const digest = await createDigest();
  digest.update(bytes);
  if (digest.hex() !== file.digest)
    throw new Violation("a repaired file is intact", `${name}, ${file.name}: ${digest.hex()}, not ${file.digest}`);
}

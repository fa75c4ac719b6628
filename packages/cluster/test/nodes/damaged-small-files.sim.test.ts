import type { ClusterOptions } from "@ringtide/cluster";
import { asRingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import { DAMAGES } from "../support/file-damages.ts";
import { GROUP, writeCommand } from "../support/nodes.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const DAMAGED = 3;

/**
 * Every small file of a data directory, and what a start does if it is damaged. `content` is for a file that a new node
 * does not have yet. Data files, log segments and LevelDB's files have their own tests.
 */
const FILES: readonly { readonly name: string; readonly content?: string; readonly refused?: readonly string[] }[] = [
  { name: "identity.json", refused: ["flipped", "cut", "empty"] },
  { name: "ages.json" },
  { name: "ages-copy.json" },
  { name: "time.json" },
  { name: "secret.json" },
  { name: "scrub.json", content: '{"format":1,"doneMs":1700000000000}' },
  { name: "job.json", content: '{"format":1,"job":{"id":"a","kind":"verify"},"state":"done","found":[]}' },
  { name: "aside/marks.json", content: '[[16,{"is":"done","sinceMs":1700000000000}]]' },
  { name: "log/cuts", refused: ["flipped", "cut", "empty"] },
  // It has two slots.
  { name: "log/hardstate", refused: ["empty"] },
];

/** Three nodes, the last of which is stopped. */
async function stoppedNode(nodes: VirtualNodes) {
  await nodes.form(3);
  await nodes.stop(DAMAGED);
  let time = 0n;
  /** Starts the damaged node and exercises it. Returns the error if that fails. */
  const startDamaged = async (changes: Partial<ClusterOptions> = {}): Promise<string> => {
    try {
      await nodes.start(DAMAGED, { changes });
    } catch (error) {
      const { code, message } = asRingtideError(error);
      return `${code}: ${message}`;
    }
    const node = nodes.node(DAMAGED);
    await nodes.until("it serves", () => node.cluster.localStatus().replicas.every(({ serves }) => serves));
    const values = [{ kind: "integer", value: 1n } as const];
    const rows = [{ device: "root.a.d", time: time++, measurements: ["s"], values }];
    await writeCommand(node, GROUP, { kind: "insertRows", rows });
    await nodes.stop(DAMAGED);
    return "works";
  };
  return { home: nodes.files(DAMAGED), startDamaged };
}

it("starts with any small file damaged, or names the file, the problem and the remedy", () =>
  simulate(async (nodes) => {
    const { home, startDamaged } = await stoppedNode(nodes);
    for (const { name, content, refused = [] } of FILES)
      for (const [damage, make] of Object.entries(DAMAGES)) {
        if (content !== undefined && !home.exists(name)) home.write(name, content);
        const good = home.read(name);
        home.write(name, make(good));
        const outcome = await startDamaged();
        if (refused.includes(damage)) {
          expect(outcome).toMatch(
            new RegExp(`^DISK_CORRUPT: ${home.path(name)}.* Restore a copy .* add-node\\.sh --replace`),
          );
          home.write(name, good);
        } else expect(outcome, `${name}, ${damage}`).toBe("works");
      }
    expect(await startDamaged()).toBe("works");
  }));

it("names the remedy when both generation files are damaged, and the remedy works", () =>
  simulate(async (nodes) => {
    const { home, startDamaged } = await stoppedNode(nodes);
    const files = ["ages.json", "ages-copy.json"];
    for (const name of files) home.write(name, "");
    expect(await startDamaged()).toMatch(
      /ages\.json is damaged: it is empty, .* delete both .* add-node\.sh --accept-stale/,
    );
    for (const name of files) home.remove(name);
    expect(await startDamaged()).toMatch(/^DATA_DIR_STALE/);
    expect(await startDamaged({ join: { replace: false, acceptsStale: true } })).toBe("works");
  }));

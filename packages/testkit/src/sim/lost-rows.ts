import type { Session } from "@ringtide/client";
import { type GroupNumber, hasCode } from "@ringtide/common";
import { Violation } from "./checks/violation.ts";
import type { Scene } from "./faults/fault.ts";
import { compareReplicas, restsEvenly, whatIsMissing } from "./quiet-point.ts";
import type { SimCluster } from "./sim-cluster.ts";

const STEP_LIMIT_MS = 120_000;
/** The bodies of blocks and packs begin after the file's header. They are a small part of a simulated file. */
const HEADER_BYTES = 28;
const FIRST_BODY_BYTES = 32;

interface Point {
  readonly device: string;
  readonly measurement: string;
  readonly time: bigint;
}

/**
 * Damages one data file at the same byte on all replicas, and accepts the loss as an operator would. Only the points
 * that the cluster reports may change, and the replicas must be identical again. No client may be writing.
 */
export async function loseRows(scene: Scene): Promise<void> {
  const { cluster, count } = scene;
  const operated = cluster.nodes[0]?.node?.cluster;
  if (operated === undefined) return;
  const { session } = await cluster.runFor(cluster.connect(), STEP_LIMIT_MS);
  const before = await cluster.runFor(readPoints(session), STEP_LIMIT_MS);
  await rest(cluster);
  const file = damageEverywhere(scene);
  if (file === undefined) return;
  const copies = () => copiesOfFiles(cluster).filter(({ name }) => name === file).length;
  const damaged = copies();
  const accept = (lossId?: string) =>
    cluster.runFor(operated.losses.accept({ file, lossId, losesOthers: false }), STEP_LIMIT_MS);
  const accepted = await accept()
    .then(({ lossId }) => accept(lossId))
    .catch((error: unknown) => {
      // A compaction succeeds if it does not need the damaged bytes. Then nothing may be lost.
      if (!hasCode(error, "LOSS_REFUSED", "DISK_NOT_FOUND") || copies() === damaged) throw error;
      return undefined;
    });
  const losses = accepted?.groups.flatMap((group) => group.losses) ?? [];
  await rest(cluster);
  await cluster.runFor(compareReplicas(cluster), STEP_LIMIT_MS);
  const after = await cluster.runFor(readPoints(session), STEP_LIMIT_MS);
  const isReported = ({ device, measurement, time }: Point) =>
    losses.some(
      ({ device: lost, rows }) =>
        lost === device &&
        (rows === undefined ||
          (rows.measurements.includes(measurement) && BigInt(rows.from) <= time && time <= BigInt(rows.to))),
    );
  for (const [text, point] of [...before, ...after])
    if (before.has(text) !== after.has(text) && !isReported(point))
      throw new Violation(
        "only reported points are lost",
        `${text} has ${before.has(text) ? "gone" : "appeared"} with the loss in ${file}: ${JSON.stringify(losses)}`,
      );
  if (accepted !== undefined) count("loss accepted");
}

async function rest(cluster: SimCluster): Promise<void> {
  const { world } = cluster;
  if (!(await world.scheduler.runUntil(restsEvenly(cluster), world.nowMs + STEP_LIMIT_MS)))
    throw new Violation("all is well again after the faults", whatIsMissing(cluster));
}

/** Returns the name of the file, or undefined if none was damaged. After a split, several groups may have it. */
function damageEverywhere({ cluster, random, say }: Scene): string | undefined {
  const copies = copiesOfFiles(cluster);
  if (copies.length === 0) return undefined;
  const { name, sizeBytes } = random.pick(copies);
  const at = random.chance(0.5) ? HEADER_BYTES + random.below(FIRST_BODY_BYTES) : random.below(sizeBytes);
  const chosen = copies.filter((copy) => copy.name === name);
  const [intact, ...others] = new Set(chosen.map(({ disk, path }) => disk.content(path)[at]));
  // Earlier damage at this byte could be undone.
  if (others.length > 0) return undefined;
  // The copies of groups that have split are hard links, which must be changed only once.
  for (const { disk, path } of chosen) if (disk.content(path)[at] === intact) disk.flipBit(path, at, 0);
  say(`${name} rots at ${at} on all nodes`);
  return name;
}

function copiesOfFiles({ nodes }: SimCluster) {
  return nodes.flatMap(({ node, machine: { disk } }) => {
    const cluster = node?.cluster;
    const filesOf = (group: GroupNumber) => cluster?.replica(group)?.storage?.files() ?? [];
    const groups = cluster?.localStatus().replicas.map(({ group }) => group) ?? [];
    return groups.flatMap((group) =>
      filesOf(group).map(({ name, sizeBytes }) => ({ disk, path: `/data/groups/${group}/${name}`, name, sizeBytes })),
    );
  });
}

/** Reads all points of the cluster, keyed by a text that includes the value. */
async function readPoints(session: Session): Promise<ReadonlyMap<string, Point>> {
  const points = new Map<string, Point>();
  const result = await session.execute("SELECT * FROM root.**", { consistency: "strong" });
  for (const { time, values } of await result.toArray())
    for (const [column, value] of values.entries()) {
      if (value === null) continue;
      const series = result.columns[column]?.name ?? "";
      const dot = series.lastIndexOf(".");
      const point = { device: series.slice(0, dot), measurement: series.slice(dot + 1), time: BigInt(time ?? 0) };
      points.set(`${series}@${time} = ${value}`, point);
    }
  return points;
}

import { Violation } from "../checks/violation.ts";
import type { FaultKind } from "../faults/fault.ts";
import { type PlainFaultsOptions, plainNemesis, RECOVERY_LIMIT_MS, settle } from "../plain-cluster.ts";
import type { SimNode } from "../sim-node.ts";
import type { AlertSite } from "./alert-site.ts";
import { checkDeliveries, differences, episodeText, readHistory } from "./history.ts";
import { Operator } from "./operator.ts";
import { checkManagedRule } from "./operator-checks.ts";
import { definitionOf, PlantModel, type ThresholdRule } from "./plant-model.ts";
import { checkSenders, checkSparseSender } from "./sender-checks.ts";
import { drawSenders, FIELD_RULE, pauseFieldRule, SPARSE_RULE, send } from "./senders.ts";

const FAULTS_MS = 45_000;
/** Longer than a node may be silent before it loses its rules. */
const FAILOVER_MS = 9000;
const SILENT_OVER_MS = 4000;
/** The senders continue after the faults, so that the last runner of their rule gets late points too. */
const EXTRA_SENDING_MS = 6000;
const FIELD_PAUSE_MS = 12_000;
const KINDS: readonly FaultKind[] = [
  "kill",
  "kill",
  "kill",
  "power loss",
  "power loss of all",
  "clean restart",
  "pause",
  "partition",
  "one-way partition",
  "isolated node",
  "reset connections",
  "slow link",
  "leader transfer",
];

const RULES: readonly ThresholdRule[] = [
  { name: "hot", aggregate: "max", until: 85, overMs: 2000, everyMs: 1000, receiver: "flaky" },
  { name: "sustained", aggregate: "min", overMs: 4000, everyMs: 2000, receiver: "healthy" },
  { name: "paged", aggregate: "max", overMs: 4000, everyMs: 2000, receiver: "managers" },
];

/** Runs rules while nodes, links and receivers fail, and compares the delivered episodes with the model's. */
export async function randomFaults(
  site: AlertSite,
  options: Pick<PlainFaultsOptions, "say" | "isElastic">,
): Promise<void> {
  const { cluster, random, coverage } = site;
  const fromMs = Math.ceil(site.wallMs / 1000) * 1000 + 4000;
  const toMs = fromMs + FAULTS_MS;
  const model = new PlantModel(random, fromMs, toMs);
  const operator = new Operator(site, [...model.points.keys()]);
  // The spike has left its rule's window, and the backlog has arrived, before another node takes over.
  const spikeFailover = { rule: "hot", event: "spike", atMs: model.spikeMs - random.between(0, 1000) };
  const gapMs = FAILOVER_MS + 1000;
  const backlogFailover = {
    rule: FIELD_RULE.name,
    event: "backlog",
    atMs: model.spikeMs + (model.spikeMs - fromMs > FAULTS_MS - 2 * gapMs ? -gapMs : gapMs),
  };
  const backlogMs = backlogFailover.atMs + random.below(5000) - 1000;
  const senders = drawSenders(random, fromMs, toMs + EXTRA_SENDING_MS, backlogMs);
  const createdMs = site.wallMs;
  await createPlant(site, model, [...RULES, operator.original, FIELD_RULE, SPARSE_RULE]);
  // In some seeds, the backlog has readings from within the pause, and arrives just after its end.
  const pauseMs = random.chance(0.4) ? Math.max(fromMs, backlogMs - FIELD_PAUSE_MS) : fromMs + random.below(FAULTS_MS);
  const untilMs = pauseMs + FIELD_PAUSE_MS;
  const work = Promise.all([
    pauseFieldRule(site, pauseMs, untilMs),
    operator.run(toMs),
    ...senders.map((sender) => send(site, sender)),
  ]);
  work.catch(() => undefined); // its errors are handled below
  const checkOrder = watchChanges(site);
  const join = (node: SimNode, how: SimNode["join"]) => {
    node.renew(how);
    site.prepare(node);
    node.start();
  };
  const plan = { kinds: KINDS, meanGapMs: random.between(2500, 8000) };
  const nemesis = plainNemesis(cluster, random.fork(), join, { ...options, coverage, plan });
  await cluster.run(fromMs - site.wallMs);
  site.failureChance = random.between(0.1, 0.5);
  nemesis.start();

  for (const failover of [spikeFailover, backlogFailover].sort((a, b) => a.atMs - b.atMs))
    await failOver(site, failover);
  await cluster.run(Math.max(0, toMs - site.wallMs));
  nemesis.stop();
  site.failureChance = 0;
  await settle(cluster);
  const [pausedMs] = await cluster.runFor(work, RECOVERY_LIMIT_MS);
  const endMs = Math.max(site.wallMs + FIELD_RULE.overMs, untilMs);
  await site.until("rules catch up", () => site.states().every(({ lastRun = 0n }) => lastRun >= endMs));
  await cluster.run(1000);
  await site.until("all changes are delivered", () => site.states().every(({ undelivered }) => undelivered === 0));
  checkOrder();
  for (const rule of RULES) {
    compare(site, model, rule);
    await compareHistory(site, model, rule);
  }
  await checkManagedRule(site, model, operator);
  await checkSenders(site, senders, { createdMs, pauseMs, pausedMs, untilMs });
  await checkSparseSender(site, senders);
  await checkSilence(site, model);
  if (site.inbox.episodesOf("RingtideAlertFailing").some(({ endsAtMs }) => endsAtMs === undefined))
    throw new Violation("a rule that runs again says so", "RingtideAlertFailing is still firing");
  for (const [kind, count] of nemesis.counts) coverage.add(kind, count);
  coverage.add("repeated message", site.inbox.repetitions);
}

interface Failover {
  readonly rule: string;
  /** What happens meanwhile. */
  readonly event: string;
  readonly atMs: number;
}

async function failOver(site: AlertSite, { rule, event, atMs }: Failover): Promise<void> {
  const { cluster, coverage } = site;
  await cluster.run(Math.max(0, atMs - site.wallMs));
  const killed = site.runnersOf(rule);
  for (const node of killed) node.kill();
  coverage.add(`${event} during a failover`, killed.length);
  await cluster.run(FAILOVER_MS);
  for (const node of killed) if (node.state === "off" && !node.isRemoved) node.start();
}

/** Returns a check that no rule went back in time. To a receiver, that would only look like repeated messages. */
function watchChanges({ cluster }: AlertSite): () => void {
  const { scheduler } = cluster.world;
  const latest = new Map<string, { readonly revision: number; readonly atMs: number }>();
  let repeated: string | undefined;
  scheduler.onStep.push(() => {
    for (const { node } of cluster.nodes)
      for (const { order, alert } of node?.cluster.metaState.alertRules ?? []) {
        const before = latest.get(order.name) ?? { revision: 0, atMs: 0 };
        if (alert.revision <= before.revision) continue;
        const atMs = Number(alert.changedAt ?? 0);
        if (atMs < before.atMs) repeated ??= `${order.name} ran for ${atMs} after ${before.atMs}`;
        latest.set(order.name, { revision: alert.revision, atMs });
      }
  });
  return () => {
    if (repeated !== undefined) throw new Violation("no run before a stored change is repeated", repeated);
  };
}

async function createPlant(site: AlertSite, model: PlantModel, rules: readonly ThresholdRule[]): Promise<void> {
  for (const [device, values] of model.points) {
    const rows = Array.from(values, ([time, value]) => `(${time}, ${value})`);
    await site.execute(`INSERT INTO ${device}(time, t) VALUES ${rows.join(", ")}`);
  }
  for (const rule of rules) await site.execute(`CREATE ALERT ${definitionOf(rule)}`);
  await site.execute(`CREATE ALERT quiet ON root.plant.* WHEN SILENT(t) OVER ${SILENT_OVER_MS}ms NOTIFY flaky`);
}

/** An episode may be missing only if it has ended, follows another one of its device, and the rule has counted it. */
function compare(site: AlertSite, model: PlantModel, rule: ThresholdRule): void {
  const { inbox, coverage } = site;
  const skipped = site.stateOf(rule.name)?.skippedEpisodes ?? 0;
  const violation = (text: string) => new Violation("delivered episodes equal the model's", `${rule.name}: ${text}`);
  const delivered = new Set(inbox.episodesOf(rule.name).map(episodeText));
  const missing: string[] = [];
  for (const episodes of Map.groupBy(model.episodesOf(model.runsOf(rule)), ({ device }) => device).values())
    for (const [index, episode] of episodes.entries()) {
      const text = episodeText(episode);
      if (delivered.delete(text)) coverage.add("episode compared");
      else if (index > 0 && episode.endsAtMs !== undefined) missing.push(text);
      else throw violation(`${text} is not among ${[...delivered].join()}`);
    }
  if (delivered.size > 0) throw violation(`the model lacks ${[...delivered].join()}`);
  if (missing.length !== skipped)
    throw violation(`${skipped} are counted as skipped, but these are missing: ${missing.join()}`);
  coverage.add("episode only counted", skipped);
}

async function compareHistory(site: AlertSite, model: PlantModel, rule: ThresholdRule): Promise<void> {
  const history = await readHistory(site, rule.name);
  const found = differences(history, model.episodesOf(model.runsOf(rule)));
  if (found.length > 0) throw new Violation("the history equals the model's episodes", `${rule.name}: ${found.join()}`);
  checkDeliveries(site, rule.name, history);
}

/** SILENT does not catch up, so its episodes depend on the faults. Each must still be true at both ends. */
async function checkSilence(site: AlertSite, model: PlantModel): Promise<void> {
  const firing = () => site.inbox.episodesOf("quiet").filter(({ endsAtMs }) => endsAtMs === undefined);
  await site.until("each silent device fires once", () => firing().length === model.points.size);
  for (const episode of site.inbox.episodesOf("quiet")) {
    const isSilent = (atMs: number) => model.window(episode.device, atMs, SILENT_OVER_MS).length === 0;
    if (!isSilent(episode.startsAtMs) || (episode.endsAtMs !== undefined && isSilent(episode.endsAtMs)))
      throw new Violation("only silent devices fire", JSON.stringify(episode));
  }
}

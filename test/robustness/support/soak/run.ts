import { setTimeout as sleep } from "node:timers/promises";
import type { Session } from "@ringtide/client";
import { SeededRandom } from "@ringtide/testkit";
import { httpUrlOf } from "../protocol-cluster.ts";
import { Comparisons } from "./comparisons.ts";
import { Copies } from "./copies.ts";
import { Editor } from "./editor.ts";
import { Flood } from "./flood.ts";
import { Gateways, SUMS_OF_GATEWAYS } from "./gateways.ts";
import type { Journal } from "./journal.ts";
import { Points } from "./model.ts";
import { Monitor } from "./monitor.ts";
import { NodeFaults } from "./node-faults.ts";
import { Ovens } from "./ovens.ts";
import { Policies } from "./policies.ts";
import { Schedule } from "./schedule.ts";
import { Screens } from "./screens.ts";
import { APP, BYSTANDER, FLOODER, type Settings, Site } from "./site.ts";
import { SiteFaults } from "./site-faults.ts";
import { EXPIRING, Streams, SUMS_BY_HOST } from "./streams.ts";
import { SUBSCRIPTION, Subscriber } from "./subscriber.ts";
import { Tokens } from "./tokens.ts";

const MINUTE_MS = 60_000;
/** Shorter than a failover, so that some writes have an unknown outcome. */
const WRITE_TIMEOUT_MS = 2500;
const VIEWS_PER_SAVE = 5;
/** The messages of an episode are due this long after its end. */
const ALERT_DELAY_MS = 3 * MINUTE_MS;

interface SoakOptions {
  readonly runMs: number;
  readonly seed: number;
  readonly settings: Settings;
  readonly directory: string;
  readonly journal: Journal;
}

/** Runs the soak test, and records its results in the journal. Throws only if the setup fails. */
export async function soak({ runMs, seed, settings, directory, journal }: SoakOptions): Promise<void> {
  const site = await Site.create(directory, settings, journal);
  const random = new SeededRandom(seed);
  const model = new Points();
  const ovens = new Ovens(model, journal);
  const ttlMs = Math.round(Math.max(1.5 * MINUTE_MS, runMs / 15));
  try {
    await site.startCluster();
    await requireSecurity(site);
    await ovens.listen(site);
    const setup = await site.connect();
    await createSchema(setup, ttlMs);
    const policies = new Policies(site, model, journal);
    await policies.create();
    const copies = await Copies.start(site, journal);
    await ovens.start(setup, runMs, random.fork());
    await setup.close();
    const session = await site.connect(site.serving, WRITE_TIMEOUT_MS);
    const tokens = new Tokens(site, session, journal);
    await tokens.step();
    const streams = new Streams(site, session, model, journal, tokens.login);
    const subscriber = new Subscriber(site, journal);
    const flood = new Flood(site, model, journal);
    const nodeFaults = new NodeFaults(site, copies, journal, random.fork());
    const siteFaults = new SiteFaults({ site, copies, flood, policies, journal, random: random.fork() });
    const parts: Parts = {
      site,
      journal,
      copies,
      ovens,
      streams,
      flood,
      tokens,
      subscriber,
      policies,
      editor: new Editor(session, streams, model, journal, random.fork()),
      screens: new Screens(site, streams, model, journal),
      faults: new Schedule({ nodeFaults, siteFaults, journal, random: random.fork(), runMs }),
      gateways: new Gateways({ session, model, journal, random: random.fork() }),
      monitor: new Monitor(site, journal),
      comparisons: new Comparisons({ site, copies, subscriber, model, journal, ttlMs }),
    };
    await runLoad(parts, runMs);
    await session.close();
    await checkResults(parts);
  } finally {
    await site.end();
  }
}

interface Parts {
  readonly site: Site;
  readonly journal: Journal;
  readonly copies: Copies;
  readonly ovens: Ovens;
  readonly streams: Streams;
  readonly flood: Flood;
  readonly tokens: Tokens;
  readonly subscriber: Subscriber;
  readonly gateways: Gateways;
  readonly policies: Policies;
  readonly editor: Editor;
  readonly screens: Screens;
  readonly faults: Schedule;
  readonly monitor: Monitor;
  readonly comparisons: Comparisons;
}

async function requireSecurity(site: Site): Promise<void> {
  const statusOf = (url: string): Promise<number> =>
    fetch(url, { signal: AbortSignal.timeout(MINUTE_MS) }).then(
      ({ status }) => status,
      () => 0,
    );
  for (const url of site.serving.map(httpUrlOf)) {
    if ((await statusOf(`${url}/sql?q=SHOW+DATABASES`)) !== 401) throw new Error(`${url} does not ask for a password`);
    if ((await statusOf(`${url.replace("https", "http")}/ready`)) === 200)
      throw new Error(`${url} does not require TLS`);
  }
}

async function createSchema(session: Session, ttlMs: number): Promise<void> {
  const statements = [
    ...[APP, FLOODER, BYSTANDER].flatMap(({ user, password }) => [
      `CREATE USER ${user} '${password}'`,
      `GRANT USER ${user} PRIVILEGES INSERT_TIMESERIES, CREATE_TIMESERIES, READ_TIMESERIES ON root`,
    ]),
    `GRANT USER ${FLOODER.user} PRIVILEGES MONITOR`,
    `CREATE DATABASE ${EXPIRING} WITH TTL=${ttlMs}ms`,
    ...["telegraf", "mqtt", "plant", "ovens", "gateways", "sums", "flood"].map(
      (name) => `CREATE DATABASE root.${name}`,
    ),
    SUMS_BY_HOST,
    ...SUMS_OF_GATEWAYS,
    SUBSCRIPTION,
  ];
  for (const sql of statements) await session.execute(sql);
}

/** Runs all activities at once, until the faults have ended. */
async function runLoad(parts: Parts, runMs: number): Promise<void> {
  const { journal, copies, ovens, streams, flood, policies, editor, screens, faults, monitor, comparisons } = parts;
  const { gateways, subscriber, tokens } = parts;
  const pendingFrom = (): number => Math.min(streams.record(), flood.pendingFrom, policies.pendingFrom);
  const ended = new AbortController();
  const repeat = async (subject: string, pauseMs: number, step: () => Promise<void> | void): Promise<void> => {
    while (await sleep(pauseMs, true, { signal: ended.signal }).catch(() => false)) await journal.check(subject, step);
  };
  const checkEveryMs = Math.min(4 * MINUTE_MS, runMs / 2);
  let comparedMs = performance.now();
  let views = 0;
  journal.print("the load begins");
  streams.startSenders();
  // The panels fail until their series exist.
  await sleep(1000);
  await streams.writeTablets();
  const activities = [
    repeat("tablets", 4000, () => streams.writeTablets()),
    repeat("changes and deletions", 3000, async () => {
      if (performance.now() < comparedMs + checkEveryMs) return editor.step();
      await journal.check("comparison under load", () => comparisons.underLoad(pendingFrom(), gateways.pendingFrom));
      comparedMs = performance.now();
    }),
    repeat("late backlogs", 4000, () => gateways.step()),
    repeat("continuous queries under load", checkEveryMs, async () => {
      const equalPoints = await comparisons.sums(Math.min(streams.record(), gateways.pendingFrom));
      if (equalPoints > 0) journal.count("comparisons of sums under load");
    }),
    repeat("the subscriber", 1000, () => subscriber.follow(ended.signal)),
    repeat("tokens", checkEveryMs / 4, () => tokens.step()),
    repeat("the default policy", 5000, () => policies.write()),
    repeat("dashboards", 7000, () => (views++ % (VIEWS_PER_SAVE + 1) === 0 ? screens.save() : screens.view())),
    repeat("live values", 1000, () => screens.followLiveValues()),
    repeat("alerts", checkEveryMs, () => ovens.checkAlerts(Date.now() - ALERT_DELAY_MS)),
    repeat("sync", 30_000, () => copies.requireProgress("sync")),
    repeat("export", 30_000, () => copies.requireProgress("export")),
    repeat("backups", checkEveryMs, async () => {
      await comparisons.backUpUnderLoad(streams.record());
      await copies.pruneAndVerifyBackups();
      journal.count("backups under load");
    }),
    repeat("samples", 5000, () => monitor.sample()),
    repeat("metrics", MINUTE_MS, () => monitor.countFlushes()),
    repeat("progress", MINUTE_MS, progressPrinter(parts)),
  ];
  await faults.run();
  await journal.check("activities", () => journal.waitForActivities());
  ended.abort();
  await Promise.all([...activities, journal.check("senders", () => streams.finishSenders())]);
  await journal.check("late backlogs", () => gateways.deliverBacklog());
  journal.print("the load has ended");
}

function progressPrinter({ journal, copies, streams, monitor }: Parts): () => void {
  let minute = 0;
  let lastCpuMs = monitor.cpuMs();
  const lag = (timeMs: number): string => `${Math.round((Date.now() - timeMs) / 1000)} s`;
  return () => {
    const writtenBefore = streams.record();
    const { counts, problems } = journal;
    const cpuMs = monitor.cpuMs();
    const facts = [
      `${counts["line protocol rows"] + counts["MQTT rows"] + counts["tablet rows"]} rows`,
      `lag of writes ${lag(writtenBefore)}, sync ${lag(copies.completeBefore.sync)}, export ${lag(copies.completeBefore.export)}`,
      monitor.summary,
      `${((cpuMs - lastCpuMs) / MINUTE_MS).toFixed(2)} cores`,
      `${problems.length} problems`,
    ];
    lastCpuMs = cpuMs;
    journal.print(`minute ${++minute}: ${facts.join("; ")}`);
    journal.trace(JSON.stringify(counts));
  };
}

async function checkResults(parts: Parts): Promise<void> {
  const { site, journal, copies, ovens, policies, screens, tokens, monitor, comparisons } = parts;
  await journal.check("continuous queries", async () => {
    journal.count("continuous query points", await comparisons.sums());
  });
  const lastChangeMs = Date.now();
  // These come first, while the database with a TTL still has points.
  await journal.check("the cluster", () => comparisons.cluster());
  await journal.check("the last backup under load", () => comparisons.lastBackupUnderLoad());
  await journal.check("the restored backup", async () => {
    const restored = await comparisons.backup();
    await screens.requireLastRevision(restored);
    await policies.requireDefault(restored);
    await tokens.requireState(restored);
  });
  await journal.check("the subscriber's copy", () => comparisons.subscriber());
  await journal.check("replicas", () => comparisons.replicas());
  for (const node of site.serving) {
    await journal.check("replicas", () => comparisons.cluster(node));
    await journal.check("dashboards", () => screens.requireLastRevision(node));
    await journal.check("the default policy", () => policies.requireDefault(node));
    await journal.check("tokens", () => tokens.requireState(node));
  }
  await journal.check("alerts", () => journal.retry("all alerts arrive", () => ovens.checkAlerts(Infinity)));
  await journal.check("sync", () => copies.waitFor("sync", lastChangeMs));
  await journal.check("the sync target", () => comparisons.syncTarget());
  await journal.check("the default policy of the sync target", () => policies.requireDefault(copies.target));
  await journal.check("export", () => copies.waitFor("export", lastChangeMs));
  await journal.check("the export", () => comparisons.export());
  await journal.check("logs", () => monitor.readLogs());
  monitor.requireLevelOff();
  journal.requireAllActivities();
}

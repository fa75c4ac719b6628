import type { Mutation } from "../mutation.ts";

const BLIND_SPOTS = "packages/session/src/alerts/blind-spots.ts";
const STORED = "packages/cluster/src/meta/alerts.ts";
const DELIVERY = "packages/session/src/alerts/delivery.ts";
const RUNS = "packages/session/src/alerts/runs.ts";
const SEND = "await receiversOf(this.#options).send(";

const ALL: readonly Mutation[] = [
  {
    name: "alert-marked-before-sent",
    file: DELIVERY,
    pattern: SEND,
    replacement: `this.#mark = { kind: "delivered", messages };\n${SEND}`,
    what: "an alert is marked as delivered before the receiver has accepted it",
  },
  {
    name: "alert-of-an-old-attempt",
    file: "packages/cluster/src/meta/continuous-queries.ts",
    pattern: "rule?.alert === undefined || rule.attempt !== attempt",
    replacement: "rule?.alert === undefined",
    what: "a node that has lost a rule can still change its instances",
  },
  {
    name: "null-resolves-an-alert",
    file: "packages/session/src/alerts/instances.ts",
    pattern: "? truth === FALSE",
    replacement: "? truth !== TRUE",
    what: "a window without points resolves a firing instance",
  },
  {
    name: "failover-restarts-an-alert",
    file: DELIVERY,
    pattern: "startsAtMs: this.#msOf(startsAt)",
    replacement: "startsAtMs: Math.max(this.#msOf(startsAt), this.#msOf(this.#assignment.query.alert.changedAt ?? 0))",
    what: "a node that takes over a rule gives its firing instances a new start time",
  },
  {
    name: "alert-value-as-a-label",
    file: "packages/session/src/alerts/receivers/payloads.ts",
    pattern: "alert.labels, alert.instance]",
    replacement: "alert.labels, alert.instance, alert.annotations]",
    what: "values are labels, so an alert resolves under another identity",
  },
  {
    name: "delivery-in-a-run-slot",
    file: RUNS,
    pattern: "    this.#ranAt = now;\n",
    replacement: `    this.#ranAt = now;
    if (changes.fired.length > 0) await this.#options.receivers.send(alert.receiver, [], assignment.over.signal);\n`,
    what: "a run waits for its receiver, so a hanging one delays other rules",
  },
  {
    name: "alerts-share-run-slots",
    file: "packages/session/src/continuous/runner.ts",
    pattern: "return runs.total < MAX_RUNS + (runs.of(query.order.user) === 0 ? 1 : 0);",
    replacement: 'return this.#runs.alert.total + this.#runs["continuous query"].total < MAX_RUNS;',
    what: "long continuous queries delay alert rules",
  },
  {
    name: "alerts-do-not-catch-up",
    file: RUNS,
    pattern: "const CATCH_UP_MS = 3_600_000;",
    replacement: "const CATCH_UP_MS = 0;",
    what: "missed runs are skipped, so a spike during a failover goes unnoticed",
  },
  {
    name: "alert-run-repeated",
    file: RUNS,
    pattern: "BigInt(changedAt) >= next()",
    replacement: "false",
    what: "a new attempt repeats the runs before the last stored change",
  },
  {
    name: "silent-after-a-shutdown",
    file: RUNS,
    pattern: "const OUTAGE_MS = 60_000;",
    replacement: "const OUTAGE_MS = 60_000_000;",
    what: "sensors count as silent although the database was down",
  },
  {
    name: "for-fires-early",
    file: "packages/session/src/alerts/pending.ts",
    pattern: "dueAt: String(at + forTicks)",
    replacement: "dueAt: String(at + forTicks / 2n)",
    what: "an instance fires after half of FOR",
  },
  {
    name: "pause-ignored",
    file: STORED,
    pattern: "return isPaused || alert.receiver === undefined",
    replacement: "return alert.receiver === undefined",
    what: "an episode that begins during a pause is sent at once",
  },
  {
    name: "pause-outlasts-its-end",
    file: STORED,
    pattern: "return isDue ? unmuted : episode;",
    replacement: "return episode;",
    what: "an instance that still fires at the end of its pause is never sent",
  },
  {
    name: "replacement-forgets-episodes",
    file: "packages/cluster/src/meta/alert-replacement.ts",
    pattern: "return { alert, predecessor: undefined };",
    replacement: "return { alert: { ...alert, episodes: [] }, predecessor: undefined };",
    what: "a replaced rule loses its firing instances",
  },
  {
    name: "late-points-unnoticed",
    file: BLIND_SPOTS,
    pattern: "const missed = await this.#windows.add(run, batches);",
    replacement: "const missed = new Set<string>();",
    what: "points that arrive after their windows are neither evaluated nor reported",
  },
  {
    name: "future-points-unnoticed",
    file: BLIND_SPOTS,
    pattern: "this.#ahead = ahead;",
    replacement: "",
    what: "a device whose clock is ahead is not reported",
  },
  {
    name: "punctual-sender-called-late",
    file: "packages/session/src/alerts/late-points.ts",
    pattern: "isExact && (from <= closedBefore || isBatch)",
    replacement: "true",
    what: "coarse changes, or those of several runs, make a punctual device look late",
  },
  {
    name: "late-episode-repeated",
    file: "packages/session/src/alerts/past-episodes.ts",
    pattern: "return this.#ends.get(key) ?? this.#evictedUntil;",
    replacement: "return 0n;",
    what: "late points make an episode fire again that has already resolved",
  },
  {
    name: "ended-pause-forgotten",
    file: STORED,
    pattern: "if (removed.length === 0) return after;",
    replacement: "return after;",
    what: "a reading from within a pause is sent if it arrives after that has ended",
  },
  {
    name: "sparse-sender-unnoticed",
    file: RUNS,
    pattern: "blindSpots.addSparse(afterFor.expired, at);",
    replacement: "",
    what: "a device that sends too rarely to complete FOR is not reported",
  },
  {
    name: "history-hides-a-pause",
    file: "packages/cluster/src/meta/alert-history.ts",
    pattern: "isMuted ? whyMuted : delivery",
    replacement: 'isMuted ? "delivered" : delivery',
    what: "the history lists a paused episode as delivered",
  },
];

/** Bugs in the runs, the stored state and the delivery of alerts. */
export const ALERT_MUTATIONS = ALL.map((mutation): Mutation => ({ ...mutation, scenario: "alerts" }));

import {
  type ContinuousQuery,
  firingOf,
  isOwnInstance,
  type NodeStatus,
  type PendingInstance,
  pausesOfEpisode,
  type ReceiversStatus,
  type StoredRule,
} from "@ringtide/cluster";
import {
  asRingtideError,
  listed,
  msOfTicks,
  type NodeId,
  omissionText,
  omittedDefaults,
  Pacer,
  type RequestId,
  RingtideError,
} from "@ringtide/common";
import { type Note, plainNote, type ResultSet, warningNote } from "@ringtide/query";
import { formatTimestamp, needsQuotedNames, type ParsedStatement } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import { on, type StatementOf } from "../access/needs.ts";
import { isOwner, type QueryUsage, StoredQueryAccess } from "../access/stored-queries.ts";
import { requireAgreedTime, requireLength } from "../continuous/continuous-queries.ts";
import { latestProgress } from "../continuous/states.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { AlertMessage, Delivery } from "../receivers.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
import { showRows } from "../show-rows.ts";
import { versionedDefinition } from "../stored-texts.ts";
import { Rule } from "./definition.ts";
import { receiversOf } from "./delivery.ts";
import { checkNewRule } from "./evaluate-new.ts";
import { showHistory } from "./history.ts";
import { pathsOfInstance } from "./instances.ts";
import { type AlertOutcome, Pauses } from "./pauses.ts";
import { formerPathsOf, replacementOf, requireAsEdited } from "./replacement.ts";
import { type AlertParts, RuleRuns } from "./runs.ts";
import {
  type AlertState,
  type FiringInstance,
  showAlerts,
  showFiring,
  showPending,
  stateOf,
  withoutDefinition,
  withoutErrorText,
} from "./states.ts";
import { StoredRules } from "./stored-rules.ts";

const MAX_LISTED = 10;
const NO_RECEIVER = "the alert has no NOTIFY, so it sends nothing: SHOW FIRING ALERTS and the console list what fires";

/** Creates, drops, tests and lists alert rules, and runs those assigned to this node. */
export class Alerts {
  readonly access: StoredQueryAccess<StoredRule>;
  readonly #options: SessionServiceOptions;
  readonly #parts: AlertParts;

  constructor(options: SessionServiceOptions, parts: Omit<AlertParts, "rules">) {
    this.#options = options;
    this.#parts = { ...parts, rules: new StoredRules(options.cluster, parts.guard, options.precision) };
    this.access = new StoredQueryAccess(options.cluster, parts.guard, {
      noun: "alert",
      plural: "alerts",
      notFound: "ALERT_NOT_FOUND",
      list: () => options.cluster.metaState.alertRules,
      pathsOf: (order) => {
        const rule = this.#parts.rules.watching(order);
        return rule instanceof RingtideError ? undefined : rule.readPaths;
      },
    });
    // Rules write no points, so they continue in read-only mode.
    parts.runner.register("alert", {
      isPaused: false,
      jobOf: (assignment) => new RuleRuns(options, this.#parts, assignment),
    });
  }

  receiversStatus(): ReceiversStatus | undefined {
    return this.#options.receivers?.status();
  }

  async create(
    session: Session,
    id: RequestId | undefined,
    statement: ParsedStatement & StatementOf<"createAlert">,
    request: StatementRequest,
  ): Promise<AlertOutcome> {
    const { cluster, precision } = this.#options;
    const { principal, dialect, zone } = session;
    const { name, receiver, labels } = statement;
    const { sql } = request;
    requireLength(sql, "alert");
    const former = statement.orReplace ? await this.#findReplaced(session, name, sql) : undefined;
    if (request.editedAlert !== undefined) requireAsEdited(request.editedAlert, name, former, zone, precision);
    const rule = new Rule(statement, sql);
    const resolvesQuotedNames =
      statement.ambiguity?.hasBackquotedTexts !== true && needsQuotedNames(sql, { precision, zone });
    await requireAgreedTime(this.#options);
    const watching = this.#parts.rules.withDefaultPolicies(rule, principal.name);
    const notes = await checkNewRule(this.#options, this.#parts, watching, session, request);
    const statuses = await cluster.clusterStatus();
    const warnings =
      receiver === undefined ? [plainNote(NO_RECEIVER)] : this.#checkReceiver(session, receiver, statuses);
    const typed = {
      name,
      sql,
      dialect: dialect.name,
      zone,
      user: principal.name,
      created: String(cluster.time.nowTicks()),
      ...(resolvesQuotedNames && { resolvesQuotedNames }),
      ...(former && { formerPaths: formerPathsOf(this.#parts.rules, former, rule.readPaths) }),
    };
    const order = await versionedDefinition(cluster, typed, true);
    const salt = this.#parts.guard.saltOf(principal);
    const definition = { order, salt, receiver, labels };
    const time = (ticks: bigint): string => formatTimestamp(ticks, precision, zone);
    const replaced = former && { ...former, progress: latestProgress(statuses.values())(former) };
    const replacement = replaced && replacementOf(this.#parts.rules, replaced, order, statement, time);
    const { affected } = await cluster.coordinator.writeMeta(
      id,
      replacement === undefined
        ? { kind: "createAlert", ...definition }
        : {
            kind: "replaceAlert",
            ...definition,
            created: replacement.created,
            part: replacement.part,
            firstRun: replacement.firstRun,
          },
    );
    const first = time(this.#parts.rules.of(order).schedule.first);
    return {
      affected,
      notes: [
        ...notesOnFollowed(watching.followedPaths),
        ...notes,
        ...(replacement?.notes ?? []),
        ...warnings,
        plainNote(`its first run is at ${first}`),
      ],
    };
  }

  async #findReplaced(session: Session, name: string, sql: string): Promise<StoredRule | undefined> {
    await this.#options.cluster.coordinator.catchUpMetaForWrite();
    return this.access.find(name) && (await this.access.requireManage(session, name, sql));
  }

  async changePause(
    session: Session,
    id: RequestId | undefined,
    statement: StatementOf<"pauseAlert" | "resumeAlert">,
    request: StatementRequest,
  ): Promise<AlertOutcome> {
    const stored = await this.access.requireManage(session, statement.name, request.sql);
    if (stored === undefined) throw new RingtideError("ALERT_NOT_FOUND", `there is no alert ${statement.name}`);
    const pauses = new Pauses(this.#options, this.#parts);
    const call = { session, id, request, stored };
    return await (statement.kind === "pauseAlert" ? pauses.pause(statement, call) : pauses.resume(statement, call));
  }

  /** Returns a warning that names the nodes without the receiver, because a rule can move to any node. */
  #checkReceiver(
    { principal }: Session,
    receiver: string,
    statuses: ReadonlyMap<NodeId, NodeStatus | undefined>,
  ): readonly Note[] {
    const { cluster } = this.#options;
    const lacking = [...statuses].filter(
      ([, status]) => status !== undefined && status.alertReceivers?.names.includes(receiver) !== true,
    );
    if (lacking.length === 0) return [];
    const nodes = `${lacking.length === 1 ? "node" : "nodes"} ${listed(
      lacking.map(([node]) => String(node)),
      MAX_LISTED,
    )}`;
    const { names = [], file, error } = lacking[0]?.[1]?.alertReceivers ?? {};
    const isOperator = cluster.metaState.access.may(principal.name, "MONITOR");
    const where = isOperator && file !== undefined ? file : "alert_receivers_file";
    const advice = isOperator && error !== undefined ? `correct ${where} (${error})` : `add it to ${where}`;
    const others = names.length === 0 ? "" : `, or use one of: ${listed(names, MAX_LISTED)}`;
    return [
      warningNote(
        `receiver ${receiver} is not defined on ${nodes}, which cannot deliver the alert: ${advice}${others}`,
      ),
    ];
  }

  async drop(session: Session, id: RequestId | undefined, name: string, sql: string): Promise<number> {
    const { cluster } = this.#options;
    await requireAgreedTime(this.#options);
    const at = String(cluster.time.nowTicks());
    return this.access.drop(session, id, { kind: "dropAlert", name, at }, sql);
  }

  /** Sends a message from this node. It has the rule's name and labels, so that it is routed like a real one. */
  async test(session: Session, name: string, { sql, signal }: StatementRequest): Promise<ResultSet> {
    const { cluster, precision } = this.#options;
    const rule = await this.access.requireReadable(session, name, sql);
    const { receiver, labels } = rule.alert;
    if (receiver === undefined)
      throw new RingtideError(
        "ALERT_NOT_DELIVERED",
        `alert ${name} has no receiver: add NOTIFY with CREATE OR REPLACE ALERT`,
      );
    const annotations = { reason: `TEST ALERT by ${session.principal.name}` };
    const startsAtMs = msOfTicks(cluster.time.nowTicks(), precision);
    const firing = { name, instance: { test: "true" }, labels, annotations, startsAtMs };
    const deliveries = await this.#sendTest(receiver, firing, signal);
    // Alertmanager lets the alert expire, and would notify nobody of one that resolves at once.
    if (this.#options.receivers?.kind(receiver) !== "alertmanager")
      await this.#sendTest(receiver, { ...firing, endsAtMs: startsAtMs }, signal);
    const rows = showRows(
      ["receiver", DataType.TEXT, deliveries.map(() => receiver)],
      ["node", DataType.INT32, deliveries.map(() => cluster.self)],
      ["status", DataType.INT32, deliveries.map(({ status }) => status)],
    );
    const failures = deliveries.flatMap(({ error }) => (error === undefined ? [] : [warningNote(error)]));
    return { ...rows, notes: [...failures, ...this.#checkReceiver(session, receiver, await cluster.clusterStatus())] };
  }

  async #sendTest(receiver: string, alert: AlertMessage, signal: AbortSignal): Promise<readonly Delivery[]> {
    try {
      return await receiversOf(this.#options).send(receiver, [alert], signal);
    } catch (cause) {
      // Clients would take a network error for the loss of this node, and retry on the others.
      const { message, details } = asRingtideError(cause);
      const action = alert.endsAtMs === undefined ? "deliver the test message" : "resolve the test alert";
      throw new RingtideError(
        "ALERT_NOT_DELIVERED",
        `node ${this.#options.cluster.self} could not ${action}: ${message}`,
        {
          details,
          cause,
        },
      );
    }
  }

  async show(session: Session): Promise<ResultSet> {
    const { cluster, precision } = this.#options;
    const statuses = this.#visibleTo(session).length > 0 ? (await cluster.clusterStatus()).values() : [];
    const reads = new Map(this.paths().map((rule) => [rule.query.order.name, rule.reads]));
    const visible = this.#visibleTo(session).map((rule) => this.#hidePausedInstances(session, rule));
    const hidden = visible
      .filter((rule) => rule.alert.droppedAt === undefined && !this.access.maySeeDefinition(session, rule))
      .map(({ order }) => order.name);
    const states = this.#statesOf(visible, statuses, session).map((state) => {
      const omissions = omittedDefaults(reads.get(state.name) ?? [], cluster.metaState.policies.map).map(omissionText);
      if (omissions.length === 0) return state;
      const warned = { ...state, warning: omissions.concat(state.warning ?? []).join("; ") };
      return hidden.includes(state.name) ? withoutDefinition(warned) : warned;
    });
    const rows = showAlerts(states, (ticks) => formatTimestamp(ticks, precision, session.zone));
    return {
      ...rows,
      notes: [
        ...(rows.notes ?? []),
        ...notesOnUnreadable("statements and errors", hidden).map(plainNote),
        ...this.access.notesOnHidden(session).map(plainNote),
      ],
    };
  }

  #hidePausedInstances(session: Session, rule: StoredRule): StoredRule {
    if (rule.alert.pauses === undefined) return rule;
    const mayRead = this.access.instanceFilter(session, rule);
    const pauses = rule.alert.pauses.map((pause, index) =>
      pause.instance === undefined ||
      mayRead(pause.from, pause.instance.text === pause.instance.key ? [pause.instance.key] : [])
        ? pause
        : { ...pause, instance: { key: "", text: `(hidden ${index + 1})` } },
    );
    return { ...rule, alert: { ...rule.alert, pauses } };
  }

  async showFiring(session: Session): Promise<ResultSet> {
    const { clock, precision } = this.#options;
    const pacer = new Pacer(clock);
    const firing: FiringInstance[] = [];
    const hidden = new Set<string>();
    for (const rule of this.#visibleTo(session)) {
      if (pacer.isDue) await pacer.pace();
      const { name } = rule.order;
      const episodes = [...firingOf(rule.alert).values()].sort((a, b) => (a.key < b.key ? -1 : 1));
      if (episodes.length === 0) continue;
      const mayRead = this.access.instanceFilter(session, rule);
      for (const episode of episodes) {
        const pauses = pausesOfEpisode(rule.alert, episode);
        if (mayRead(episode.startsAt, pathsOfInstance(episode))) firing.push({ name, episode, pauses });
        else if (isOwnInstance(episode.key))
          firing.push({ name, episode: isOwner(session, rule) ? episode : withoutErrorText(episode), pauses });
        else hidden.add(name);
      }
    }
    const rows = showFiring(firing, (ticks) => formatTimestamp(ticks, precision, session.zone));
    return { ...rows, notes: this.#notesOnInstances(session, hidden) };
  }

  #notesOnInstances(session: Session, hidden: ReadonlySet<string>): readonly Note[] {
    const { cluster } = this.#options;
    const notes = [...notesOnUnreadable("instances", [...hidden]), ...this.access.notesOnHidden(session)].map(
      plainNote,
    );
    if (!cluster.metaFreshness.hearsMajority)
      notes.push(
        warningNote(`node ${cluster.self} cannot reach a majority of the nodes, so this list may be outdated`),
      );
    return notes;
  }

  async showPending(session: Session): Promise<ResultSet> {
    const pending: { readonly name: string; readonly instance: PendingInstance }[] = [];
    const hidden = new Set<string>();
    for (const rule of this.#visibleTo(session)) {
      if (rule.alert.pending === undefined) continue;
      const { name } = rule.order;
      const mayRead = this.access.instanceFilter(session, rule);
      for (const instance of rule.alert.pending.toSorted((a, b) => (a.key < b.key ? -1 : 1))) {
        if (mayRead(instance.startsAt, pathsOfInstance(instance))) pending.push({ name, instance });
        else hidden.add(name);
      }
    }
    const rows = showPending(pending, (ticks) => formatTimestamp(ticks, this.#options.precision, session.zone));
    return { ...rows, notes: this.#notesOnInstances(session, hidden) };
  }

  showHistory(session: Session, statement: StatementOf<"showAlertHistory">): Promise<ResultSet> {
    return showHistory(this.#options, this.access, session, statement);
  }

  /** Returns the patterns that each current rule reads. */
  paths(): readonly { readonly query: StoredRule; readonly reads: readonly string[] }[] {
    return this.#options.cluster.metaState.alertRules.flatMap((query) => {
      const rule = this.#parts.rules.watching(query.order);
      return rule instanceof RingtideError || query.alert.droppedAt !== undefined
        ? []
        : { query, reads: rule.readPaths };
    });
  }

  /** Throws if this node cannot parse the rule. */
  usageOf({ order }: ContinuousQuery): QueryUsage {
    const { rule } = this.#parts.rules.of(order);
    if (rule instanceof RingtideError) throw rule;
    return { needs: on("READ_TIMESERIES", rule.readPaths), reads: rule.readPaths, writes: [] };
  }

  /** Sorted by name. */
  #visibleTo(session: Session): readonly StoredRule[] {
    return this.#options.cluster.metaState.alertRules
      .filter((rule) => this.access.maySee(session, rule))
      .sort((a, b) => (a.order.name < b.order.name ? -1 : 1));
  }

  /**
   * Returns the state of all rules, from this node's meta state and the progress in the nodes' `statuses`.
   * It names paths and devices only if there is a `reader` who may read them.
   */
  states(statuses: Iterable<NodeStatus | undefined>, reader?: Pick<Session, "principal">): readonly AlertState[] {
    return this.#statesOf(this.#options.cluster.metaState.alertRules, statuses, reader);
  }

  #statesOf(
    rules: readonly StoredRule[],
    statuses: Iterable<NodeStatus | undefined>,
    reader: Pick<Session, "principal"> | undefined,
  ): readonly AlertState[] {
    const progressOf = latestProgress(statuses);
    return rules.map((rule) => {
      const mayRead = reader !== undefined && this.access.mayRead(reader, rule);
      const state = stateOf(this.#options, this.#parts.rules, rule, progressOf(rule), mayRead);
      return reader !== undefined && this.access.maySeeDefinition(reader, rule) ? state : withoutDefinition(state);
    });
  }
}

function notesOnFollowed(paths: readonly string[]): readonly Note[] {
  if (paths.length === 0) return [];
  return [plainNote(`the alert also watches the default retention policy: ${listed(paths, MAX_LISTED)}`)];
}

function notesOnUnreadable(what: string, names: readonly string[]): readonly string[] {
  if (names.length === 0) return [];
  return [
    `the ${what} of these alerts are hidden, because you lack READ_TIMESERIES on their paths: ${listed(names, MAX_LISTED)}`,
  ];
}

/* PAUSE ALERT and RESUME ALERT. The caller has checked that the user may manage the rule. */
import { type AlertPause, firingOf, isOwnInstance, type StoredRule } from "@ringtide/cluster";
import { counted, type RequestId, RingtideError, supports, ticksOf } from "@ringtide/common";
import { closestName, type Note, plainNote, warningNote } from "@ringtide/query";
import { fixTime, formatTimestamp } from "@ringtide/sql";
import type { StatementOf } from "../access/needs.ts";
import { requireAgreedTime } from "../continuous/continuous-queries.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
import { evaluate, NO_INSTANCES } from "./evaluate.ts";
import { instanceText, labelsOfInstance } from "./instances.ts";
import type { AlertParts } from "./runs.ts";

const MAX_PAUSE_DAYS = 366;
/** These limit the work of finding a similar name. */
const MAX_CANDIDATES = 1000;
const MAX_COMPARED_LENGTH = 200;

type PausedInstance = NonNullable<AlertPause["instance"]>;

interface PauseRequest {
  readonly session: Session;
  readonly id: RequestId | undefined;
  readonly request: StatementRequest;
  readonly stored: StoredRule;
}

export interface AlertOutcome {
  readonly affected: number;
  readonly notes: readonly Note[];
}

export class Pauses {
  readonly #options: SessionServiceOptions;
  readonly #parts: AlertParts;

  constructor(options: SessionServiceOptions, parts: AlertParts) {
    this.#options = options;
    this.#parts = parts;
  }

  async pause(statement: StatementOf<"pauseAlert">, call: PauseRequest): Promise<AlertOutcome> {
    const { cluster, precision } = this.#options;
    const { name, created } = call.stored.order;
    await requireAgreedTime(this.#options);
    const instance = statement.instance === undefined ? undefined : await this.#findInstance(statement.instance, call);
    const now = cluster.time.nowTicks();
    const until = fixTime(statement.until, now);
    const time = (ticks: bigint): string => formatTimestamp(ticks, precision, call.session.zone);
    if (until <= now || until - now > ticksOf(MAX_PAUSE_DAYS * 86_400_000, precision))
      throw new RingtideError(
        "SQL_SEMANTIC",
        `a pause must end within the next ${MAX_PAUSE_DAYS} days, and the cluster's time is ${time(now)}`,
      );
    const pause = { ...(instance && { instance }), from: String(now), until: String(until) };
    const { affected } = await cluster.coordinator.writeMeta(call.id, { kind: "pauseAlert", name, created, pause });
    const notes: Note[] = [plainNote(`${instance?.text ?? `alert ${name}`} is paused until ${time(until)}`)];
    const sent = [...firingOf(call.stored.alert).values()].filter(
      ({ key, isMuted }) => isMuted !== true && (instance === undefined || instance.key === key),
    );
    if (sent.length > 0)
      notes.push(
        plainNote(
          `${counted(sent.length, "instance")} fired before the pause, and will stay firing at the receiver until resolved`,
        ),
      );
    return { affected, notes };
  }

  async resume(statement: StatementOf<"resumeAlert">, call: PauseRequest): Promise<AlertOutcome> {
    const { name, created } = call.stored.order;
    const instance = statement.instance === undefined ? undefined : await this.#findInstance(statement.instance, call);
    const { metaState, time, coordinator } = this.#options.cluster;
    const { affected } = await coordinator.writeMeta(call.id, {
      kind: "resumeAlert",
      name,
      created,
      ...(instance && { key: instance.key }),
      ...(supports(metaState, "alertChanges") && { at: String(time.nowTicks()) }),
    });
    if (instance !== undefined && call.stored.alert.pauses?.some((pause) => pause.instance === undefined))
      return { affected, notes: [warningNote("the whole alert is still paused: resume it without INSTANCE")] };
    const subject = instance?.text ?? `alert ${name}`;
    return {
      affected,
      notes: [plainNote(affected === 0 ? `${subject} was not paused` : `ended ${counted(affected, "pause")}`)],
    };
  }

  /** Throws if the rule has no such instance, because its user would rely on a pause without effect. */
  async #findInstance(text: string, { session, request, stored }: PauseRequest): Promise<PausedInstance> {
    const { order, alert } = stored;
    const known = [
      ...(alert.pauses ?? []).flatMap(({ instance }) => instance ?? []),
      ...[...firingOf(alert).values()]
        .filter(({ key }) => !isOwnInstance(key))
        .map((episode) => ({ key: episode.key, text: instanceText(episode) })),
    ];
    let found = known.find((instance) => instance.text === text);
    if (found !== undefined) return found;
    const rule = this.#parts.rules.watching(order);
    if (rule instanceof RingtideError) throw rule;
    const candidates = new Set<string>();
    await evaluate(this.#parts, rule, {
      session,
      request: { ...request, numbering: undefined },
      at: this.#options.cluster.time.nowTicks(),
      firing: new Set(),
      maxFired: 0,
      ignoresSilence: false,
      onInstance: (key) => {
        const candidate = instanceText({ key, labels: labelsOfInstance(key, rule.statement.tagKeys) });
        if (candidate === text) found = { key, text };
        if (candidates.size < MAX_CANDIDATES) candidates.add(candidate);
      },
    });
    if (found !== undefined) return found;
    const written = text.slice(0, MAX_COMPARED_LENGTH).toWellFormed();
    throw new RingtideError(
      "ALERT_NOT_FOUND",
      `alert ${order.name} has no instance '${written}': ${adviceOnInstance(written, candidates)}`,
    );
  }
}

function adviceOnInstance(written: string, candidates: ReadonlySet<string>): string {
  const [example] = candidates;
  if (example === undefined) return NO_INSTANCES;
  const meant = closestName(written, candidates);
  return meant === undefined ? `write it like '${example}'` : `did you mean '${meant}'?`;
}

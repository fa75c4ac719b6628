import {
  asRingtideError,
  type GroupNumber,
  type NodeId,
  type Random,
  RingtideError,
  randomUuid,
} from "@ringtide/common";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import { JsonCall } from "../transport/json-call.ts";
import type { Transport } from "../transport/transport.ts";
import { JOB_KINDS, type Job, type JobPart } from "./job.ts";
import { jobRunning, OwnPart, type OwnPartParts } from "./own-part.ts";

interface JobsParts extends OwnPartParts, TaskPorts {
  readonly random: Random;
  readonly membership: { readonly others: readonly NodeId[] };
  readonly transport: Pick<Transport, "bulkConnection">;
}

/** A request between nodes. The response is the node's JobPart, or null if it knows of no job. */
type JobRequest =
  | { readonly ask: "part" }
  | { readonly ask: "begin"; readonly job: Job }
  | { readonly ask: "stop"; readonly id: string };

export const JOB_CALL = new JsonCall<JobRequest, JobPart | null>("Job");

/** Each member's last job: null if it knows of none, undefined if it does not respond or does not support jobs. */
export type JobParts = ReadonlyMap<NodeId, JobPart | null | undefined>;

const TIMEOUT_MS = 5000;
const MEET_EVERY_MS = 1000;
/** A partitioned node may miss the start or stop of a job without restarting, so nodes keep checking. */
const MEET_AGAIN_MS = 60_000;
/** After startup, a node continues on its own if no other node responds for this long. */
const MEET_WITHIN_MS = 30_000;

/**
 * Coordinates cluster-wide jobs, one at a time. Each node works on its own replicas and stores the job on its disk, so
 * any node can report the progress, and the job survives the crash of any node.
 */
export class Jobs {
  readonly task: PeriodicTask;
  readonly #parts: JobsParts;
  readonly #own: OwnPart;
  readonly #startedMs: number;
  #hasMet = false;

  constructor(parts: JobsParts) {
    this.#parts = parts;
    this.#own = new OwnPart(parts);
    this.#startedMs = parts.clock.monotonicMs();
    this.task = new PeriodicTask(parts, {
      name: "reconcile_jobs",
      failureMessage: "job failed; retrying",
      intervalMs: MEET_AGAIN_MS,
      run: () => this.#meet(),
    });
  }

  /** Loads the last job from disk. It resumes during the first ticks. */
  load(): Promise<void> {
    return this.#own.load();
  }

  /** True while this node works on its part of a job. */
  get isRunningHere(): boolean {
    return this.#own.now?.state === "runs";
  }

  get #members(): readonly NodeId[] {
    return [this.#parts.self, ...this.#parts.membership.others];
  }

  /** True while a running job copies this replica to other nodes because an operator has declared it good. */
  async isCalledGood(group: GroupNumber): Promise<boolean> {
    const own = this.#own.now;
    if (own?.job.from !== this.#parts.self || own.state === "stopped") return false;
    if (own.job.groups?.includes(group) === false) return false;
    return Array.from((await this.parts()).values()).some(
      (part) => part?.job.id === own.job.id && part.state === "runs",
    );
  }

  /** True while such a job copies the replica even if it has damaged files. */
  async allowsDamaged(group: GroupNumber): Promise<boolean> {
    return this.#own.now?.job.allowsDamaged === true && (await this.isCalledGood(group));
  }

  /** Requests every member's report on its part. */
  async parts(timeoutMs = TIMEOUT_MS): Promise<JobParts> {
    return new Map(
      await Promise.all(
        this.#members.map(async (id) => [id, await this.#tell(id, { ask: "part" }, timeoutMs)] as const),
      ),
    );
  }

  /** Starts a job on all members that respond. Throws JOB_RUNNING, naming the job, if one is running. */
  async begin(order: Omit<Job, "id" | "number" | "sinceMs">): Promise<Job> {
    const { clock, random, logger } = this.#parts;
    const parts = await this.parts();
    const running = runningIn(parts);
    if (running !== undefined) throw jobRunning(running);
    const number = 1 + Math.max(0, ...Array.from(parts.values(), (part) => part?.job.number ?? 0));
    const job: Job = { ...order, id: randomUuid(random), number, sinceMs: Math.round(clock.wallMs()) };
    // Always start in order of node id: of two concurrent jobs, the first node accepts only one.
    const present = Array.from(parts.keys()).filter((id) => parts.get(id) !== undefined);
    for (const id of present.sort((a, b) => a - b))
      try {
        await this.#ask(id, { ask: "begin", job });
      } catch (error) {
        const { code, message } = asRingtideError(error);
        // A member that has just gone down joins the job when it returns.
        if (id !== this.#parts.self && code !== "JOB_RUNNING") {
          logger.warn("failed to start the job on a member; it will join later", { node: id, code, reason: message });
          continue;
        }
        await this.stop(job);
        throw error;
      }
    return job;
  }

  /** Stops a job on all members that respond. The others find out when they return. */
  async stop({ id }: Job): Promise<void> {
    await Promise.all(this.#members.map((member) => this.#tell(member, { ask: "stop", id })));
  }

  /** Stops the last job of every member. A member that was partitioned may still be running an earlier job. */
  async stopAll(): Promise<void> {
    const known = Array.from((await this.parts()).values()).flatMap((part) => part?.job ?? []);
    await Promise.all(Array.from(new Map(known.map((job) => [job.id, job])).values(), (job) => this.stop(job)));
  }

  /** Like `#ask`, but returns undefined if the request fails. */
  async #tell(member: NodeId, request: JobRequest, timeoutMs = TIMEOUT_MS): Promise<JobPart | null | undefined> {
    try {
      return await this.#ask(member, request, timeoutMs);
    } catch (error) {
      const { code, message } = asRingtideError(error);
      this.#parts.logger.debug("job request to a member failed", { node: member, code, reason: message });
      return undefined;
    }
  }

  async #ask(member: NodeId, request: JobRequest, timeoutMs = TIMEOUT_MS): Promise<JobPart | null> {
    if (member === this.#parts.self) return this.answer(request);
    return JOB_CALL.send(this.#parts.transport.bulkConnection(member), request, timeoutMs);
  }

  async answer(request: JobRequest): Promise<JobPart | null> {
    const unknown = (what: unknown) =>
      new RingtideError("UNSUPPORTED", `this node does not support '${String(what)}' for jobs`);
    switch (request.ask) {
      case "part":
        break;
      case "begin":
        if (!JOB_KINDS.includes(request.job.kind)) throw unknown(request.job.kind);
        await this.#own.begin(request.job);
        break;
      case "stop":
        await this.#own.stop(request.id);
        break;
      default:
        throw unknown((request as { readonly ask: unknown }).ask);
    }
    return this.#own.now ?? null;
  }

  /**
   * Reconciles this node's job with the other members, at startup and periodically. Resumes the stored job unless it
   * was stopped meanwhile, and joins a newer job that began while this node was away.
   */
  async #meet(): Promise<void> {
    const { self, clock } = this.#parts;
    if (!this.#hasMet) this.task.runSoon(MEET_EVERY_MS);
    const parts = await this.parts();
    const others = Array.from(parts).flatMap(([id, part]) => (id === self || part === undefined ? [] : [part]));
    const isAlone = parts.size === 1 || clock.monotonicMs() - this.#startedMs > MEET_WITHIN_MS;
    if (others.length === 0 && !isAlone) return;
    const own = this.#own.now?.job;
    const known = others.filter((part) => part !== null);
    const [newest] = known.toSorted((a, b) => b.job.number - a.job.number);
    // Partitioned nodes may have given two jobs the same number. Without this check they would swap them forever.
    const isRival = this.#hasMet && newest?.job.number === own?.number && newest?.job.id !== own?.id;
    if (newest !== undefined && newest.job.number >= (own?.number ?? 0) && !isRival) {
      const { job } = newest;
      const isStopped = known.some((part) => part.job.id === job.id && part.isEnded);
      if (own !== undefined && (isStopped || job.id !== own.id)) await this.#own.stop(own.id);
      // The source must know the job too, or it refuses the snapshots of a suspect replica.
      const isMeant = (job.nodes.includes(self) || job.from === self) && JOB_KINDS.includes(job.kind);
      if (!isStopped && isMeant) await this.#own.begin(job);
    }
    if (this.#hasMet) return;
    this.#hasMet = true;
    this.task.reschedule(MEET_AGAIN_MS);
    this.#own.resume();
  }

  close(): Promise<void> {
    return this.#own.close();
  }
}

function runningIn(parts: JobParts): Job | undefined {
  for (const part of parts.values()) if (part?.state === "runs") return part.job;
  return undefined;
}

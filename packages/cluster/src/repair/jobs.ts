import {
  asRingtideError,
  type GroupNumber,
  type NodeId,
  type Random,
  RingtideError,
  randomUuid,
} from "@ringtide/common";
import { askJson } from "../transport/json-call.ts";
import type { Transport } from "../transport/transport.ts";
import { JOB_KINDS, type Job, type JobPart } from "./job.ts";
import { jobRunning, OwnPart, type OwnPartParts } from "./own-part.ts";

interface JobsParts extends OwnPartParts {
  readonly random: Random;
  /** The other members. */
  readonly membership: { readonly others: readonly NodeId[] };
  readonly transport: Pick<Transport, "bulkConnection">;
}

/** What nodes ask each other. The answer is the JobPart of the node, or null when it knows of no job. */
export type JobQuestion =
  | { readonly ask: "part" }
  | { readonly ask: "begin"; readonly job: Job }
  | { readonly ask: "stop"; readonly id: string };

/** What each member tells of its last job. null: it knows of none. Undefined: it does not answer, or is too old for jobs. */
export type JobParts = ReadonlyMap<NodeId, JobPart | null | undefined>;

const TIMEOUT_MS = 5000;
const MEET_EVERY_MS = 1000;
/** A node that was cut off has not started anew, and may have missed that a job began or was stopped. */
const MEET_AGAIN_MS = 60_000;
/** After a start, a node goes on without the others when none of them answers for so long. */
const MEET_WITHIN_MS = 30_000;

/**
 * Jobs of the whole cluster, one at a time. Each node works on its own replicas, and has the job on its disk. So any node
 * can say how far a job is, and it goes on whoever dies.
 */
export class Jobs {
  readonly #parts: JobsParts;
  readonly #own: OwnPart;
  readonly #startedMs: number;
  #nextMeetMs = 0;
  #isMeeting = false;
  #hasMet = false;

  constructor(parts: JobsParts) {
    this.#parts = parts;
    this.#own = new OwnPart(parts);
    this.#startedMs = parts.clock.monotonicMs();
  }

  /** Finds the last job on the disk. It goes on with the first ticks. */
  load(): Promise<void> {
    return this.#own.load();
  }

  get #members(): readonly NodeId[] {
    return [this.#parts.self, ...this.#parts.membership.others];
  }

  /** True while others get this replica from this node because a person has called it good. */
  async isCalledGood(group: GroupNumber): Promise<boolean> {
    const own = this.#own.now;
    if (own?.job.from !== this.#parts.self || own.state === "stopped") return false;
    if (own.job.groups?.includes(group) === false) return false;
    return Array.from((await this.parts()).values()).some(
      (part) => part?.job.id === own.job.id && part.state === "runs",
    );
  }

  /** What each member says of its part. */
  async parts(): Promise<JobParts> {
    return new Map(
      await Promise.all(this.#members.map(async (id) => [id, await this.#tell(id, { ask: "part" })] as const)),
    );
  }

  /** Begins a job on all members that answer. JOB_RUNNING names the one that runs. */
  async begin(order: Omit<Job, "id" | "number" | "sinceMs">): Promise<Job> {
    const { clock, random, logger } = this.#parts;
    const parts = await this.parts();
    const running = runningIn(parts);
    if (running !== undefined) throw jobRunning(running);
    const number = 1 + Math.max(0, ...Array.from(parts.values(), (part) => part?.job.number ?? 0));
    const job: Job = { ...order, id: randomUuid(random), number, sinceMs: Math.round(clock.wallMs()) };
    // One after the other, in the same order for all: of two jobs that begin at once, the first node takes one.
    const present = Array.from(parts.keys()).filter((id) => parts.get(id) !== undefined);
    for (const id of present.sort((a, b) => a - b))
      try {
        await this.#ask(id, { ask: "begin", job });
      } catch (error) {
        const { code, message } = asRingtideError(error);
        // A member that has just gone takes part when it is back.
        if (id !== this.#parts.self && code !== "JOB_RUNNING") {
          logger.warn("a member does not begin a job yet", { node: id, code, reason: message });
          continue;
        }
        await this.stop(job);
        throw error;
      }
    return job;
  }

  /** Ends a job on all members that answer. The others hear of it when they are back. */
  async stop({ id }: Job): Promise<void> {
    await Promise.all(this.#members.map((member) => this.#tell(member, { ask: "stop", id })));
  }

  /** Ends the last job of each member. One that was cut off may still be at an earlier job than the others. */
  async stopAll(): Promise<void> {
    const known = Array.from((await this.parts()).values()).flatMap((part) => part?.job ?? []);
    await Promise.all(Array.from(new Map(known.map((job) => [job.id, job])).values(), (job) => this.stop(job)));
  }

  /** Like `#ask`, but undefined when there is no answer. */
  async #tell(member: NodeId, question: JobQuestion): Promise<JobPart | null | undefined> {
    try {
      return await this.#ask(member, question);
    } catch (error) {
      const { code, message } = asRingtideError(error);
      this.#parts.logger.debug("a member says nothing of its job", { node: member, code, reason: message });
      return undefined;
    }
  }

  async #ask(member: NodeId, question: JobQuestion): Promise<JobPart | null> {
    if (member === this.#parts.self) return this.answer(question);
    return askJson(this.#parts.transport.bulkConnection(member), "Job", question, TIMEOUT_MS);
  }

  /** Answers another node. */
  async answer(question: JobQuestion): Promise<JobPart | null> {
    const unknown = (what: unknown) =>
      new RingtideError("UNSUPPORTED", `this node knows no '${String(what)}' of a job`);
    switch (question.ask) {
      case "part":
        break;
      case "begin":
        if (!JOB_KINDS.includes(question.job.kind)) throw unknown(question.job.kind);
        await this.#own.begin(question.job);
        break;
      case "stop":
        await this.#own.stop(question.id);
        break;
      default:
        throw unknown((question as { readonly ask: unknown }).ask);
    }
    return this.#own.now ?? null;
  }

  /** Called often. */
  tick(): void {
    const { clock, logger } = this.#parts;
    if (this.#isMeeting || clock.monotonicMs() < this.#nextMeetMs) return;
    this.#nextMeetMs = clock.monotonicMs() + (this.#hasMet ? MEET_AGAIN_MS : MEET_EVERY_MS);
    this.#isMeeting = true;
    this.#meet()
      .catch((error: unknown) => logger.warn("a job goes on later", { reason: String(error) }))
      .finally(() => {
        this.#isMeeting = false;
      });
  }

  /**
   * After a start: goes on with the job that the disk has, unless it was stopped meanwhile. Takes part in a newer one that
   * began while this node was away. Later it catches up in the same way.
   */
  async #meet(): Promise<void> {
    const { self, clock } = this.#parts;
    const parts = await this.parts();
    const others = Array.from(parts).flatMap(([id, part]) => (id === self || part === undefined ? [] : [part]));
    const isAlone = parts.size === 1 || clock.monotonicMs() - this.#startedMs > MEET_WITHIN_MS;
    if (others.length === 0 && !isAlone) return;
    const own = this.#own.now?.job;
    const known = others.filter((part) => part !== null);
    const [newest] = known.toSorted((a, b) => b.job.number - a.job.number);
    // Nodes that were apart may have given two jobs one number. They would swap them for ever.
    const isRival = this.#hasMet && newest?.job.number === own?.number && newest?.job.id !== own?.id;
    if (newest !== undefined && newest.job.number >= (own?.number ?? 0) && !isRival) {
      const { job } = newest;
      const isStopped = known.some((part) => part.job.id === job.id && part.isEnded);
      if (own !== undefined && (isStopped || job.id !== own.id)) await this.#own.stop(own.id);
      const isMeant = job.nodes.includes(self) && JOB_KINDS.includes(job.kind);
      if (!isStopped && isMeant) await this.#own.begin(job);
    }
    if (this.#hasMet) return;
    this.#hasMet = true;
    this.#nextMeetMs = clock.monotonicMs() + MEET_AGAIN_MS;
    this.#own.goOn();
  }

  close(): Promise<void> {
    return this.#own.close();
  }
}

function runningIn(parts: JobParts): Job | undefined {
  for (const part of parts.values()) if (part?.state === "runs") return part.job;
  return undefined;
}

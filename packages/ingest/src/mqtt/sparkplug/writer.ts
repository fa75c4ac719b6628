import {
  asRingtideError,
  ByteCache,
  forEachConcurrently,
  hasCode,
  memoryShares,
  Pacer,
  type RingtideError,
  sleep,
  supports,
} from "@ringtide/common";
import { decodeHeader } from "@ringtide/proto/sparkplug";
import type { Caller, EndpointHost } from "@ringtide/session";
import { lasting } from "../../rows/batch-write.ts";
import { Gathering, refuse, type SparkplugMessage } from "../gathering.ts";
import { type Receipt, type Sender, STALL_MS } from "../message.ts";
import type { Payloads } from "../payloads.ts";
import { EdgeNode, seqAfter, seqOf } from "./edge-node.ts";
import { awaitEarlierBatches } from "./handover.ts";
import { SparkplugMessages } from "./messages.ts";
import type { Units } from "./metrics.ts";
import { adopt, type Changes, changesOf } from "./records.ts";
import { OWN } from "./topic.ts";

/** After a break, data waits until this long after its arrival, because another node may be storing its birth. */
const BIRTH_WAIT_MS = 500;
/** It waits at most once in this time. The records are read again after it, also after an unknown alias. */
const RECHECK_MS = 5000;
/** A new connection that begins within a sequence waits this long, because the previous one may have delivered a rebirth. */
const HANDOVER_MS = 5000;
const CONCURRENT_READS = 16;
/** Changes that are sent together share log syncs. */
const CONCURRENT_CHANGES = 256;
/** The rows that cost as much as a log entry with a change. */
const CHANGE_BYTES = 4096;

/** The messages of one queue, and how to write their rows. */
interface SparkplugWrite {
  readonly caller: Caller;
  /** Messages are removed once they are written. */
  readonly messages: SparkplugMessage[];
  /** When the queue began the batch of these messages. */
  readonly sinceMs: number;
  /** Names the queue. Each has its own edge nodes, so that no two writes change one at a time. */
  readonly key: string;
  readonly maxBytes: number;
  /** Resolves with the error if the tenant has no disk space. */
  readonly writeRows: (rows: Gathering) => Promise<RingtideError | undefined>;
}

/** Numbers stand for connections, so that an edge node keeps no closed one in memory. */
interface Connection {
  readonly number: number;
  /** The arrival of its first Sparkplug message. */
  readonly firstMs: number;
}

/** What the numbers of an edge node's messages say before they are read. */
interface Survey {
  readonly edge: EdgeNode;
  connection: number | undefined;
  lastSeq: number | undefined;
  needsRecords: boolean;
}

interface Surveys {
  readonly surveys: ReadonlyMap<string, Survey>;
  readonly readyMs: number;
  /** True if an edge node continues on a new connection, after messages that this node has not seen. */
  readonly hasHandover: boolean;
}

/**
 * Writes Sparkplug messages. Their meaning depends on births that any node may have received, so the records of an edge
 * node are read whenever its messages do not continue those that this node has seen.
 */
export class SparkplugWriter {
  readonly #host: EndpointHost;
  readonly #payloads: Payloads;
  readonly #messages: SparkplugMessages;
  /** An edge node that is evicted is read from its records again. */
  readonly #edges: ByteCache<EdgeNode>;
  readonly #connections = new WeakMap<Sender, Connection>();
  #connectionCount = 0;

  constructor(host: EndpointHost, payloads: Payloads) {
    this.#host = host;
    this.#payloads = payloads;
    this.#edges = new ByteCache(memoryShares(host.config).nameCacheBytes);
    this.#messages = new SparkplugMessages(payloads, host.config.timestampPrecision);
  }

  /**
   * Stops at an error of `writeRows`, and returns it. After a transient error, it can be called again. Rows are written
   * before records, because a birth that is already recorded does not mark its source as available again.
   */
  async write(write: SparkplugWrite): Promise<RingtideError | undefined> {
    const { caller, messages, key, maxBytes, writeRows } = write;
    await this.#catchUpPrivileges(write);
    const pacer = new Pacer(this.#host.clock);
    while (messages.length > 0) {
      const edges = new Map<string, EdgeNode>();
      const count = await this.#prepare(write, edges);
      for (let left = count; left > 0; ) {
        const rows = new Gathering();
        const units: Units = supports(caller.node.cluster.metaState, "birthUnits") ? new Map() : undefined;
        while (rows.receipts.length < left && rows.sizeBytes < maxBytes) {
          const message = messages[rows.receipts.length] as SparkplugMessage;
          this.#read(message, edges.get(message.topic.edgePath), rows, units, caller);
          if (pacer.isDue) await pacer.pace();
        }
        const error = await writeRows(rows);
        if (error !== undefined) return error;
        await this.#storeChanges(caller, units, edges);
        rows.report(this.#host.protocols);
        left -= messages.splice(0, rows.receipts.length).length;
      }
      // They are not cached meanwhile, so that a failed write leaves no state behind that is not stored.
      for (const [path, edge] of edges) this.#edges.put(`${key}\0${path}`, edge, edge.sizeBytes);
    }
    return undefined;
  }

  /** Asks for one missing privilege, which catches up with recent grants and makes an audit record. */
  async #catchUpPrivileges({ caller: { node, principal }, messages }: SparkplugWrite): Promise<void> {
    const path = messages.find(({ topic }) => !node.sessions.mayInsert(principal, topic.edgePath))?.topic.edgePath;
    if (path === undefined) return;
    await node.sessions
      .require(principal, [{ privilege: "INSERT_TIMESERIES", path }], "an insert")
      .catch((error: unknown) => {
        if (!hasCode(error, "NO_PERMISSION")) throw error;
      });
  }

  /** Brings the edge nodes of the first messages up to date, as many as fit into memory. Returns the number of those messages. */
  async #prepare(write: SparkplugWrite, edges: Map<string, EdgeNode>): Promise<number> {
    const { caller, messages, key } = write;
    const { clock } = this.#host;
    const { surveys, readyMs, hasHandover } = this.#survey(write);
    if (hasHandover) await awaitEarlierBatches(caller.node.cluster, clock, write.sinceMs);
    if (readyMs > clock.monotonicMs()) await sleep(clock, readyMs - clock.monotonicMs());
    let bytes = 0;
    await forEachConcurrently(surveys.values(), CONCURRENT_READS, async ({ edge, needsRecords }) => {
      if (bytes > this.#edges.maxBytes) return;
      this.#edges.delete(`${key}\0${edge.path}`);
      edges.set(edge.path, edge);
      if (needsRecords) await this.#readRecords(caller, edge);
      bytes += edge.sizeBytes;
    });
    const end = messages.findIndex(({ topic }) => surveys.has(topic.edgePath) && !edges.has(topic.edgePath));
    return end < 0 ? messages.length : end;
  }

  /** Finds the edge nodes that the user may write, and until when their data should wait for births. */
  #survey({ caller, messages, key }: SparkplugWrite): Surveys {
    const nowMs = this.#host.clock.monotonicMs();
    const surveys = new Map<string, Survey>();
    let readyMs = 0;
    let hasHandover = false;
    for (const { topic, reading, receipt } of messages) {
      let survey = surveys.get(topic.edgePath);
      if (survey === undefined) {
        if (!caller.node.sessions.mayInsert(caller.principal, topic.edgePath)) continue;
        const edge = this.#edges.get(`${key}\0${topic.edgePath}`) ?? new EdgeNode(topic);
        survey = { edge, connection: edge.connection, lastSeq: edge.lastSeq, needsRecords: edge.recheckMs <= nowMs };
        // Another node retries a birth until its write has stalled.
        if (survey.needsRecords)
          edge.recheckMs = nowMs < edge.waitedMs + STALL_MS ? nowMs + RECHECK_MS : Number.POSITIVE_INFINITY;
        surveys.set(topic.edgePath, survey);
      }
      const { edge } = survey;
      const { number: connection, firstMs } = this.#connectionOf(receipt);
      const seq = seqIn(reading.payload);
      const isGap = seq === undefined || seq !== seqAfter(survey.lastSeq);
      const hasMoved = connection !== survey.connection;
      const isBreak = hasMoved || isGap;
      const isOfSession = topic.deviceId === OWN && topic.kind !== "DATA";
      survey.needsRecords ||= isBreak || isOfSession;
      const isHandover = hasMoved && isGap;
      if (isBreak && !isOfSession && seq !== undefined && (isHandover || nowMs - edge.waitedMs >= RECHECK_MS)) {
        readyMs = Math.max(readyMs, receipt.arrivedMs + BIRTH_WAIT_MS, isHandover ? firstMs + HANDOVER_MS : 0);
        hasHandover ||= isHandover;
        edge.waitedMs = nowMs;
        edge.recheckMs = Math.min(edge.recheckMs, nowMs + RECHECK_MS);
      }
      survey.connection = connection;
      survey.lastSeq = seq ?? survey.lastSeq;
    }
    return { surveys, readyMs, hasHandover };
  }

  #connectionOf({ sender, arrivedMs }: Receipt): Connection {
    const known = this.#connections.get(sender);
    if (known !== undefined) return known;
    const connection = { number: ++this.#connectionCount, firstMs: arrivedMs };
    this.#connections.set(sender, connection);
    return connection;
  }

  async #readRecords({ node }: Caller, edge: EdgeNode): Promise<void> {
    const stored = await node.sessions.attributesIn(edge.recordPath);
    for (const name of adopt(edge, stored)) {
      const example = `the record ${name} in ${edge.recordPath} was edited and cannot be read: request a rebirth`;
      this.#host.protocols.refused("mqtt", "PROPERTY_INVALID", 1, example);
    }
  }

  #read(message: SparkplugMessage, edge: EdgeNode | undefined, into: Gathering, units: Units, caller: Caller): void {
    const { topic, receipt, times } = message;
    into.receipts.push(receipt);
    const reading = { ...message.reading, into };
    if (edge === undefined) {
      const text = `user ${caller.principal.name} needs the privilege INSERT_TIMESERIES on ${topic.edgePath}`;
      refuse(reading, { code: "NO_PERMISSION", message: text });
      return;
    }
    const connection = this.#connectionOf(receipt).number;
    if (edge.connection !== connection) edge.run++;
    edge.connection = connection;
    const source = edge.sources.get(topic.deviceId);
    if (source?.birth?.current.hasUnits === true)
      source.renewUnits(reading.nowMs, caller.node.cluster.metaState.ttlMsOf(source.path) ?? Number.POSITIVE_INFINITY);
    this.#payloads.arrivals.begin(reading.topic, times);
    if (this.#messages.read(reading, topic, edge, units))
      edge.recheckMs = Math.min(edge.recheckMs, this.#host.clock.monotonicMs() + RECHECK_MS);
  }

  /** Whoever may create a series by writing to it may also give it its unit. */
  #setUnits({ node }: Caller, units: NonNullable<Units>): Promise<void> {
    return forEachConcurrently(units, Math.min(units.size, CONCURRENT_CHANGES), async ([device, pairs]) => {
      const path = `${device}.${pairs.keys().next().value}`;
      const error = await node.cluster.data
        .write({ kind: "alterSeries", path, alteration: { kind: "birthUnits", pairs } }, undefined)
        .then(() => undefined, lasting);
      if (error !== undefined)
        this.#host.protocols.refused("mqtt", error.code, 1, `the units of ${device} were not stored: ${error.message}`);
    });
  }

  /** Like rows, these wait for the user's turn under overload. */
  async #storeChanges(caller: Caller, units: Units, edges: ReadonlyMap<string, EdgeNode>): Promise<void> {
    const changed = Array.from(edges.values()).filter((edge) => edge.hasChangedState || edge.changedBirths.size > 0);
    if (changed.length === 0) return;
    const bytes = CHANGE_BYTES * (changed.length + (units?.size ?? 0));
    await caller.node.sessions.writeGate.run({ user: caller.principal.name, protocol: "mqtt" }, bytes, async () => {
      if (units !== undefined) await this.#setUnits(caller, units);
      await forEachConcurrently(changed, Math.min(changed.length, CONCURRENT_CHANGES), (edge) =>
        this.#store(caller, edge, changesOf(edge)),
      );
    });
  }

  async #store({ node }: Caller, edge: EdgeNode, { series, checksums }: Changes): Promise<void> {
    const error = await node.cluster.data
      .write({ kind: "ensureSeries", series, existing: "replace" }, undefined)
      .then(() => undefined, lasting);
    if (error !== undefined) this.#reportRecords(edge, error);
    else for (const [name, checksum] of checksums) edge.storedChecksums.set(name, checksum);
    edge.changedBirths.clear();
    edge.hasChangedState = false;
  }

  #reportRecords({ path }: EdgeNode, { code, message }: RingtideError): void {
    const example = `the aliases of ${path.slice(0, 200)} are kept only in this node's memory: ${message}`;
    this.#host.protocols.refused("mqtt", code, 1, example);
  }
}

/** A malformed payload has none. It is rejected when it is read. */
function seqIn(payload: Uint8Array): number | undefined {
  try {
    return seqOf(decodeHeader(payload).seq);
  } catch (error) {
    if (hasCode(error, "REQUEST_INVALID", "TABLET_TOO_LARGE")) return undefined;
    throw asRingtideError(error);
  }
}

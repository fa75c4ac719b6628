import { type Address, addressText, groupName, type Listener, RingtideError, within } from "@ringtide/common";
import { COLLECTOR_SERVICE, type CollectorCall, type ExportTask, encodeMessage, JsonResponse } from "@ringtide/proto";
import { packsOf } from "../packs.ts";
import { readNextCall, readRowsCall } from "./calls.ts";
import { type CollectorPorts, LocalNode, type NodeDirectories } from "./local-node.ts";
import { RangeStream } from "./range-stream.ts";

interface CollectorSettings {
  readonly endpoint: Address;
  readonly nodes: readonly NodeDirectories[];
  readonly packBytes: number;
  /** The memory budget of all streams together. */
  readonly unwrittenBytes: number;
  readonly requestTimeoutMs: number;
}

export interface CollectorStatus {
  readonly endpoint: string;
  readonly nodes: readonly { readonly node?: number; readonly directory: string; readonly trouble?: string }[];
  readonly streams: readonly StreamStatus[];
  /** The total since the collector started. */
  readonly sentBytes: number;
}

interface StreamStatus {
  readonly path: string;
  readonly destination: string;
  readonly group: string;
  readonly node: number;
  sentBytes: number;
}

const MAX_CONNECTIONS = 64;
const MAX_CALL_BYTES = 4 * 1024 * 1024;
/** A stream's memory in addition to its pack: read-ahead rows and the connection's write queue. */
const STREAM_BYTES = 5 * 1024 * 1024;
/** Claims a group only briefly, so that another collector can take over immediately. The SyncTool chooses who reads. */
const TURN_MS = 1;

/** Streams the changes in local replicas to SyncTools. It is stateless: each request says what the caller has. */
export class Collector {
  readonly #ports: CollectorPorts;
  readonly #settings: CollectorSettings;
  readonly #nodes: readonly LocalNode[];
  readonly #streams = new Set<StreamStatus>();
  #begun = 0;
  #sentBytes = 0;

  constructor(ports: CollectorPorts, settings: CollectorSettings) {
    this.#ports = ports;
    this.#settings = settings;
    this.#nodes = settings.nodes.map((directories) => new LocalNode(directories, ports));
  }

  get status(): CollectorStatus {
    return {
      endpoint: addressText(this.#settings.endpoint),
      nodes: this.#nodes.map(({ id, directories, trouble }) => ({
        ...(id !== undefined && { node: id }),
        directory: directories.data,
        ...(trouble !== undefined && { trouble }),
      })),
      streams: Array.from(this.#streams),
      sentBytes: this.#sentBytes,
    };
  }

  async run(signal: AbortSignal): Promise<void> {
    for (const { directories } of this.#nodes)
      if (directories.links !== undefined) await this.#ports.disk.removeDir(directories.links);
    const listener = await this.#listen();
    try {
      await Promise.all(this.#nodes.map((node) => node.announce(addressText(listener.address), signal)));
    } finally {
      await listener.close(0);
    }
  }

  #listen(): Promise<Listener> {
    return this.#ports.net.listen(this.#settings.endpoint, {
      service: COLLECTOR_SERVICE,
      maxConnections: MAX_CONNECTIONS,
      maxMessageBytes: MAX_CALL_BYTES,
      handlers: {
        unary: { Next: (bytes) => this.#next(bytes) },
        serverStream: { Rows: (bytes, _caller, signal) => this.#rows(bytes, signal) },
      },
    });
  }

  async #next(bytes: Uint8Array): Promise<Uint8Array> {
    const call = readNextCall(bytes);
    const { feed, group, finished, note } = call;
    const { node } = await this.#admit(call);
    const news = { ...(finished !== undefined && { finished }), ...(note !== undefined && { note }) };
    const next = await this.#inTime(node.calls.next({ feed, group, everyMs: TURN_MS, ...news }));
    return encodeMessage(JsonResponse, { json: JSON.stringify(next) });
  }

  async *#rows(bytes: Uint8Array, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const call = readRowsCall(bytes);
    const { node, task } = await this.#admit(call);
    const { packBytes, unwrittenBytes } = this.#settings;
    if (this.#streams.size >= Math.max(1, Math.floor(unwrittenBytes / (packBytes + STREAM_BYTES))))
      throw new RingtideError("OVERLOADED", "other tasks are using all of socket_max_unwritten_bytes");
    const { path, destination } = task;
    const status = { path, destination, group: groupName(call.group), node: call.node, sentBytes: 0 };
    this.#streams.add(status);
    try {
      const stream = new RangeStream(this.#ports, node, call, String(++this.#begun));
      for await (const pack of packsOf(stream.entries(task, signal), packBytes)) {
        status.sentBytes += pack.length;
        this.#sentBytes += pack.length;
        yield pack;
      }
    } finally {
      this.#streams.delete(status);
    }
  }

  /** Asks the node to authorize the caller as a SyncTool, and to return the task. */
  async #admit(call: CollectorCall): Promise<{ readonly node: LocalNode; readonly task: ExportTask }> {
    const node = this.#nodes.find(({ id }) => id === call.node);
    if (node === undefined)
      throw new RingtideError("NODE_UNKNOWN", `node ${call.node} is not served by this collector`);
    const task = await this.#inTime(node.calls.ticket(call.token, call.task));
    if (task.feed !== call.feed)
      throw new RingtideError("EXPORT_NOT_FOUND", "the task's change feed has been replaced");
    return { node, task };
  }

  #inTime<T>(answer: Promise<T>): Promise<T> {
    const late = () => new RingtideError("NET_TIMEOUT", "the node did not respond within request_timeout_ms");
    return within(answer, this.#ports.clock, this.#settings.requestTimeoutMs, late);
  }
}

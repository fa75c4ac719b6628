import { type Address, addressText, groupName, type Listener, RingtideError, within } from "@ringtide/common";
import { COLLECTOR_SERVICE, type CollectorCall, type ExportTask, encodeMessage, JsonResponse } from "@ringtide/proto";
import { packsOf } from "../packs.ts";
import { readNextCall, readRowsCall } from "./calls.ts";
import { type CollectorPorts, LocalNode, type NodeDirectories } from "./local-node.ts";
import { RangeStream } from "./range-stream.ts";

export interface CollectorSettings {
  readonly endpoint: Address;
  readonly nodes: readonly NodeDirectories[];
  readonly packBytes: number;
  /** What all streams together may have under way. */
  readonly unwrittenBytes: number;
  /** For the answers of nodes. */
  readonly requestTimeoutMs: number;
}

export interface CollectorStatus {
  readonly endpoint: string;
  readonly nodes: readonly { readonly node?: number; readonly directory: string; readonly trouble?: string }[];
  readonly streams: readonly StreamStatus[];
  /** Since the start. */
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
/** What a stream holds beside its pack: rows that are read ahead, and the queue of its connection. */
const STREAM_BYTES = 5 * 1024 * 1024;
/** Programs beside other nodes may go on at once: the SyncTool says who reads a group. */
const TURN_MS = 1;

/** Gives SyncTools what is new in the replicas of the nodes on this machine. It keeps nothing: whoever asks says what he has. */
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

  /** Serves until the signal ends that. */
  async run(signal: AbortSignal): Promise<void> {
    for (const { directories } of this.#nodes) await this.#ports.disk.removeDir(directories.links);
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
      throw new RingtideError("OVERLOADED", "other tasks have all of socket_max_unwritten_bytes under way");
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

  /** The node says whether the caller is a SyncTool, and which rows the task has. */
  async #admit(call: CollectorCall): Promise<{ readonly node: LocalNode; readonly task: ExportTask }> {
    const node = this.#nodes.find(({ id }) => id === call.node);
    if (node === undefined) throw new RingtideError("NODE_UNKNOWN", `node ${call.node} is not beside this collector`);
    const task = await this.#inTime(node.calls.ticket(call.token, call.task));
    if (task.feed !== call.feed) throw new RingtideError("EXPORT_NOT_FOUND", "the task has another feed by now");
    return { node, task };
  }

  #inTime<T>(answer: Promise<T>): Promise<T> {
    const late = () => new RingtideError("NET_TIMEOUT", "the node has not answered within request_timeout_ms");
    return within(answer, this.#ports.clock, this.#settings.requestTimeoutMs, late);
  }
}

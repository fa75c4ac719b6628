import { DataFileDescriptors, type OpenFilesStatus } from "@ringtide/cluster";
import {
  type Clock,
  type Config,
  type Disk,
  ENDPOINTS,
  type EndpointName,
  endpointSettings,
  type Logger,
} from "@ringtide/common";
import { threadCounts } from "@ringtide/common/node";
import { ConnectionBudget, PeerBudget, SPARE_CONNECTIONS_PER_PORT } from "@ringtide/rpc";

const DATA_FILE_SHARE = 1 / 8;
/** Node.js itself, the listeners, the log, the key-value store, and the files of flushes, snapshots and backups. */
const BASE_FILES = 160;
/** A worker thread's event loop, and the file that it reads or writes. */
const FILES_PER_THREAD = 6;
/** The inputs that a compaction has open at most. */
const FILES_PER_COMPACTION = 24;
/** Six connections in each direction, and some that are being replaced. */
const FILES_PER_PEER = 16;
/** The connections to internal ports that have made no authorized call: a share of the limit, within these bounds. */
const SPARE_PEER_CONNECTIONS = { share: 1 / 64, min: 32, max: 1024 } as const;

/** Divides the open file limit, so that connections cannot take the descriptors that storage and peers need. */
export class OpenFileBudget {
  readonly connections: ConnectionBudget;
  readonly peers: PeerBudget;
  readonly dataFiles: DataFileDescriptors;
  /** The size of the cluster. Until the node has joined, it is the number of seeds. */
  nodeCount: () => number;
  readonly #limit: number;

  constructor(
    limit: number,
    config: Config,
    { disk, clock, logger }: { readonly disk: Disk; readonly clock: Clock; readonly logger: Logger },
  ) {
    const maxDataFiles = Math.floor(limit * DATA_FILE_SHARE);
    const { query, write, compaction } = threadCounts(config);
    const threadFiles = (query + write + compaction) * FILES_PER_THREAD + compaction * FILES_PER_COMPACTION;
    const spare = sparePeerConnections(limit);
    const spareConnections = clientPortsOf(config).length * SPARE_CONNECTIONS_PER_PORT + spare;
    const available = limit - maxDataFiles - BASE_FILES - threadFiles - spareConnections;
    const maxConnections = (): number => Math.max(0, available - (this.nodeCount() - 1) * FILES_PER_PEER);
    this.#limit = limit;
    this.nodeCount = () => Math.max(1, config.seedNodes.length);
    this.connections = new ConnectionBudget(limit, maxConnections, clock);
    const reserved = (): number => ((this.nodeCount() - 1) * FILES_PER_PEER) / 2;
    this.peers = new PeerBudget({ reserved, spare, clients: this.connections });
    this.dataFiles = new DataFileDescriptors(disk, maxDataFiles, logger);
  }

  get status(): OpenFilesStatus {
    return {
      limit: this.#limit,
      connections: this.connections.admitted.size,
      maxConnections: this.connections.limit(),
      refusals: this.connections.refusals,
      linkedFiles: this.dataFiles.linkedFiles,
    };
  }
}

/** The budget of the internal ports on a system that does not report its open file limit. */
export function peerBudgetWithoutLimit(): PeerBudget {
  return new PeerBudget({ reserved: () => 0, spare: SPARE_PEER_CONNECTIONS.max, clients: undefined });
}

function sparePeerConnections(openFileLimit: number): number {
  const { share, min, max } = SPARE_PEER_CONNECTIONS;
  return Math.max(min, Math.floor(Math.min(max, openFileLimit * share)));
}

/** The numbers of all enabled ports except the internal ones. */
export function clientPortsOf(config: Config): number[] {
  const endpoints = Object.keys(ENDPOINTS) as EndpointName[];
  return endpoints.map((endpoint) => endpointSettings(config, endpoint).address.port).filter((port) => port !== 0);
}

import type { ClusterOptions, ClusterVersion, Ports } from "@ringtide/cluster";
import {
  bindHostOf,
  type Compression,
  type Compute,
  type Config,
  type EndpointName,
  type HttpClient,
  type Mailer,
  type Passwords,
} from "@ringtide/common";
import { isOwnMachine } from "@ringtide/common/node";
import type { ScanThreads } from "@ringtide/query";
import type { Certificates, FallbackProtocol, OpenEndpointPort } from "@ringtide/rpc";
import type { Audit, ReceiversConfig } from "@ringtide/session";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { OpenFileBudget } from "./open-file-budget.ts";
import type { ConfigReload } from "./reload.ts";

/** Network access for the listeners that do not use Ringtide's own protocol. */
export interface EndpointSockets {
  portOf(endpoint: EndpointName): OpenEndpointPort;
  /** Registers the handler for other protocols on the client port, and returns that port. */
  serveFallbackProtocol(fallbackProtocol: FallbackProtocol): number;
}

export interface NodeOptions {
  readonly config: Config;
  /** Reloads the configuration. Without it, LOAD CONFIGURATION is rejected. */
  readonly reload?: ConfigReload;
  /** Directory against which relative paths of the configuration are resolved. */
  readonly home: string;
  readonly ports: Ports;
  /** The limit of the JavaScript heap, from which the default of max_series follows. Default: 2 GiB. */
  readonly heapLimitBytes?: number;
  /** The threads that parse long statements while clients wait. Default: the compaction threads. */
  readonly parsing?: Compute;
  /** The threads for large aggregates. Without them, queries run on the event loop. */
  readonly scans?: ScanThreads | undefined;
  /** The codec for data from other clusters. Default: native zstd. */
  readonly compression?: Compression;
  readonly http: HttpClient;
  /** Without it, alerts to e-mail receivers fail. */
  readonly mailer?: Mailer;
  /** Returns the current receivers of alerts. */
  readonly receivers: () => ReceiversConfig;
  readonly passwords: Passwords;
  readonly audit: Audit;
  /**
   * Publishes and returns a key that the owner of the data directory may use as root's password. It is called when the
   * node has locked that directory, and before it checks any login.
   */
  readonly issueOwnerKey?: () => string | Promise<string>;
  /** Reads the password to set for root if it has none. With it, the node never serves clients without passwords. */
  readonly firstPassword?: () => string;
  /** Tells the clients on this machine from others. Default: by the addresses of its network interfaces. */
  readonly isOwnMachine?: (host: string) => boolean;
  readonly onFatal: (error: Error) => void;
  /** Called when the node has been removed from the cluster and should be closed. */
  readonly onRemoved?: ClusterOptions["onRemoved"];
  /** Makes the node join a running cluster, unless its data directory already belongs to one. */
  readonly join?: ClusterOptions["join"];
  /** Aborts the wait for the other seeds, or for the cluster to join. */
  readonly signal: AbortSignal;
  /** Checks whether a host name resolves. With it, the node waits for its own name and those of its seeds. */
  readonly resolves?: (host: string) => Promise<boolean>;
  /** Without it, only Ringtide's own protocol is served. */
  readonly sockets?: EndpointSockets;
  readonly certificates?: Certificates | undefined;
  readonly openFiles?: OpenFileBudget | undefined;
  /** The newest block encoder that this node advertises, to simulate an older release. Default: the newest. */
  readonly encoderVersion?: EncoderVersion;
  /** The newest cluster version that this node advertises. Default: the newest. */
  readonly clusterVersion?: ClusterVersion;
  /** How often the node's generation increases, for tests. Default: every hour. */
  readonly generationIntervalMs?: number;
  /** The rows of a merged block, for tests. All nodes of a cluster need the same value. */
  readonly blockRows?: number | undefined;
}

/** The list of interfaces omits one whose cable is unplugged, but its address still works on this machine. */
export function ownMachineOf({ config, isOwnMachine: given }: NodeOptions): (host: string) => boolean {
  return given ?? ((host) => host === bindHostOf(config) || isOwnMachine(host));
}

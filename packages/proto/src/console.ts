/* The JSON messages between the web console and the node that serves it. Both are always of the same release. */

import type { LastBackup } from "./backups.ts";
import type { ExportsReport } from "./exports.ts";
import type { JobReport } from "./jobs.ts";
import type { MovesReport, Problem, Remark, SiteReport, SyncReport } from "./operator.ts";
import type { ProtocolsReport } from "./protocols.ts";
import type { QueriesReport } from "./queries.ts";
import type { SubscriptionReport } from "./subscriptions.ts";
import type { UsageReport } from "./usage.ts";

/** The response to `GET console/session` and `POST console/login`. */
export interface ConsoleSession {
  readonly release: string;
  /** Absent if the browser has to log in. */
  readonly login?: ConsoleLogin;
  /** Set if the browser sent a cookie that is no longer valid. */
  readonly hasEnded?: true;
}

export interface ConsoleLogin {
  readonly user: string;
  /** False while the cluster has no passwords. */
  readonly hasPassword: boolean;
  /** Whether the user may see the reports, list running queries, and cancel them. */
  readonly may: { readonly monitor: boolean; readonly listQueries: boolean; readonly cancelQueries: boolean };
  readonly clusterName: string;
  /** The node that serves the page. */
  readonly node: number;
  readonly precision: "ms" | "us" | "ns";
  /** All members, with the ports that they had open when they last responded. */
  readonly nodes: readonly ConsoleAddresses[];
  /** The ports of the serving node that use TLS. */
  readonly tlsPorts: readonly ConsolePort[];
  readonly alerts: ConsoleAlerts;
}

export interface ConsoleAlerts {
  /** Also covers TEST ALERT. */
  readonly mayCreate: boolean;
  /** For the rules of other users. Owners always may drop and pause their own. */
  readonly mayDrop: boolean;
  /** Needs MONITOR. The overview lists alerts only then, because its own statements count in its chart of queries. */
  readonly isAnyFiring: boolean;
  /** Those of the serving node. Empty unless the user may create alerts. */
  readonly receivers: readonly string[];
  /** Needs MONITOR too, and so does the error. */
  readonly receiversFile: string | undefined;
  /** Why that file cannot be loaded. */
  readonly receiversError: string | undefined;
}

/** The body of `POST console/save-alert`, which runs a CREATE OR REPLACE ALERT. Its response is `{ notes }`. */
export interface SaveAlertRequest {
  readonly sql: string;
  /** Those of the rule that the user has opened. Without `statement`, the rule must not exist. */
  readonly name: string;
  readonly zone: string;
  readonly statement?: string;
}

export type ConsolePort = "client" | "iotdb" | "http" | "influx" | "mqtt";

export interface ConsoleAddresses {
  readonly node: number;
  /** `down` if the serving node does not hear it. */
  readonly state: "up" | "leaving" | "down";
  readonly ports: Readonly<Partial<Record<ConsolePort, { readonly host: string; readonly port: number }>>>;
}

/** The responses to `GET console/NAME`. */
export interface ConsoleReports {
  readonly cluster: ConsoleCluster;
  readonly history: ConsoleHistory;
  readonly usage: UsageReport;
  readonly queries: QueriesReport;
  readonly tasks: ConsoleTasks;
  /** Also has the protocols `client` and `iotdb`, whose `points` count rows. */
  readonly protocols: ProtocolsReport & {
    /** Set during an upgrade, if some rejections are from a node that does not say what it has counted. */
    readonly lacksUnits?: true;
  };
}

export interface ConsoleCluster {
  /** The problems that `nodetool doctor` reports. */
  readonly problems: readonly Problem[];
  /** Its notes. */
  readonly remarks: readonly Remark[];
  /** As in `DoctorReport`. */
  readonly tolerableFailures: number;
  readonly sites?: readonly SiteReport[];
  /** The number of replicas that each slot should have. */
  readonly replicas: number;
  readonly slots: number;
  /** In ring order. */
  readonly nodes: readonly ConsoleNode[];
  /** The meta group, which has no slots, comes first. */
  readonly groups: readonly ConsoleGroup[];
  readonly moves: MovesReport;
}

export interface ConsoleNode {
  readonly node: number;
  /** The client port, as `nodetool status` shows it. */
  readonly address: string;
  readonly state: "up" | "down" | "joining" | "leaving" | "drained";
  /** For a node that is down: the time since the serving node last heard from it. */
  readonly silentMs?: number;
  /** Set if the serving node has not heard from it since its own start, so that `silentMs` is a lower bound. */
  readonly isSilentLonger?: true;
  /** The remaining fields are absent if the node is down, or if its release does not report them. */
  readonly release?: string;
  readonly diskFreeBytes?: number;
  readonly disk?: "ok" | "low" | "full";
  /** The numbers of data groups that it hosts and leads, as in `nodetool status`. */
  readonly replicas?: number;
  readonly leads?: number;
  readonly fileBytes?: number;
  readonly logBytes?: number;
}

export interface ConsoleGroup {
  readonly group: string;
  /** 0 if there is currently none. */
  readonly leader: number;
  /** Half-open ranges. */
  readonly slots: readonly (readonly [from: number, to: number])[];
  /** The size of one replica's data files. */
  readonly bytes: number;
  readonly replicas: readonly {
    readonly node: number;
    readonly state: "leader" | "follower" | "learner" | "catching up" | "stopped" | "down";
    /** Committed entries that it has not applied. */
    readonly behind?: number;
  }[];
}

/** The last hour of the whole cluster. The arrays have one value per step, oldest first, and null if there is none. */
export interface ConsoleHistory {
  readonly stepMs: number;
  /** The time since the end of the last step. */
  readonly ageMs: number;
  readonly rowsPerSecond: readonly (number | null)[];
  readonly queriesPerSecond: readonly (number | null)[];
  /** The 99th percentile on the slowest node. */
  readonly writeLatencyMs: readonly (number | null)[];
  readonly queryLatencyMs: readonly (number | null)[];
  /** On the node that has the least. */
  readonly diskFreeBytes: readonly (number | null)[];
  /** The nodes whose recent samples are missing, because they do not respond. */
  readonly missingNodes: readonly number[];
}

export interface ConsoleTasks {
  /** The cluster's time, from which ages are computed. */
  readonly nowMs: number;
  readonly lastBackup?: LastBackup;
  readonly sync: SyncReport;
  readonly exports: ExportsReport;
  readonly job: JobReport;
  readonly continuousQueries: readonly {
    readonly name: string;
    readonly sql: string;
    /** As in SHOW CONTINUOUS QUERIES. */
    readonly state: string;
    readonly node?: number;
    readonly lagMs: number;
    readonly error?: string;
    /** When `error` was recorded, if that is known. It stays after the query has recovered. */
    readonly errorMs?: number;
  }[];
  readonly subscriptions: readonly SubscriptionReport[];
}

/** Gives a download the range of a result that the page shows. */
export interface DownloadRange {
  /** The header `ringtide-now` of that result. */
  readonly now?: string;
  /** If the page has all its rows: the time of the newest one, or 0 if that is earlier or there is none. */
  readonly newestMs?: number;
  /** Leaves `consumption` empty after a meter's last reading, as the explorer draws it. */
  readonly endsMeters?: true;
}

/** The response to `POST console/download-state` with `{ ticket }`. */
export type DownloadState =
  | { readonly state: "running" | "done" | "unknown" }
  | { readonly state: "failed"; readonly error: { readonly code: string; readonly message: string } };

/** The response to `POST console/download`, which takes the parameters of `/sql` and a `DownloadRange` as a JSON object. */
export interface ConsoleDownload {
  readonly ticket: string;
  /** A relative URL that streams the result once, as a file. A download cannot carry the console's header. */
  readonly url: string;
}

import { type ClusterApi, type OtherMachinesStatus, ROOT_USER } from "@ringtide/cluster";
import {
  type Clock,
  ENDPOINTS,
  type EndpointName,
  hostOfPeer,
  INITIAL_PASSWORD,
  RingtideError,
  supports,
  within,
} from "@ringtide/common";
import type { Audit } from "./audit.ts";
import { type LogInRequest, type LogIns, stillBehind } from "./log-ins.ts";
import type { Principal } from "./principal.ts";

export interface OtherMachinesOptions {
  readonly cluster: ClusterApi;
  readonly clock: Clock;
  readonly audit: Audit;
  /** `needs_password`. */
  readonly needsPassword: boolean;
  /** The host that this node advertises. */
  readonly ownHost: string;
  readonly isOwnMachine: (host: string) => boolean;
}

/** Where a client is, and what it has connected to. */
export interface ClientOrigin {
  /** The address of the connection's peer, as `host:port`. */
  readonly from: string;
  readonly endpoint: EndpointName;
  /** Set if the peer is a proxy or a gateway that says it acts for somebody else. */
  readonly isRelayed?: boolean;
  readonly isForMetrics?: boolean;
}

export type ClientLogIn = LogInRequest & ClientOrigin;

/** The ports that refused other machines before `closedClientPorts`, except for `/metrics`. */
const ALWAYS_CLOSED: readonly EndpointName[] = ["http", "influx", "mqtt"];
/** How long a login waits for the meta leader. Senders of line protocol give up after 5 s. */
const CONFIRM_MS = 1000;
/** The limit on the clients that a node remembers for `doctor`. */
const MAX_LISTED = 20;

/** The rule of all client ports: root without a password is admitted only on the node's own machine. */
export class OtherMachines {
  readonly #options: OtherMachinesOptions;
  readonly #logIns: LogIns;
  /** The clients that the end of the upgrade will lock out, in least recently seen order. */
  readonly #listed = new Set<string>();
  #hasUnlisted = false;

  constructor(options: OtherMachinesOptions, logIns: LogIns) {
    this.#options = options;
    this.#logIns = logIns;
  }

  get status(): OtherMachinesStatus {
    if (!this.#options.needsPassword) return { are: "admitted" };
    if (this.#isClosed) return { are: "refused" };
    return { are: "admittedUntilUpgrade", clients: Array.from(this.#listed), hasUnlisted: this.#hasUnlisted };
  }

  /** A new cluster begins at an earlier version, so the version alone would leave it open at first. */
  get #isClosed(): boolean {
    const { metaState, record } = this.#options.cluster;
    const firstVersion = record.restoredAtVersion ?? record.formedAtVersion ?? 1;
    return supports(metaState, "closedClientPorts") || supports({ clusterVersion: firstVersion }, "closedClientPorts");
  }

  /** Like `LogIns.logIn`, but also throws the errors of `admit`. */
  async logIn(request: ClientLogIn): Promise<Principal> {
    const { metaState, coordinator } = this.#options.cluster;
    const { access } = metaState;
    const before = access.changes;
    const principal = await this.#logIns.logIn(request);
    if (principal.credential !== undefined || this.#isLocal(request) || this.#logIns.isOwner(request)) return principal;
    const { user, password } = request;
    if (this.#refuses(request) && password !== "" && (user !== ROOT_USER || password !== INITIAL_PASSWORD)) {
      // The password may just have been set through another node.
      const served = await coordinator.catchUpMetaForWrite(CONFIRM_MS);
      if (access.changes !== before) return this.logIn(request);
      if (served !== "leader") throw unconfirmed();
    }
    await this.admit(request);
    // Some clients are not root any more if the node has learned of a password or a user meanwhile.
    if (!access.isOpen) return this.logIn(request);
    return this.#options.needsPassword ? { ...principal, hasEnded: () => this.#isClosed } : principal;
  }

  /**
   * Checks a client that would act as root without a password. Throws NO_PERMISSION if it is on another machine, and
   * NET_UNREACHABLE if that is allowed but this node may have missed that root has a password.
   */
  async admit(client: ClientOrigin): Promise<void> {
    if (this.#isLocal(client)) return;
    const { cluster, clock, needsPassword } = this.#options;
    const { metaFreshness } = cluster;
    if (!this.#refuses(client) && !metaFreshness.isConfirmed) {
      const catchUp = metaFreshness.pending();
      if (catchUp !== undefined) await within(catchUp, clock, CONFIRM_MS, stillBehind);
      if (!metaFreshness.isConfirmed) throw unconfirmed();
      if (!cluster.metaState.access.isOpen) throw stillBehind();
    }
    if (this.#refuses(client)) this.#refuse(client);
    if (needsPassword) this.#list(client);
  }

  /** False if the node on that host would refuse the client, which therefore must not be sent there. */
  mayRedirect({ credential, from }: Principal, host: string): boolean {
    const { ownHost, needsPassword, isOwnMachine } = this.#options;
    if (credential !== undefined || !needsPassword || !isOwnMachine(hostOfPeer(from))) return true;
    // This also holds during an upgrade, because clients keep the addresses that they have learned.
    return isOwnMachine(host) || host === ownHost;
  }

  #isLocal({ from, isRelayed }: ClientOrigin): boolean {
    return isRelayed !== true && this.#options.isOwnMachine(hostOfPeer(from));
  }

  #refuses({ endpoint, isForMetrics }: ClientOrigin): boolean {
    if (!this.#options.needsPassword) return false;
    return this.#isClosed || (ALWAYS_CLOSED.includes(endpoint) && isForMetrics !== true);
  }

  #refuse({ from, endpoint }: ClientOrigin): never {
    const reason = "no password, and not on the node's machine";
    this.#options.audit({ event: "log-in refused", user: ROOT_USER, from, door: ENDPOINTS[endpoint].port, reason });
    throw new RingtideError(
      "NO_PERMISSION",
      "root has its initial password, so this node serves only its own machine, and not through a proxy: run `ringtide set-root-password` on the node's machine and log in with that password, or set needs_password=false",
    );
  }

  #list({ from, endpoint, isRelayed, isForMetrics }: ClientOrigin): void {
    const what = isForMetrics === true ? "/metrics" : ENDPOINTS[endpoint].port;
    const client = `${isRelayed === true ? "clients behind " : ""}${hostOfPeer(from)} (${what})`;
    this.#listed.delete(client);
    this.#listed.add(client);
    const [oldest] = this.#listed;
    if (this.#listed.size <= MAX_LISTED || oldest === undefined) return;
    this.#listed.delete(oldest);
    this.#hasUnlisted = true;
  }
}

/** As with a starting node, this code makes clients retry or try another node. */
function unconfirmed(): RingtideError {
  return new RingtideError(
    "NET_UNREACHABLE",
    "this node was down or cut off, and cannot check with a majority whether root has a password by now: retry, use another node, or connect on the node's machine",
  );
}

import { type Access, type ClusterApi, ROOT_USER } from "@ringtide/cluster";
import {
  type Clock,
  Deadline,
  ENDPOINTS,
  type EndpointName,
  hasCode,
  type Passwords,
  RingtideError,
  within,
} from "@ringtide/common";
import type { Audit } from "./audit.ts";
import { type LogInAttempt, LogInQueue } from "./log-in-queue.ts";
import type { Principal } from "./principal.ts";
import type { UsersApi } from "./rights.ts";

export interface LogInOptions {
  readonly cluster: UsersApi & Pick<ClusterApi, "metaFreshness">;
  readonly clock: Clock;
  readonly passwords: Passwords;
  readonly audit: Audit;
  /** A key that the owner of the data directory may use as root's password. */
  readonly ownerKey: string | undefined;
}

export interface LogInRequest {
  /** Empty if the client gave no user name. */
  readonly user: string;
  readonly password: string;
  readonly from: string;
  /** The port that the client connected to. */
  readonly endpoint: EndpointName;
  /** The listener that serves the client, if that differs from `endpoint`. */
  readonly servedBy?: EndpointName;
  /** Set if the client would rather be told to retry than wait until this node has caught up. */
  readonly hasDeadline?: boolean;
}

/** Root's password in a new cluster, as in IoTDB. */
const INITIAL_PASSWORD = "root";

/** How long a node tries to ask the meta leader whether an unknown password is new. It covers an election. */
const CONFIRM_MS = 4000;

/** How long a node tries to ask the meta leader whether the cluster still requires no passwords. */
const CONFIRM_OPEN_MS = 1000;

/** How long a login with a deadline waits for this node to catch up. */
const SHORT_WAIT_MS = 2000;

/** The size of the cache of verified passwords. */
const MAX_KNOWN = 10_000;

/** Authenticates clients. */
export class LogIns {
  readonly #options: LogInOptions;
  readonly #queue: LogInQueue;
  /** Fingerprints of verified user and password pairs, in least recently used order. */
  readonly #known = new Set<string>();
  /** Checks in progress, so that concurrent logins of a host with the same password share one. */
  readonly #checks = new Map<string, Promise<boolean>>();
  /** Users whose credentials are being renewed. */
  readonly #renewals = new Set<string>();
  /** True once this node has caught up with the meta leader. */
  #isUpToDate = false;
  /** A dummy credential, so that rejecting an unknown user takes as long as rejecting a wrong password. */
  #nobody: Promise<string> | undefined;

  constructor(options: LogInOptions) {
    this.#options = options;
    this.#queue = new LogInQueue(options.clock);
  }

  /** Throws UNAUTHENTICATED for a wrong user or password, without revealing which. */
  async logIn(given: LogInRequest): Promise<Principal> {
    const request = { ...given, user: given.user.normalize("NFC") };
    const { metaState, metaFreshness, coordinator } = this.#options.cluster;
    // The wait to catch up counts toward this. Otherwise both waits together would reach the timeout of clients.
    const openDeadline = new Deadline(this.#options.clock, CONFIRM_OPEN_MS);
    const catchUp = metaFreshness.pending();
    if (catchUp !== undefined)
      await (request.hasDeadline ? within(catchUp, this.#options.clock, SHORT_WAIT_MS, stillBehind) : catchUp);
    const { access } = metaState;
    if (countsAsRoot(request, access)) {
      // A node that was down may not know yet that the cluster requires passwords.
      if (!this.#isUpToDate)
        this.#isUpToDate = (await coordinator.catchUpMetaForWrite(openDeadline.leftMs)) === "leader";
      if (countsAsRoot(request, access)) return this.#welcome(ROOT_USER, request);
    }
    if (request.user === "") return this.#refuse(request);
    if (await this.#isRight(request)) return this.#welcome(request.user, request);
    // The user may just have been created, or the password changed, through another node.
    const before = access.changes;
    const served = await coordinator.catchUpMetaForWrite(metaFreshness.hearsMajority ? CONFIRM_MS : undefined);
    if (access.changes !== before && (await this.#isRight(request))) return this.#welcome(request.user, request);
    return served === "leader" ? this.#refuse(request) : this.#refuseUnconfirmed(request);
  }

  /**
   * Authenticates a program of the data directory's owner. Throws UNAUTHENTICATED for anything but the owner key, even
   * if the cluster requires no passwords.
   */
  requireOwner(request: LogInRequest): void {
    if (!this.#isOwner(request)) this.#refuse(request);
  }

  #isOwner({ user, password }: Pick<LogInRequest, "user" | "password">): boolean {
    const { ownerKey, passwords } = this.#options;
    return user === ROOT_USER && ownerKey !== undefined && passwords.markOf(password) === passwords.markOf(ownerKey);
  }

  #welcome(name: string, { from, endpoint }: LogInRequest): Principal {
    return { name, credential: this.#options.cluster.metaState.access.credentialOf(name), from, endpoint };
  }

  #auditRefusal({ user, from, endpoint }: LogInRequest, cause = "wrong user or password"): void {
    const reason = user === "" ? "names no user" : cause;
    this.#options.audit({ event: "log-in refused", user, from, door: ENDPOINTS[endpoint].port, reason });
  }

  #refuse(request: LogInRequest): never {
    this.#auditRefusal(request);
    if (request.user !== "") throw new RingtideError("UNAUTHENTICATED", "the user or the password is wrong");
    throw new RingtideError(
      "UNAUTHENTICATED",
      "this cluster requires a user name and password, but the client sent none",
    );
  }

  /** Rejects a password that is wrong according to this node's state, which may be out of date. */
  #refuseUnconfirmed(request: LogInRequest): never {
    this.#auditRefusal(request);
    // As with a starting node, this code makes clients retry or try another node.
    if (this.#options.cluster.metaFreshness.hearsMajority)
      throw new RingtideError(
        "NET_UNREACHABLE",
        "this node does not know this user and password, but is still catching up with the cluster: retry",
      );
    throw new RingtideError(
      "UNAUTHENTICATED",
      "the user or the password is wrong, or has changed recently: this node cannot reach a majority of the cluster to check",
    );
  }

  async #isRight(request: LogInRequest): Promise<boolean> {
    const { user, password, from } = request;
    const { cluster, passwords } = this.#options;
    const { access } = cluster.metaState;
    if (this.#isOwner({ user, password })) return true;
    const credential = access.credentialOf(user);
    if (user === ROOT_USER && credential === undefined) return password === INITIAL_PASSWORD;
    const mark = passwords.markOf(user, password, credential ?? "");
    // Bypass the cache for a credential that is due for renewal, because renewal needs the password.
    const isKnown = !this.#isToRenew(credential) && this.#known.delete(mark);
    if (isKnown) this.#known.add(mark);
    const attempt = { machine: from.slice(0, from.lastIndexOf(":")), user, mark, isKnown };
    if (isKnown && !this.#queue.isGuessing(attempt)) return true;
    try {
      return await this.#check(attempt, password, credential);
    } catch (error) {
      if (hasCode(error, "OVERLOADED")) this.#auditRefusal(request, "too many logins");
      throw error;
    }
  }

  #check(attempt: LogInAttempt, password: string, credential: string | undefined): Promise<boolean> {
    const { passwords } = this.#options;
    const { machine, user, mark } = attempt;
    // Each host has its own delay, so hosts do not share a check.
    const key = `${machine} ${mark}`;
    const running = this.#checks.get(key);
    if (running !== undefined) {
      // Otherwise a full queue would refuse every guess at once, except the password of a sender that waits in it.
      this.#queue.requireRoom(attempt);
      return running;
    }
    const check = this.#queue
      .check(attempt, async () => {
        // A fleet logs in with one password from many hosts at once.
        if (this.#known.has(mark) && !this.#isToRenew(credential)) return true;
        this.#nobody ??= passwords.credentialOf("");
        const isRight = await passwords.verify(password, credential ?? (await this.#nobody));
        if (credential === undefined) return false;
        // Hash even for a wrong password, which would otherwise be rejected faster than an unknown user.
        const renewed = passwords.isOutdated(credential) && (await passwords.credentialOf(password, credential));
        if (isRight && renewed !== false) this.#renew(user, password, credential, renewed);
        if (isRight) this.#remember(mark);
        return isRight;
      })
      .finally(() => this.#checks.delete(key));
    this.#checks.set(key, check);
    return check;
  }

  #isToRenew(credential: string | undefined): boolean {
    const { passwords } = this.#options;
    return credential !== undefined && passwords.isOutdated(credential);
  }

  /** Stores the stronger credential in the background. If that fails, the next login retries. */
  #renew(user: string, password: string, before: string, credential: string): void {
    if (!this.#isToRenew(before) || this.#renewals.has(user)) return;
    this.#renewals.add(user);
    this.#remember(this.#options.passwords.markOf(user, password, credential));
    this.#options.cluster.coordinator
      .writeMeta(undefined, { kind: "renewCredential", user, before, credential })
      .catch(() => undefined)
      .finally(() => this.#renewals.delete(user));
  }

  #remember(mark: string): void {
    this.#known.add(mark);
    const [oldest] = this.#known;
    if (this.#known.size > MAX_KNOWN && oldest !== undefined) this.#known.delete(oldest);
  }
}

export function stillBehind(): RingtideError {
  return new RingtideError("NET_UNREACHABLE", "this node is still catching up with the cluster: retry");
}

/**
 * Clients from before Ringtide had users send no user name, or an arbitrary one. They count as root until users exist
 * or root's password is set. IoTDB clients always had to log in as root.
 */
function countsAsRoot({ user, password, endpoint, servedBy = endpoint }: LogInRequest, access: Access): boolean {
  if (ENDPOINTS[servedBy].namesUser || !access.isOpen) return false;
  return user === "" || (user === ROOT_USER && password === "") || !access.hasUsers;
}

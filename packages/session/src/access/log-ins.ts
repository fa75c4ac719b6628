import { type Access, type ClusterApi, ROOT_USER, type Served } from "@ringtide/cluster";
import {
  type Clock,
  Deadline,
  ENDPOINTS,
  type EndpointName,
  hasCode,
  hostOfPeer,
  INITIAL_PASSWORD,
  isSamePassword,
  isToken,
  type Passwords,
  RingtideError,
  sleep,
  within,
} from "@ringtide/common";
import type { Audit } from "./audit.ts";
import { type LogInAttempt, LogInQueue } from "./log-in-queue.ts";
import type { Principal } from "./principal.ts";
import type { UsersApi } from "./rights.ts";

export interface LogInOptions {
  readonly cluster: UsersApi & {
    readonly metaFreshness: Pick<ClusterApi["metaFreshness"], "pending" | "hearsMajority">;
  };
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

/** How long a node tries to ask the meta leader whether an unknown password is new. It covers an election. */
const CONFIRM_MS = 4000;

/** How long a node tries to ask the meta leader whether the cluster still requires no passwords. */
const CONFIRM_OPEN_MS = 1000;

/** How long a login with a deadline waits for this node to catch up. */
const SHORT_WAIT_MS = 2000;

/** The least time between two questions to the meta leader about unknown tokens. */
const TOKEN_CATCH_UP_PAUSE_MS = 50;

/** The size of the caches of verified passwords and of used tokens. */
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
  /** The hashes of tokens that have logged in here. Once such a token is unknown, it was dropped, which is final. */
  readonly #usedTokens = new Set<string>();
  /** The catch-up that has not started yet, and which unknown tokens therefore may share. */
  #nextCatchUp: Promise<Served> | undefined;
  #lastCatchUpMs = Number.NEGATIVE_INFINITY;

  constructor(options: LogInOptions) {
    this.#options = options;
    this.#queue = new LogInQueue(options.clock);
  }

  /** Throws UNAUTHENTICATED for an invalid token, or for a wrong user or password without revealing which. */
  async logIn(given: LogInRequest): Promise<Principal> {
    const request = { ...given, user: given.user.normalize("NFC") };
    const { metaState, metaFreshness, coordinator } = this.#options.cluster;
    // The wait to catch up counts toward this. Otherwise both waits together would reach the timeout of clients.
    const openDeadline = new Deadline(this.#options.clock, CONFIRM_OPEN_MS);
    const catchUp = metaFreshness.pending();
    if (catchUp !== undefined)
      await (request.hasDeadline ? within(catchUp, this.#options.clock, SHORT_WAIT_MS, stillBehind) : catchUp);
    if (isToken(request.password)) return this.#logInByToken(request);
    const { access } = metaState;
    if (countsAsRoot(request, access)) {
      // A node that was down may not know yet that the cluster requires passwords.
      if (!this.#isUpToDate)
        this.#isUpToDate = (await coordinator.catchUpMetaForWrite(openDeadline.leftMs)) === "leader";
      if (countsAsRoot(request, access)) return this.#welcome(ROOT_USER, request);
    }
    if (request.user === "") return this.#refuse(request);
    // The state may change while the password is hashed.
    const before = access.changes;
    if (await this.#isRight(request)) return this.#welcome(request.user, request);
    // The user may just have been created, or the password changed, through another node.
    const served = await coordinator.catchUpMetaForWrite(metaFreshness.hearsMajority ? CONFIRM_MS : undefined);
    if (access.changes !== before && (await this.#isRight(request))) return this.#welcome(request.user, request);
    return served === "leader" ? this.#refuse(request) : this.#refuseUnconfirmed(request);
  }

  /** A token never counts as root without a password, even where any other text would. */
  async #logInByToken(request: LogInRequest): Promise<Principal> {
    const { cluster, passwords } = this.#options;
    const { tokens } = cluster.metaState.access;
    const hash = passwords.hashOfToken(request.password);
    if (tokens.find(hash) === undefined && this.#usedTokens.has(hash))
      return this.#refuseToken(request, "the token was dropped");
    // The token may just have been created through another node.
    const served = tokens.find(hash) === undefined ? await this.catchUpForToken() : "local";
    const token = tokens.find(hash);
    if (token === undefined) {
      // A password can have the form of a token.
      if (request.user !== "" && (await this.#isRight(request))) return this.#welcome(request.user, request);
      if (served === "leader") return this.#refuseToken(request, "the token is unknown, or was dropped");
      return this.#refuseUnconfirmed(request);
    }
    const { user, name } = token;
    if (!tokens.isValid(hash, cluster.time.nowMs))
      return this.#refuseToken({ ...request, user }, `the token ${name} of user ${user} has expired: create a new one`);
    if (request.user !== "" && request.user !== user)
      return this.#refuseToken(request, `the token belongs to user ${user}: give that user name, or none`);
    remember(this.#usedTokens, hash);
    return { ...this.#welcome(user, request), token: { hash, name } };
  }

  /**
   * Catches up with the meta leader before a token or console login is declared unknown. Anybody can cause that, so
   * callers share the work. They never share a catch-up that has started, because it may miss their token.
   */
  catchUpForToken(): Promise<Served> {
    const { clock, cluster } = this.#options;
    const pauseMs = Math.max(0, this.#lastCatchUpMs + TOKEN_CATCH_UP_PAUSE_MS - clock.monotonicMs());
    this.#nextCatchUp ??= sleep(clock, pauseMs).then(() => {
      this.#nextCatchUp = undefined;
      this.#lastCatchUpMs = clock.monotonicMs();
      return cluster.coordinator.catchUpMetaForWrite(cluster.metaFreshness.hearsMajority ? CONFIRM_MS : undefined);
    });
    return this.#nextCatchUp;
  }

  #refuseToken(request: LogInRequest, reason: string): never {
    this.#auditRefusal(request, reason);
    throw new RingtideError("UNAUTHENTICATED", reason);
  }

  /**
   * Authenticates a program of the data directory's owner. Throws UNAUTHENTICATED for anything but the owner key, even
   * if the cluster requires no passwords.
   */
  requireOwner(request: LogInRequest): void {
    if (!this.isOwner(request)) this.#refuse(request);
  }

  isOwner({ user, password }: Pick<LogInRequest, "user" | "password">): boolean {
    const { ownerKey, passwords } = this.#options;
    return user === ROOT_USER && ownerKey !== undefined && passwords.markOf(password) === passwords.markOf(ownerKey);
  }

  #welcome(name: string, { from, endpoint }: LogInRequest): Principal {
    return { name, credential: this.#options.cluster.metaState.access.credentialOf(name), from, endpoint };
  }

  #auditRefusal({ user, password, from, endpoint }: LogInRequest, cause = "wrong user or password"): void {
    const reason = user === "" && !isToken(password) ? "names no user" : cause;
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

  /** Rejects a password or token that is wrong according to this node's state, which may be out of date. */
  #refuseUnconfirmed(request: LogInRequest): never {
    const hasToken = isToken(request.password);
    this.#auditRefusal(request, hasToken ? "unknown token" : undefined);
    // As with a starting node, this code makes clients retry or try another node.
    if (this.#options.cluster.metaFreshness.hearsMajority)
      throw new RingtideError(
        "NET_UNREACHABLE",
        `this node does not know this ${hasToken ? "token" : "user and password"}, but is still catching up with the cluster: retry`,
      );
    const doubt = hasToken
      ? "the token is unknown, or was created recently"
      : "the user or the password is wrong, or has changed recently";
    throw new RingtideError("UNAUTHENTICATED", `${doubt}: this node cannot reach a majority of the cluster to check`);
  }

  async #isRight(request: LogInRequest): Promise<boolean> {
    const { user, password, from } = request;
    const { cluster, passwords } = this.#options;
    const { access } = cluster.metaState;
    if (this.isOwner({ user, password })) return true;
    const credential = access.credentialOf(user);
    if (user === ROOT_USER && credential === undefined) return password === INITIAL_PASSWORD;
    const mark = passwords.markOf(user, password, credential ?? "");
    // Bypass the cache for a credential that is due for renewal, because renewal needs the password.
    const isKnown = !this.#isToRenew(credential) && this.#known.delete(mark);
    if (isKnown) this.#known.add(mark);
    const attempt = { machine: hostOfPeer(from), user, mark, isKnown };
    if (isKnown && !this.#queue.isGuessing(attempt)) return true;
    try {
      // The login would get the credential of a password that was set during the check.
      return (
        (await this.#check(attempt, password, credential)) && isSamePassword(access.credentialOf(user), credential)
      );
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
        if (isRight) remember(this.#known, mark);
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
    remember(this.#known, this.#options.passwords.markOf(user, password, credential));
    this.#options.cluster.coordinator
      .writeMeta(undefined, { kind: "renewCredential", user, before, credential })
      .catch(() => undefined)
      .finally(() => this.#renewals.delete(user));
  }
}

function remember(cache: Set<string>, key: string): void {
  cache.add(key);
  if (cache.size <= MAX_KNOWN) return;
  const [oldest = key] = cache;
  cache.delete(oldest);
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

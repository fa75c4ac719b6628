/* The console's logins in the meta state, which are valid on all nodes. */

import type { MetaCommand } from "@ringtide/cluster";
import { asRingtideError, Deadline, hasCode, RingtideError, saltOf, supports, type Timer } from "@ringtide/common";
import type { EndpointHost, Principal, ServingNode } from "@ringtide/session";
import { HOUR_MS, hashOf, newToken, type Tokens } from "./tokens.ts";

/** How long a request waits for the meta group. The browser gives up after 10 s. */
const COMMIT_MS = 3000;
const RETRY_LOGOUTS_MS = 500;
const RETRY_USE_MS = 60_000;
const LOGOUT_FAILED = "failed to end a console login on the other nodes; retrying";

type LoginHost = Pick<EndpointHost, "clock" | "random" | "logger" | "serving">;

export class SharedLogins {
  readonly #host: LoginHost;
  readonly #own: Tokens;
  /** When this node last tried to commit the use of a login, by its hash. */
  readonly #triedUseMs = new Map<string, number>();
  #timer: Timer | undefined;
  #isClosed = false;

  /** `own` keeps the logouts that are not committed yet. */
  constructor(host: LoginHost, own: Tokens) {
    this.#host = host;
    this.#own = own;
  }

  /** Resumes the logouts of an earlier process. */
  async open(): Promise<void> {
    await this.#own.load();
    this.#retryLater();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Returns a new token, or undefined if the meta group cannot store it now. */
  async issue(
    node: ServingNode,
    { name: user, credential = "", token: parent }: Principal,
  ): Promise<string | undefined> {
    if (!mayCommit(node)) return undefined;
    const token = newToken(this.#host.random);
    const login = { user, salt: saltOf(credential), hash: hashOf(token), atMs: nowMsOf(node) };
    try {
      await this.#commit(node, { kind: "createLogin", ...login, ...(parent && { parent: parent.hash }) });
      return token;
    } catch (error) {
      if (hasCode(error, "ACCESS_INVALID", "ACCESS_NOT_FOUND"))
        throw new RingtideError("UNAUTHENTICATED", error.message);
      // The command may still commit, but nobody has its token.
      this.#warn("failed to share a console login: it is valid only on this node", error);
      return undefined;
    }
  }

  /** Returns the user of a valid login, and notes its use. */
  find(node: ServingNode, token: string): Pick<Principal, "name" | "token" | "hasEnded"> | undefined {
    const { tokens } = node.cluster.metaState.access;
    const hash = hashOf(token);
    const nowMs = nowMsOf(node);
    const login = tokens.login(hash, nowMs);
    const hasEnded = (): boolean => this.#own.logouts.has(hash);
    if (login === undefined || hasEnded()) return undefined;
    if (nowMs - login.usedMs >= HOUR_MS && this.#mayTryUse(node, hash))
      void this.#commitUse(node, { kind: "useLogin", hash, atMs: nowMs });
    const name = login.parent === undefined ? undefined : tokens.find(login.parent)?.name;
    return { name: login.user, token: { hash, name }, hasEnded };
  }

  /** Never rejects. A login lasts for days after a renewal, so a failed one can wait for the next. */
  async renew(node: ServingNode, token: string): Promise<void> {
    const hash = hashOf(token);
    const atMs = nowMsOf(node);
    const login = node.cluster.metaState.access.tokens.login(hash, atMs);
    if (login === undefined || !mayCommit(node)) return;
    if (login.renewedMs === undefined || atMs - login.renewedMs >= HOUR_MS)
      await this.#commitUse(node, { kind: "useLogin", hash, atMs, renews: true });
  }

  #mayTryUse(node: ServingNode, hash: string): boolean {
    const nowMs = this.#host.clock.monotonicMs();
    for (const [other, triedMs] of this.#triedUseMs)
      if (nowMs - triedMs >= RETRY_USE_MS) this.#triedUseMs.delete(other);
    if (this.#triedUseMs.has(hash) || !mayCommit(node)) return false;
    this.#triedUseMs.set(hash, nowMs);
    return true;
  }

  async #commitUse(node: ServingNode, command: MetaCommand): Promise<void> {
    await this.#commit(node, command).catch((error: unknown) =>
      this.#warn("failed to extend a console login; retrying when it is used", error),
    );
  }

  /** Ends a login on this node at once, and on the others as soon as a majority is available. */
  async revoke(node: ServingNode, token: string): Promise<void> {
    if (!supports(node.cluster.metaState, "tokens")) return;
    const hash = hashOf(token);
    // A node that is cut off may not know the login yet.
    if (!exists(node, hash) && (await node.sessions.catchUpForToken()) === "leader" && !exists(node, hash)) return;
    await this.#own.addLogout(hash, (other) => exists(node, other));
    if (mayCommit(node)) await this.#commitLogout(node, hash);
    this.#retryLater();
  }

  /** Returns false if it failed. */
  async #commitLogout(node: ServingNode, hash: string): Promise<boolean> {
    try {
      await this.#commit(node, { kind: "dropLogin", hash });
    } catch (error) {
      this.#warn(LOGOUT_FAILED, error);
      return false;
    }
    // This node may not have applied the command yet.
    if (!exists(node, hash)) await this.#own.removeLogout(hash);
    return true;
  }

  #retryLater(pauseMs = RETRY_LOGOUTS_MS): void {
    if (this.#isClosed || this.#own.logouts.size === 0 || this.#timer !== undefined) return;
    this.#timer = this.#host.clock.setTimer(pauseMs, () => {
      void this.#retry()
        .catch((error: unknown) => {
          this.#warn(LOGOUT_FAILED, error);
          return true;
        })
        .then((hasFailed) => {
          this.#timer = undefined;
          this.#retryLater(hasFailed ? COMMIT_MS : RETRY_LOGOUTS_MS);
        });
    });
  }

  /** Returns true if the meta group did not accept a command. */
  async #retry(): Promise<boolean> {
    const node = this.#servingNode();
    if (node === undefined || !mayCommit(node)) return false;
    if ((await node.sessions.catchUpForToken()) !== "leader") return false;
    for (const hash of [...this.#own.logouts]) {
      if (this.#isClosed) return false;
      // Anybody can send an unknown token, which must not reach the log.
      if (!exists(node, hash)) await this.#own.removeLogout(hash);
      else if (!(await this.#commitLogout(node, hash))) return true;
    }
    return false;
  }

  /** Returns undefined while the node starts or stops. */
  #servingNode(): ServingNode | undefined {
    try {
      return this.#host.serving();
    } catch {
      return undefined;
    }
  }

  async #commit({ cluster }: ServingNode, command: MetaCommand): Promise<void> {
    await cluster.coordinator.writeMeta(undefined, command, new Deadline(this.#host.clock, COMMIT_MS));
  }

  #warn(message: string, error: unknown): void {
    this.#host.logger.warn(message, { reason: asRingtideError(error).message });
  }
}

function mayCommit({ cluster }: ServingNode): boolean {
  return supports(cluster.metaState, "tokens") && cluster.metaFreshness.hearsMajority;
}

function exists(node: ServingNode, hash: string): boolean {
  return node.cluster.metaState.access.tokens.login(hash, nowMsOf(node)) !== undefined;
}

function nowMsOf({ cluster }: ServingNode): number {
  return Math.floor(cluster.time.nowMs);
}

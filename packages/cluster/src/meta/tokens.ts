import type { ApplyOutcome } from "@ringtide/engine";

const DAY_MS = 86_400_000;
const MAX_TOKENS_PER_USER = 100;
/** Bounds the state that each node holds in memory. */
const MAX_TOKENS = 100_000;
const LOGIN_IDLE_MS = DAY_MS;
const LOGIN_LIFETIME_MS = 7 * DAY_MS;
/** Beyond these limits, the least recently used login ends. */
const MAX_LOGINS_PER_USER = 20;
const MAX_LOGINS = 1000;

/** A token from CREATE TOKEN. Its times are cluster time. */
export interface Token {
  readonly user: string;
  readonly name: string;
  /** The SHA-256 of its value. */
  readonly hash: string;
  readonly createdMs: number;
  /** Absent if it never expires. */
  readonly expiresMs?: number;
}

/** A login of the web console: a token that has no name, and that is not listed. */
export interface ConsoleLogin {
  readonly user: string;
  readonly hash: string;
  readonly createdMs: number;
  /** The last use that was committed. */
  readonly usedMs: number;
  /** When a wall screen last renewed it. */
  readonly renewedMs?: number;
  /** The hash of the token that was given as the password. The login ends with that token, and has its rights. */
  readonly parent?: string;
}

/** Each field is absent while its list is empty. */
export interface StoredTokens {
  readonly tokens?: readonly Token[];
  readonly consoleLogins?: readonly ConsoleLogin[];
}

const DONE: ApplyOutcome = { ok: true, affected: 1 };
const UNCHANGED: ApplyOutcome = { ok: true, affected: 0 };

/** The users' tokens and console logins. `Access` owns them, and checks that their users exist. */
export class Tokens {
  /** By hash, in the order of their creation. */
  readonly #tokens = new Map<string, Token>();
  /** By user and name. */
  readonly #named = new Map<string, Map<string, Token>>();
  /** By hash, the least recently used first. */
  readonly #logins = new Map<string, ConsoleLogin>();

  restore({ tokens = [], consoleLogins = [] }: StoredTokens): void {
    this.#tokens.clear();
    this.#named.clear();
    this.#logins.clear();
    for (const token of tokens) this.#add(token);
    for (const login of consoleLogins) this.#logins.set(login.hash, login);
  }

  store(): StoredTokens {
    return {
      ...(this.#tokens.size > 0 && { tokens: this.all }),
      ...(this.#logins.size > 0 && { consoleLogins: [...this.#logins.values()] }),
    };
  }

  /** Includes the expired ones. */
  get all(): readonly Token[] {
    return [...this.#tokens.values()];
  }

  /** Includes the expired ones. */
  of(user: string): readonly Token[] {
    return [...(this.#named.get(user)?.values() ?? [])];
  }

  /** Also finds an expired token, but no console login. */
  find(hash: string): Token | undefined {
    return this.#tokens.get(hash);
  }

  /** Returns a console login, unless it has ended. */
  login(hash: string, nowMs: number): ConsoleLogin | undefined {
    const login = this.#logins.get(hash);
    if (login === undefined || isLoginExpired(login, nowMs)) return undefined;
    return login.parent === undefined || this.isValid(login.parent, nowMs) ? login : undefined;
  }

  /** True if a token or a console login has this hash, and has not expired. */
  isValid(hash: string, nowMs: number): boolean {
    const token = this.#tokens.get(hash);
    if (token === undefined) return this.login(hash, nowMs) !== undefined;
    return token.expiresMs === undefined || nowMs < token.expiresMs;
  }

  create(token: Token): ApplyOutcome {
    const { user, name } = token;
    const own = this.#named.get(user);
    if (own?.has(name) === true || this.#tokens.has(token.hash))
      return {
        ok: false,
        code: "ACCESS_EXISTS",
        message: `user ${user} already has a token ${name}, which cannot be shown again: drop it, or choose another name`,
      };
    if ((own?.size ?? 0) >= MAX_TOKENS_PER_USER) return tooMany(`user ${user} has ${MAX_TOKENS_PER_USER}`);
    if (this.#tokens.size >= MAX_TOKENS) return tooMany(`the cluster has ${MAX_TOKENS}`);
    this.#add(token);
    return DONE;
  }

  #add(token: Token): void {
    this.#tokens.set(token.hash, token);
    const own = this.#named.get(token.user) ?? new Map<string, Token>();
    this.#named.set(token.user, own.set(token.name, token));
  }

  drop(user: string, name: string): ApplyOutcome {
    const own = this.#named.get(user);
    const token = own?.get(name);
    if (own === undefined || token === undefined)
      return { ok: false, code: "ACCESS_NOT_FOUND", message: `user ${user} has no token ${name}` };
    own.delete(name);
    if (own.size === 0) this.#named.delete(user);
    this.#tokens.delete(token.hash);
    this.#endLogins(({ parent }) => parent === token.hash);
    return DONE;
  }

  createLogin(login: ConsoleLogin): ApplyOutcome {
    const { user, hash, parent, createdMs } = login;
    if (parent !== undefined && this.#tokens.get(parent)?.user !== user)
      return { ok: false, code: "ACCESS_NOT_FOUND", message: `the token of user ${user} was dropped` };
    if (this.#logins.has(hash)) return UNCHANGED;
    this.#endLogins((each) => this.login(each.hash, createdMs) === undefined);
    const all = [...this.#logins.values()];
    const own = all.filter((each) => each.user === user);
    const [evicted] = own.length >= MAX_LOGINS_PER_USER ? own : all.length >= MAX_LOGINS ? all : [];
    if (evicted !== undefined) this.#logins.delete(evicted.hash);
    this.#logins.set(hash, login);
    return DONE;
  }

  /** Has no effect on a login that has ended. */
  useLogin(hash: string, atMs: number, renews: boolean): ApplyOutcome {
    const login = this.login(hash, atMs);
    if (login === undefined) return UNCHANGED;
    this.#logins.delete(hash);
    this.#logins.set(hash, { ...login, usedMs: atMs, ...(renews && { renewedMs: atMs }) });
    return DONE;
  }

  dropLogin(hash: string): ApplyOutcome {
    return this.#logins.delete(hash) ? DONE : UNCHANGED;
  }

  passwordChanged(user: string): void {
    this.#endLogins((login) => login.user === user);
  }

  userDropped(user: string): void {
    for (const { hash } of this.of(user)) this.#tokens.delete(hash);
    this.#named.delete(user);
    this.#endLogins((login) => login.user === user);
  }

  #endLogins(ends: (login: ConsoleLogin) => boolean): void {
    for (const login of this.#logins.values()) if (ends(login)) this.#logins.delete(login.hash);
  }
}

function tooMany(holder: string): ApplyOutcome {
  const message = `${holder} tokens, which is the limit: drop some first, such as the expired ones`;
  return { ok: false, code: "ACCESS_INVALID", message };
}

/** A renewed login needs no use, because a wall screen may be off over a weekend. */
function isLoginExpired({ createdMs, usedMs, renewedMs }: ConsoleLogin, nowMs: number): boolean {
  // A login that was last used while the clocks were ahead would otherwise last until they get there.
  if (Math.max(usedMs, renewedMs ?? usedMs) - nowMs >= LOGIN_IDLE_MS) return true;
  if (renewedMs !== undefined) return nowMs - renewedMs >= LOGIN_LIFETIME_MS;
  return nowMs - usedMs >= LOGIN_IDLE_MS || nowMs - createdMs >= LOGIN_LIFETIME_MS;
}

/*
 * What a node itself keeps about the console's logins: those that the meta group could not store, because it had no
 * majority or the upgrade was incomplete, and the logouts that it has yet to commit. Both survive a restart.
 */

import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { asRingtideError, type Clock, type Random, readSealedJson, saltOf, sealedJson } from "@ringtide/common";
import { createDisk } from "@ringtide/common/node";
import type { EndpointHost } from "@ringtide/session";

export const HOUR_MS = 3_600_000;
const IDLE_MS = 24 * HOUR_MS;
export const LIFETIME_MS = 7 * 24 * HOUR_MS;
/** Beyond these limits, the least recently used login ends. */
const MAX_PER_USER = 20;
const MAX_IN_ALL = 1000;
/** More than the meta group has logins. */
const MAX_LOGOUTS = 2000;
const TOKEN_BYTES = 32;

interface Login {
  readonly user: string;
  /** A hash of the token and the password's salt. It changes with the password, and reveals nothing about it. */
  readonly stamp: string;
  readonly createdMs: number;
  /** Updated once per hour, so that polling does not write to the disk. */
  usedMs: number;
  /** When a wall screen last renewed the login, also to the hour. */
  renewedMs?: number;
  /** The hash of the token that was given as the password. */
  readonly parent?: string;
}

interface SavedLogins {
  readonly logins?: readonly (readonly [hash: string, login: Login])[];
  /** Absent while there are none, and so before cluster version 7. */
  readonly logouts?: readonly string[];
}

interface Environment extends Pick<EndpointHost, "random" | "logger"> {
  readonly clock: Pick<Clock, "wallMs">;
}

export class Tokens {
  readonly #environment: Environment;
  readonly #path: string;
  /** By the hash of the token. */
  readonly #logins = new Map<string, Login>();
  readonly #logouts = new Set<string>();
  #loaded: Promise<void> | undefined;
  #saved: Promise<void> = Promise.resolve();
  #isSaveQueued = false;

  constructor(environment: Environment, dataDirectory: string) {
    this.#environment = environment;
    this.#path = join(dataDirectory, "console-logins.json");
  }

  /** Returns a new token, once it is saved. */
  async issue(user: string, credential: string, parent?: string): Promise<string> {
    await this.load();
    const logins = this.#logins;
    const token = newToken(this.#environment.random);
    const nowMs = this.#environment.clock.wallMs();
    for (const [key, login] of logins) if (isExpired(login, nowMs)) logins.delete(key);
    const byUse = [...logins].sort(([, a], [, b]) => a.usedMs - b.usedMs);
    const own = byUse.filter(([, login]) => login.user === user);
    const [evicted] = own.length >= MAX_PER_USER ? own : byUse.length >= MAX_IN_ALL ? byUse : [];
    if (evicted !== undefined) logins.delete(evicted[0]);
    const stamp = hashOf(token + saltOf(credential));
    logins.set(hashOf(token), {
      user,
      stamp,
      createdMs: nowMs,
      usedMs: nowMs,
      ...(parent !== undefined && { parent }),
    });
    await this.#save();
    return token;
  }

  /** Returns the token's user, unless it has expired, or the user was dropped or has a new password. */
  async userOf(token: string, credentialOf: (user: string) => string | undefined): Promise<string | undefined> {
    await this.load();
    const logins = this.#logins;
    const login = logins.get(hashOf(token));
    const nowMs = this.#environment.clock.wallMs();
    if (login === undefined || isExpired(login, nowMs)) return undefined;
    const credential = credentialOf(login.user);
    // The login is kept, because a node that has just started may not know the newest password yet.
    if (credential === undefined || login.stamp !== hashOf(token + saltOf(credential))) return undefined;
    if (nowMs - login.usedMs >= HOUR_MS) {
      login.usedMs = nowMs;
      void this.#save();
    }
    return login.user;
  }

  /** Lets a valid login last for `LIFETIME_MS` from now, even without use: a wall screen may be off over a weekend. */
  async renew(token: string): Promise<void> {
    await this.load();
    const logins = this.#logins;
    const login = logins.get(hashOf(token));
    const nowMs = this.#environment.clock.wallMs();
    if (login === undefined || isExpired(login, nowMs)) return;
    if (login.renewedMs !== undefined && nowMs - login.renewedMs < HOUR_MS) return;
    login.renewedMs = nowMs;
    await this.#save();
  }

  /** Returns false if this node has no such login. */
  async revoke(token: string): Promise<boolean> {
    await this.load();
    if (!this.#logins.delete(hashOf(token))) return false;
    await this.#save();
    return true;
  }

  /** By the hash of the token. It may include expired logins, and is empty before `load`. */
  get logins(): ReadonlyMap<string, Pick<Login, "parent">> {
    return this.#logins;
  }

  /** The hashes of the logins that still have to be dropped from the meta state. Empty before `load`. */
  get logouts(): ReadonlySet<string> {
    return this.#logouts;
  }

  /** Anybody can log out with an invented token, so those that are not known to be logins make room first. */
  async addLogout(hash: string, isLogin: (hash: string) => boolean): Promise<void> {
    await this.load();
    this.#logouts.add(hash);
    const evicted = this.#logouts.size > MAX_LOGOUTS ? this.#logouts.values().find((one) => !isLogin(one)) : undefined;
    if (evicted !== undefined) this.#logouts.delete(evicted);
    await this.#save();
  }

  async removeLogout(hash: string): Promise<void> {
    if (this.#logouts.delete(hash)) await this.#save();
  }

  /** Reads the file once. Never rejects. */
  load(): Promise<void> {
    this.#loaded ??= this.#read();
    return this.#loaded;
  }

  async #read(): Promise<void> {
    const { logger } = this.#environment;
    try {
      const saved = (await readSealedJson(createDisk(), this.#path)) as SavedLogins | undefined;
      for (const [hash, login] of saved?.logins ?? []) this.#logins.set(hash, login);
      for (const hash of saved?.logouts ?? []) this.#logouts.add(hash);
    } catch (error) {
      const reason = asRingtideError(error).message;
      logger.warn("failed to read the console logins: their users must log in again", { reason });
    }
  }

  /** Never rejects. Changes during a write share the next write. */
  #save(): Promise<void> {
    if (this.#isSaveQueued) return this.#saved;
    this.#isSaveQueued = true;
    this.#saved = this.#saved.then(async () => {
      this.#isSaveQueued = false;
      const disk = createDisk();
      const saved = { logins: [...this.#logins], ...(this.#logouts.size > 0 && { logouts: [...this.#logouts] }) };
      try {
        await writeFile(`${this.#path}.new`, sealedJson(saved), { mode: 0o600, flush: true });
        await disk.rename(`${this.#path}.new`, this.#path);
        // Otherwise a power failure could undo a logout.
        await disk.syncDir(dirname(this.#path));
      } catch (error) {
        this.#warn("failed to save the console logins: they end when this node stops", error);
        // The old file would bring revoked logins back.
        await disk
          .unlink(this.#path)
          .catch((thrown: unknown) => this.#warn("failed to remove the outdated console logins", thrown));
      }
    });
    return this.#saved;
  }

  #warn(message: string, error: unknown): void {
    this.#environment.logger.warn(message, { path: this.#path, reason: asRingtideError(error).message });
  }
}

function isExpired({ createdMs, usedMs, renewedMs }: Login, nowMs: number): boolean {
  // A login that was last used while the clocks were ahead would otherwise last until they get there.
  if (Math.max(usedMs, renewedMs ?? usedMs) - nowMs >= IDLE_MS) return true;
  if (renewedMs !== undefined) return nowMs - renewedMs >= LIFETIME_MS;
  return nowMs - usedMs >= IDLE_MS || nowMs - createdMs >= LIFETIME_MS;
}

export function newToken(random: Random): string {
  return Buffer.from(random.bytes(TOKEN_BYTES)).toString("base64url");
}

export function hashOf(text: string): string {
  return createHash("sha256").update(text).digest("base64url");
}

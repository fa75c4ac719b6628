/* The console's logins. They are saved, so that an open page continues after its node has restarted. */

import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { asRingtideError, type Clock, readSealedJson, saltOf, sealedJson } from "@ringtide/common";
import { createDisk } from "@ringtide/common/node";
import type { EndpointHost } from "@ringtide/session";

const HOUR_MS = 3_600_000;
const IDLE_MS = 24 * HOUR_MS;
export const LIFETIME_MS = 7 * 24 * HOUR_MS;
/** Beyond these limits, the least recently used login ends. */
const MAX_PER_USER = 20;
const MAX_IN_ALL = 1000;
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
}

interface Environment extends Pick<EndpointHost, "random" | "logger"> {
  readonly clock: Pick<Clock, "wallMs">;
}

export class Tokens {
  readonly #environment: Environment;
  readonly #path: string;
  /** By the hash of the token. Loaded on first use. */
  #logins: Promise<Map<string, Login>> | undefined;
  #saved: Promise<void> = Promise.resolve();
  #isSaveQueued = false;

  constructor(environment: Environment, dataDirectory: string) {
    this.#environment = environment;
    this.#path = join(dataDirectory, "console-logins.json");
  }

  /** Returns a new token, once it is saved. */
  async issue(user: string, credential: string): Promise<string> {
    const logins = await this.#loaded();
    const token = Buffer.from(this.#environment.random.bytes(TOKEN_BYTES)).toString("base64url");
    const nowMs = this.#environment.clock.wallMs();
    for (const [key, login] of logins) if (isExpired(login, nowMs)) logins.delete(key);
    const byUse = [...logins].sort(([, a], [, b]) => a.usedMs - b.usedMs);
    const own = byUse.filter(([, login]) => login.user === user);
    const [evicted] = own.length >= MAX_PER_USER ? own : byUse.length >= MAX_IN_ALL ? byUse : [];
    if (evicted !== undefined) logins.delete(evicted[0]);
    logins.set(hashOf(token), { user, stamp: hashOf(token + saltOf(credential)), createdMs: nowMs, usedMs: nowMs });
    await this.#save(logins);
    return token;
  }

  /** Returns the token's user, unless it has expired, or the user was dropped or has a new password. */
  async userOf(token: string, credentialOf: (user: string) => string | undefined): Promise<string | undefined> {
    const logins = await this.#loaded();
    const login = logins.get(hashOf(token));
    const nowMs = this.#environment.clock.wallMs();
    if (login === undefined || isExpired(login, nowMs)) return undefined;
    const credential = credentialOf(login.user);
    // The login is kept, because a node that has just started may not know the newest password yet.
    if (credential === undefined || login.stamp !== hashOf(token + saltOf(credential))) return undefined;
    if (nowMs - login.usedMs >= HOUR_MS) {
      login.usedMs = nowMs;
      void this.#save(logins);
    }
    return login.user;
  }

  /** Lets a valid login last for `LIFETIME_MS` from now, even without use: a wall screen may be off over a weekend. */
  async renew(token: string): Promise<void> {
    const logins = await this.#loaded();
    const login = logins.get(hashOf(token));
    const nowMs = this.#environment.clock.wallMs();
    if (login === undefined || isExpired(login, nowMs)) return;
    if (login.renewedMs !== undefined && nowMs - login.renewedMs < HOUR_MS) return;
    login.renewedMs = nowMs;
    await this.#save(logins);
  }

  async revoke(token: string): Promise<void> {
    const logins = await this.#loaded();
    if (logins.delete(hashOf(token))) await this.#save(logins);
  }

  #loaded(): Promise<Map<string, Login>> {
    this.#logins ??= this.#load();
    return this.#logins;
  }

  async #load(): Promise<Map<string, Login>> {
    const { logger } = this.#environment;
    try {
      const saved = await readSealedJson(createDisk(), this.#path);
      if (saved === undefined) logger.info("found no saved console logins", { path: this.#path });
      return new Map(saved?.["logins"] as [string, Login][] | undefined);
    } catch (error) {
      const reason = asRingtideError(error).message;
      logger.warn("failed to read the console logins: their users must log in again", { reason });
      return new Map();
    }
  }

  /** Never rejects. Changes during a write share the next write. */
  #save(logins: ReadonlyMap<string, Login>): Promise<void> {
    if (this.#isSaveQueued) return this.#saved;
    this.#isSaveQueued = true;
    this.#saved = this.#saved.then(async () => {
      this.#isSaveQueued = false;
      const disk = createDisk();
      try {
        await writeFile(`${this.#path}.new`, sealedJson({ logins: [...logins] }), { mode: 0o600, flush: true });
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

function hashOf(text: string): string {
  return createHash("sha256").update(text).digest("base64url");
}

import { type ClusterApi, ROOT_USER, requireFeature } from "@ringtide/cluster";
import {
  counted,
  newToken,
  type Passwords,
  type Random,
  type RequestId,
  RingtideError,
  randomId,
  saltOf,
} from "@ringtide/common";
import { plainNote, type ResultSet } from "@ringtide/query";
import { formatTimestamp } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import type { Session } from "../session.ts";
import { showRows } from "../show-rows.ts";
import type { StatementOf } from "./needs.ts";
import type { Principal } from "./principal.ts";

export interface TokenStatementsOptions {
  readonly cluster: ClusterApi;
  readonly passwords: Passwords;
  readonly random: Random;
}

/** Executes CREATE TOKEN, DROP TOKEN and SHOW TOKENS. The caller checks MODIFY_PASSWORD for those of other users. */
export class TokenStatements {
  readonly #options: TokenStatementsOptions;

  constructor(options: TokenStatementsOptions) {
    this.#options = options;
  }

  /** Returns the only copy of the token. */
  async create({ principal, zone }: Session, statement: StatementOf<"createToken">): Promise<ResultSet> {
    const { cluster, passwords, random } = this.#options;
    const { name, lifetimeMs } = statement;
    const user = ownerIn(statement, principal);
    requirePasswordLogIn(principal, "create tokens");
    await requireFeature(cluster, "tokens", "tokens can be created");
    await cluster.time.known;
    const token = newToken(random);
    const createdMs = Math.floor(cluster.time.nowMs);
    const expiresMs = lifetimeMs === undefined ? undefined : createdMs + lifetimeMs;
    const credential = user === principal.name ? principal.credential : undefined;
    // With the client's request id, its retry would get the first outcome, and show a value that was never stored.
    const request = { session: randomId(random), sequence: 1, acknowledged: 0, retry: false };
    await cluster.coordinator.writeMeta(request, {
      kind: "createToken",
      user,
      name,
      hash: passwords.hashOfToken(token),
      createdMs,
      ...(expiresMs !== undefined && { expiresMs }),
      ...(credential !== undefined && { salt: saltOf(credential) }),
    });
    const rows = showRows(["token", DataType.TEXT, [token]], ["expires", DataType.TEXT, [timeText(expiresMs, zone)]]);
    return { ...rows, notes: [plainNote("store the token now: it cannot be shown again")] };
  }

  async drop(
    { principal }: Session,
    request: RequestId | undefined,
    statement: StatementOf<"dropToken">,
  ): Promise<{ readonly affected: number }> {
    const { cluster } = this.#options;
    const user = ownerIn(statement, principal);
    await requireFeature(cluster, "tokens", "tokens can be dropped");
    const { affected } = await cluster.coordinator.writeMeta(request, {
      kind: "dropToken",
      user,
      name: statement.name,
    });
    return { affected };
  }

  /** Without FOR USER, it lists all tokens that the caller may drop. */
  show({ principal, zone }: Session, statement: StatementOf<"showTokens">): ResultSet {
    const { metaState, time } = this.#options.cluster;
    const { access } = metaState;
    const owner = ownerIn(statement, principal);
    if (!access.hasUser(owner)) throw new RingtideError("ACCESS_NOT_FOUND", `there is no user ${owner}`);
    const listsAll = statement.user === undefined && access.may(principal.name, "MODIFY_PASSWORD");
    const tokens = (listsAll ? access.tokens.all : access.tokens.of(owner))
      .filter(({ user }) => user !== ROOT_USER || principal.name === ROOT_USER)
      .toSorted((a, b) => compare(a.user, b.user) || compare(a.name, b.name));
    const { nowMs } = time;
    return showRows(
      ["user", DataType.TEXT, tokens.map(({ user }) => user)],
      ["name", DataType.TEXT, tokens.map(({ name }) => name)],
      ["created", DataType.TEXT, tokens.map(({ createdMs }) => timeText(createdMs, zone))],
      ["expires", DataType.TEXT, tokens.map(({ expiresMs }) => timeText(expiresMs, zone))],
      ["state", DataType.TEXT, tokens.map(({ hash }) => (access.tokens.isValid(hash, nowMs) ? "valid" : "expired"))],
    );
  }

  /** Somebody who replaces a leaked password may expect that this locks everybody out. */
  notesOnNewPassword(user: string): readonly string[] {
    const { metaState, time } = this.#options.cluster;
    const { tokens } = metaState.access;
    const { length } = tokens.of(user).filter(({ hash }) => tokens.isValid(hash, time.nowMs));
    if (length === 0) return [];
    return [
      `user ${user} still has ${counted(length, "valid token")}: if the old password has leaked, check SHOW TOKENS and use DROP TOKEN`,
    ];
  }
}

/** Otherwise whoever has a token could keep the user's access after it has expired or was dropped. */
export function requirePasswordLogIn({ token }: Principal, action: string): void {
  if (token?.name === undefined) return;
  throw new RingtideError("NO_PERMISSION", `a login with a token cannot ${action}: log in with a password`);
}

/** Only root manages root's tokens. Otherwise a user with MODIFY_PASSWORD could become root. */
function ownerIn({ user }: { readonly user: string | undefined }, { name }: Principal): string {
  if (user !== ROOT_USER || name === ROOT_USER) return user ?? name;
  throw new RingtideError("NO_PERMISSION", "only the user root may manage the tokens of root");
}

function timeText(ms: number | undefined, zone: string): string {
  return ms === undefined ? "never" : formatTimestamp(BigInt(ms), "ms", zone);
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

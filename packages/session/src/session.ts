import { type RequestId, RingtideError } from "@ringtide/common";
import type { Principal } from "./access/principal.ts";
import type { Dialect, DialectName } from "./dialects/dialect.ts";
import { DIALECTS } from "./dialects/index.ts";
import type { Numbering } from "./requests.ts";

/** What one client has open on this node. The client chooses the id, and uses the same one on every node. */
export class Session {
  readonly id: number;
  /** Renewed when the client logs in again. */
  principal: Principal;
  readonly dialect: Dialect;
  #zone: string;
  #sequence = 0;
  #lastStatementId = 0;
  /** Starts ahead, because the client may come from another node. */
  #changes = 1;
  #appliedChanges = 0;
  lastUsedMs: number;
  readonly #statements = new Map<number, AbortController>();

  constructor({ session, principal, zone, dialect = "ringtide" }: OpenRequest, nowMs: number) {
    this.id = session;
    this.principal = principal;
    this.dialect = DIALECTS[dialect];
    this.#zone = checkZone(zone);
    this.lastUsedMs = nowMs;
  }

  get zone(): string {
    return this.#zone;
  }

  /** CONFIG_INVALID_VALUE when there is no such time zone. */
  setZone(zone: string): void {
    this.#zone = checkZone(zone);
  }

  get running(): number {
    return this.#statements.size;
  }

  request(numbering: Numbering | undefined): RequestId | undefined {
    if (numbering === undefined || numbering.sequence === 0) return undefined;
    const { sequence, acknowledged, retry } = numbering;
    if (acknowledged >= sequence) {
      throw new RingtideError(
        "SEQUENCE_INVALID",
        `request ${sequence} says that ${acknowledged} were answered already`,
      );
    }
    return { session: this.id, sequence, acknowledged, retry };
  }

  /** The number of the next request, for a door whose clients neither number theirs nor repeat them. */
  nextRequest(): RequestId {
    const sequence = ++this.#sequence;
    return { session: this.id, sequence, acknowledged: sequence - 1, retry: false, waitsForRoom: true };
  }

  /** Counts the occasions on which the client may have changed the meta state. */
  get changes(): number {
    return this.#changes;
  }

  /** True when this node may not have applied all of those changes. */
  get mayBeAhead(): boolean {
    return this.#appliedChanges < this.#changes;
  }

  noteChange(): void {
    this.#changes++;
  }

  /** Clients number their statements, so a gap shows that some went to other nodes. */
  noteStatement(statementId: number): void {
    if (statementId !== this.#lastStatementId + 1) this.noteChange();
    this.#lastStatementId = statementId;
  }

  caughtUpTo(changes: number): void {
    this.#appliedChanges = Math.max(this.#appliedChanges, changes);
  }

  /** Registers a statement so that it can be cancelled. The query gate limits how many there are. */
  begin(statementId: number, abort: AbortController): void {
    if (this.#statements.has(statementId)) {
      throw new RingtideError("SEQUENCE_INVALID", `statement ${statementId} of this session runs already`);
    }
    this.#statements.set(statementId, abort);
  }

  end(statementId: number): void {
    this.#statements.delete(statementId);
  }

  /** Throws STATEMENT_UNKNOWN when the statement does not run. */
  cancel(statementId: number): void {
    const abort = this.#statements.get(statementId);
    if (abort === undefined)
      throw new RingtideError("STATEMENT_UNKNOWN", `no statement ${statementId} runs in this session`);
    abort.abort(new RingtideError("QUERY_CANCELLED", `statement ${statementId} was cancelled`));
  }

  cancelAll(): void {
    for (const abort of this.#statements.values())
      abort.abort(new RingtideError("QUERY_CANCELLED", "the session was closed"));
    this.#statements.clear();
  }
}

export interface OpenRequest {
  readonly session: number;
  readonly principal: Principal;
  /** Empty: the node's time zone. */
  readonly zone: string;
  /** Left out: our own. */
  readonly dialect?: DialectName;
}

function checkZone(zone: string): string {
  try {
    new Intl.DateTimeFormat("en", { timeZone: zone });
  } catch {
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `'${zone}' is no time zone: use an IANA name or an offset like +08:00`,
    );
  }
  return zone;
}

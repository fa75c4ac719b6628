import { ByteCache, type RequestId, RingtideError } from "@ringtide/common";
import type { Principal } from "./access/principal.ts";
import type { Dialect, DialectName } from "./dialects/dialect.ts";
import { DIALECTS } from "./dialects/index.ts";
import type { Numbering } from "./requests.ts";

/** One client's state on this node. The client chooses the id, and uses the same one on every node. */
export class Session {
  readonly id: number;
  /** Renewed when the client logs in again. */
  principal: Principal;
  /** See `OpenRequest`. The latest login replaces it. */
  holder: string | undefined;
  readonly dialect: Dialect;
  #zone: string;
  #sequence = 0;
  #lastStatementId = 0;
  /** Starts at 1, because the client may have made changes through another node. */
  #changes = 1;
  #appliedChanges = 0;
  lastUsedMs: number;
  readonly #statements = new Map<number, AbortController>();

  constructor({ session, principal, holder, zone, dialect = "ringtide" }: OpenRequest, nowMs: number) {
    this.id = session;
    this.principal = principal;
    this.holder = holder;
    this.dialect = DIALECTS[dialect];
    this.#zone = checkZone(zone);
    this.lastUsedMs = nowMs;
  }

  get zone(): string {
    return this.#zone;
  }

  /** Throws CONFIG_INVALID_VALUE for an unknown time zone. */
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
        `request ${sequence} acknowledges request ${acknowledged}, which is not an earlier one`,
      );
    }
    return { session: this.id, sequence, acknowledged, retry };
  }

  /** Numbers the next request, for listeners whose clients neither number nor retry their requests. */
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

  /** Registers a statement so that it can be canceled. The query gate limits their number. */
  begin(statementId: number, abort: AbortController): void {
    if (this.#statements.has(statementId)) {
      throw new RingtideError("SEQUENCE_INVALID", `statement ${statementId} of this session is already running`);
    }
    this.#statements.set(statementId, abort);
  }

  end(statementId: number): void {
    this.#statements.delete(statementId);
  }

  /** Throws STATEMENT_UNKNOWN if the statement is not running. */
  cancel(statementId: number): void {
    const abort = this.#statements.get(statementId);
    if (abort === undefined)
      throw new RingtideError("STATEMENT_UNKNOWN", `statement ${statementId} is not running in this session`);
    abort.abort(new RingtideError("QUERY_CANCELLED", `statement ${statementId} was canceled`));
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
  /**
   * Identifies the client that has logged in, if clients refer to the session by its id. Only calls with the same holder
   * find the session. Listeners that choose the id themselves have none.
   */
  readonly holder?: string;
  /** Empty selects the node's time zone. */
  readonly zone: string;
  /** The SQL dialect. Default: Ringtide's own. */
  readonly dialect?: DialectName;
}

/** Each HTTP request has a session, and creating a format takes a fifth of the time of a small query. */
const VALID_ZONES = new ByteCache<true>(16_384);

function checkZone(zone: string): string {
  if (VALID_ZONES.get(zone) !== undefined) return zone;
  try {
    new Intl.DateTimeFormat("en", { timeZone: zone });
  } catch {
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `'${zone}' is not a time zone: use an IANA name or an offset like +08:00`,
    );
  }
  VALID_ZONES.put(zone, true, 0);
  return zone;
}

import { type EndpointName, RingtideError } from "@ringtide/common";
import {
  DIALECTS,
  type Dialect,
  type DialectName,
  type EndpointHost,
  type Principal,
  type WriteSender,
} from "@ringtide/session";
import { ClientSession } from "./client-session.ts";
import type { OpenSessionRequest } from "./generated/messages.ts";
import { notLoggedIn, Statuses } from "./status.ts";

export interface EndpointOptions extends Pick<EndpointHost, "clock" | "random" | "logger" | "calls" | "serving"> {
  /** The port that the client connected to. Default: the IoTDB port. */
  readonly endpoint?: EndpointName;
  /** Whether the response to a write may name the leader of the device. Default: true. */
  readonly redirects?: boolean;
  readonly maxConnections: number;
  readonly maxMessageBytes: number;
  /** The logins on this node's IoTDB connections, earliest first. */
  readonly logIns: () => readonly LogIn[];
}

export interface LogIn {
  readonly user: string;
  /** The client's address, as `host:port`. */
  readonly from: string;
  /** The login time, by the node's wall clock. */
  readonly sinceMs: number;
}

/** Maps the version that a client reports to its dialect. A client that reports none is 0.12 or older. */
const NAMES = { V_0_12: "iotdb-0.12", V_0_13: "iotdb-0.13", V_1_0: "iotdb-1" } as const;

/** One client's connection. It has one session at a time, which ends with it. */
export class ClientConnection {
  readonly options: EndpointOptions;
  readonly #from: string;
  readonly #gone = new AbortController();
  #lastSender: WriteSender | undefined;
  #session: ClientSession | undefined;
  /** The dialect that the last login requested, even if it was refused. */
  #asked: DialectName = "iotdb-0.12";
  #knowsLaterTypes = false;
  #sinceMs = 0;

  /** `from` is the client's address, as `host:port`. */
  constructor(options: EndpointOptions, from: string) {
    this.options = options;
    this.#from = from;
  }

  /** Logs in and returns the session id. Later calls use this session, whatever id they carry. */
  async open({ user = "", password = "", zone, configuration }: OpenSessionRequest): Promise<bigint> {
    this.#asked = dialectOf(configuration?.get("version") ?? "V_0_12");
    if (configuration?.get("sql_dialect") === "table")
      throw new RingtideError("UNSUPPORTED", "the table model is not supported: use sql_dialect=tree");
    // Clients of 1.x and 2.x report the same version, but only 2.x sends `sql_dialect`.
    this.#knowsLaterTypes = configuration?.has("sql_dialect") === true;
    const { sessions } = this.options.serving();
    const { endpoint = "iotdb" } = this.options;
    const principal = await sessions.logIn({ user, password, from: this.#from, endpoint, servedBy: "iotdb" });
    this.#sinceMs = Math.floor(this.options.clock.wallMs());
    return BigInt(this.#start(principal, ownZone(zone), this.#asked).session.id);
  }

  #start(principal: Principal, zone: string, dialect: DialectName): ClientSession {
    this.close();
    this.#session = new ClientSession({
      sessions: this.options.serving().sessions,
      cluster: () => this.options.serving().cluster.record,
      knowsLaterTypes: this.#knowsLaterTypes,
      random: this.options.random,
      clock: this.options.clock,
      request: { principal, zone, dialect },
      gone: this.#gone.signal,
    });
    return this.#session;
  }

  /** Switches to the 1.0 dialect. Some later clients omit their version on reconnect, but their V2 calls reveal it. */
  hasLaterRelease(): void {
    if (this.#session?.dialect.name !== "iotdb-0.12") return;
    this.#start(this.#session.principal, this.#session.zone, "iotdb-1");
  }

  get session(): ClientSession {
    if (this.#session === undefined) throw notLoggedIn();
    return this.#session;
  }

  /** The gate tells senders apart by identity, so this changes only when another user logs in. */
  get #sender(): WriteSender {
    const user = this.session.principal.name;
    if (this.#lastSender?.user !== user)
      this.#lastSender = { user, protocol: "iotdb", abandoned: () => this.#gone.signal };
    return this.#lastSender;
  }

  /** Runs an insert call when the node has capacity for it. */
  admit<T>(bytes: number, act: () => Promise<T>): Promise<T> {
    return this.options.serving().sessions.writeGate.run(this.#sender, bytes, act);
  }

  /** Like `admit`, for statements that may be inserts. */
  admitSql<T>(statements: readonly string[], act: () => Promise<T>): Promise<T> {
    this.requireLogIn();
    return this.options.serving().sessions.writeGate.runSql(this.#sender, statements, act);
  }

  requireLogIn(): void {
    if (this.#session === undefined) throw notLoggedIn();
  }

  get logIn(): LogIn | undefined {
    return this.#session && { user: this.#session.principal.name, from: this.#from, sinceMs: this.#sinceMs };
  }

  get isLoggedIn(): boolean {
    return this.#session !== undefined;
  }

  /** The dialect of the responses to this client. */
  get dialect(): Dialect {
    return this.#session?.dialect ?? DIALECTS[this.#asked];
  }

  get statuses(): Statuses {
    return new Statuses(this.dialect.name);
  }

  close(): void {
    this.#session?.close();
    this.#session = undefined;
  }

  /** Ends the queries and frees the resources of a client that has disconnected. */
  end(): void {
    this.#gone.abort();
    this.close();
  }
}

function dialectOf(version: string): DialectName {
  return Object.hasOwn(NAMES, version) ? NAMES[version as keyof typeof NAMES] : "iotdb-1";
}

/** Converts Java's time zone names for offsets, such as `Z`, `GMT+08:00` and `UTC+8`. */
export function ownZone(zone: string): string {
  if (zone === "Z") return "UTC";
  const offset = /^(?:GMT|UTC|UT)([+-])(\d{1,2})(?::?(\d{2}))?$/.exec(zone);
  if (offset === null) return zone;
  const [, sign = "", hours = "", minutes = "00"] = offset;
  return `${sign}${hours.padStart(2, "0")}:${minutes}`;
}

import { type ClientHttp2Session, type ClientSessionOptions, connect, type Settings } from "node:http2";
import { connect as connectTcp, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import {
  type Address,
  addressText,
  asRingtideError,
  keyError,
  type Logger,
  msText,
  type PeerKey,
  RingtideError,
} from "@ringtide/common";
import { resetIfOnServerPort } from "./busy-ports.ts";
import { type CallTls, isNodeTls, type NodeTls, tlsError } from "./call-tls.ts";
import { certificateHandshake, type Handshake, keyHandshake } from "./handshakes.ts";
import type { LogLimit } from "./log-limit.ts";
import {
  MAX_CALLS_PER_CONNECTION,
  MAX_SESSION_MEMORY_MB,
  PortSetting,
  TCP_PROBE_AFTER_MS,
  WINDOW_BYTES,
} from "./settings.ts";
import { announcedTls } from "./tls-announcement.ts";

/** The target and options of a connection attempt. */
export interface Dialling {
  readonly address: Address;
  /** The address for messages. */
  readonly peer: string;
  readonly timeoutMs: number;
  /** See `ConnectOptions`. */
  readonly tcpTimeoutMs?: number | undefined;
  /** The TLS settings, or undefined for a plaintext connection. */
  readonly tls: CallTls | undefined;
  /** See `NetOptions`. */
  readonly ownPorts?: readonly number[] | undefined;
  readonly logger: Logger;
  readonly logLimit: LogLimit;
}

export interface Dialled {
  readonly session: ClientHttp2Session;
  /** The TLS socket, or undefined for a plaintext connection. */
  readonly socket: TLSSocket | undefined;
  /** The peer's HTTP/2 settings. */
  readonly settings: Settings;
  /** The pre-shared key that the peer has proved, if any. */
  readonly keyId?: string;
}

const SESSION_OPTIONS: ClientSessionOptions = {
  settings: { initialWindowSize: WINDOW_BYTES, enablePush: false },
  peerMaxConcurrentStreams: MAX_CALLS_PER_CONNECTION,
  maxSessionMemory: MAX_SESSION_MEMORY_MB,
};

/** Opens an HTTP/2 session that the peer has accepted. Fails with NET_UNREACHABLE or TLS_FAILED. */
export async function dial(how: Dialling, key: PeerKey | undefined): Promise<Dialled> {
  if (key !== undefined) return dialWithKey(how, key);
  const { tls } = how;
  if (tls === undefined) return dialOnce(how, undefined);
  if (isNodeTls(tls) && tls.isOptional) return dialEither(how, tls);
  try {
    return await dialOnce(how, certificateHandshake(how, tls));
  } catch (error) {
    throw await explained(how, tls, asRingtideError(error));
  }
}

async function dialWithKey(how: Dialling, key: PeerKey): Promise<Dialled> {
  try {
    return { ...(await dialOnce(how, keyHandshake(how, key))), keyId: key.id };
  } catch (thrown) {
    const error = asRingtideError(thrown);
    const settings = await settingsAfterCutOff(how, error);
    const lacksKeys = settings !== undefined && settings.customSettings?.[PortSetting.acceptsKeys] === undefined;
    throw lacksKeys ? keyError(how.peer, "unsupported") : error;
  }
}

/** Uses TLS if the peer supports it. Only the HTTP/2 settings are sent before that is known. */
async function dialEither(how: Dialling, tls: NodeTls): Promise<Dialled> {
  const plain = await dialOnce(how, undefined);
  const announced = announcedTls(plain.settings);
  if (announced === "none") return plain;
  try {
    const secure = await dialOnce(how, certificateHandshake(how, tls));
    plain.session.close();
    return secure;
  } catch (error) {
    const reason = asRingtideError(error).message;
    if (how.logLimit.take())
      how.logger.warn("TLS connection to a peer that supports TLS failed", {
        peer: how.peer,
        reason,
        instead: announced === "required" ? "none" : "plain",
      });
    // While the cluster migrates to TLS, a bad certificate must not disconnect a node.
    if (announced === "optional" && !plain.session.destroyed) return plain;
    plain.session.close();
    throw error;
  }
}

/** What a single connection attempt needs. */
type Target = Pick<Dialling, "address" | "peer" | "timeoutMs" | "tcpTimeoutMs" | "ownPorts">;

/**
 * A peer that does not know a kind of TLS simply closes the connection, as a stopping one does. Reads its settings in
 * plaintext to tell which, and makes no call. `openTunnel` provides the connection if the peer is behind a proxy.
 */
async function settingsAfterCutOff(
  how: Target,
  error: RingtideError,
  openTunnel?: () => Promise<Socket>,
): Promise<Settings | undefined> {
  if (error.details["isCutOff"] !== true) return undefined;
  try {
    const { session, settings } = await dialOnce(how, undefined, await openTunnel?.());
    session.close();
    return settings;
  } catch {
    return undefined; // plaintext fails too, so the first error is more useful
  }
}

/** Returns a clearer error if the peer does not use TLS. */
export async function explained(
  how: Target,
  tls: CallTls,
  error: RingtideError,
  openTunnel?: () => Promise<Socket>,
): Promise<RingtideError> {
  const settings = await settingsAfterCutOff(how, error, openTunnel);
  if (settings === undefined || announcedTls(settings) !== "none") return error;
  return tlsError(tls, `${how.peer} does not use TLS: connect without it, or set tls on the node`);
}

function unreachable({ peer }: Target, why: string, details = {}): RingtideError {
  return new RingtideError("NET_UNREACHABLE", `${peer} ${why}`, { details });
}

function silent(target: Target, ms: number): RingtideError {
  return unreachable(target, `did not accept a connection within ${msText(ms)}`, { isSilent: true });
}

/** Opens the TCP connection, and calls one of the two functions. */
function openTcp(target: Target, connected: () => void, failed: (error: RingtideError) => void): Socket {
  const { address, tcpTimeoutMs, ownPorts } = target;
  const { host, port } = address;
  const tcp = connectTcp({ host, port, noDelay: true, keepAlive: true, keepAliveInitialDelay: TCP_PROBE_AFTER_MS });
  let timer: PatientTimer | undefined;
  // The name lookup comes before this event, and may take longer.
  tcp.on("connectionAttempt", () => {
    timer?.cancel();
    if (tcpTimeoutMs !== undefined) timer = new PatientTimer(tcpTimeoutMs, () => failed(silent(target, tcpTimeoutMs)));
  });
  const onError = (error: NodeJS.ErrnoException): void =>
    failed(unreachable(target, `cannot be reached: ${error.message}`, { errno: error.code }));
  tcp.on("error", onError);
  tcp.once("close", () => timer?.cancel());
  tcp.once("connect", () => {
    timer?.cancel();
    const reason = resetIfOnServerPort(tcp, ownPorts);
    if (reason !== undefined)
      return failed(unreachable(target, `cannot be reached: ${reason}`, { errno: "ECONNREFUSED" }));
    try {
      connected(); // throws for a host that is not valid in a URL, and for invalid TLS settings
      tcp.off("error", onError);
    } catch (error) {
      failed(asRingtideError(error));
    }
  });
  return tcp;
}

/** One connection, plain or over TLS. */
function dialOnce(target: Target, handshake: Handshake | undefined, tunnel?: Socket): Promise<Dialled> {
  const { address, timeoutMs } = target;
  return new Promise((resolve, reject) => {
    let session: ClientHttp2Session | undefined;
    let socket: TLSSocket | undefined;
    const give = (error: RingtideError): void => {
      timer.cancel();
      session?.destroy();
      socket?.destroy();
      if (session === undefined && socket === undefined) tcp.destroy();
      reject(error);
    };
    const fail = (why: string, details = {}): void => give(unreachable(target, why, details));
    const begin = (): void => {
      session = openSession(addressText(address), socket, tcp);
      // When the session is open, these events no longer matter here: each call notices them itself.
      session.on("error", (error: NodeJS.ErrnoException) =>
        fail(`cannot be reached: ${error.message}`, { errno: error.code }),
      );
      session.on("close", () =>
        socket === undefined ? fail("closed the connection", { closedByPeer: true }) : fail(CLOSED_AFTER_HANDSHAKE),
      );
      // TLS sockets stay half-open, so the session does not close when the peer refuses our certificate.
      const onEnd = (): void => fail(CLOSED_AFTER_HANDSHAKE);
      socket?.once("end", onEnd);
      // Wait for the peer's settings before sending anything, because a hung process accepts connections too.
      session.once("remoteSettings", (settings) => {
        timer.cancel();
        socket?.off("end", onEnd);
        if (session !== undefined) resolve({ session, socket, settings });
      });
    };
    const connected = (): void => {
      if (handshake === undefined) begin();
      else socket = openTls(tcp, handshake, begin, give);
    };
    const tcp = tunnel ?? openTcp(target, connected, give);
    const timer = new PatientTimer(timeoutMs, () => give(silent(target, timeoutMs)));
    if (tunnel !== undefined) connected();
  });
}

const TIMER_STEPS = 10;

/**
 * A timer that counts its delay in steps. While this process is stalled, at most one step elapses, so a response that
 * arrived meanwhile is read before the timer fires.
 */
export class PatientTimer {
  #handle: NodeJS.Timeout;

  constructor(delayMs: number, callback: () => void) {
    const next = (steps: number): NodeJS.Timeout =>
      setTimeout(() => {
        if (steps === 1) callback();
        else this.#handle = next(steps - 1);
      }, delayMs / TIMER_STEPS);
    this.#handle = next(TIMER_STEPS);
  }

  cancel(): void {
    clearTimeout(this.#handle);
  }
}

export const CLOSED_AFTER_HANDSHAKE = "closed the connection after the TLS handshake: its log says why";

function openSession(peer: string, socket: TLSSocket | undefined, tcp: Socket): ClientHttp2Session {
  const options = { ...SESSION_OPTIONS, remoteCustomSettings: Object.values(PortSetting) };
  if (socket === undefined) return connect(`http://${peer}`, { ...options, createConnection: () => tcp });
  return connect(`https://${peer}`, { ...options, createConnection: () => socket });
}

function openTls(
  tcp: Socket,
  handshake: Handshake,
  secured: () => void,
  failed: (error: RingtideError) => void,
): TLSSocket {
  // The TLS socket inherits this. `OpenSession` says why it is needed.
  tcp.allowHalfOpen = true;
  const socket = handshake.begin(tcp);
  // Keep this handler after the handshake, because the peer verifies our certificate only once our side has finished.
  socket.on("error", (error) => failed(handshake.errorOf(error)));
  socket.once("secureConnect", () => {
    const refusal = handshake.refusalOf(socket);
    if (refusal === undefined) secured();
    else failed(refusal);
  });
  return socket;
}

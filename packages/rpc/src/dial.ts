import { type ClientHttp2Session, type ClientSessionOptions, connect, type Settings } from "node:http2";
import { connect as connectTcp, type Socket } from "node:net";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { type Address, addressText, asRingtideError, type Logger, msText, RingtideError } from "@ringtide/common";
import { resetIfOnServerPort } from "./busy-ports.ts";
import { type CallTls, certificateProblem, isNodeTls, type NodeTls, tlsError, tlsOptions } from "./call-tls.ts";
import type { LogLimit } from "./log-limit.ts";
import {
  MAX_CALLS_PER_CONNECTION,
  MAX_SESSION_MEMORY_MB,
  PortSetting,
  TCP_PROBE_AFTER_MS,
  WINDOW_BYTES,
} from "./settings.ts";
import { announcedTls } from "./tls-announcement.ts";
import { handshakeText } from "./tls-server.ts";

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
}

const SESSION_OPTIONS: ClientSessionOptions = {
  settings: { initialWindowSize: WINDOW_BYTES, enablePush: false },
  peerMaxConcurrentStreams: MAX_CALLS_PER_CONNECTION,
  maxSessionMemory: MAX_SESSION_MEMORY_MB,
};

/** Opens an HTTP/2 session that the peer has accepted. Fails with NET_UNREACHABLE or TLS_FAILED. */
export async function dial(how: Dialling): Promise<Dialled> {
  const { tls } = how;
  if (tls === undefined) return dialOnce(how, undefined);
  if (isNodeTls(tls) && tls.isOptional) return dialEither(how, tls);
  try {
    return await dialOnce(how, tls);
  } catch (error) {
    throw await explained(how, tls, asRingtideError(error));
  }
}

/** Uses TLS if the peer supports it. Only the HTTP/2 settings are sent before that is known. */
async function dialEither(how: Dialling, tls: NodeTls): Promise<Dialled> {
  const plain = await dialOnce(how, undefined);
  const announced = announcedTls(plain.settings);
  if (announced === "none") return plain;
  try {
    const secure = await dialOnce(how, tls);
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
 * A peer without TLS simply closes the connection. Probes in plaintext to detect that and return a clearer error.
 * `openTunnel` provides the connection if the peer is behind a proxy.
 */
export async function explained(
  how: Target,
  tls: CallTls,
  error: RingtideError,
  openTunnel?: () => Promise<Socket>,
): Promise<RingtideError> {
  if (error.details["isCutOff"] !== true) return error;
  try {
    const { session, settings } = await dialOnce(how, undefined, await openTunnel?.());
    session.close();
    if (announcedTls(settings) !== "none") return error;
  } catch {
    return error; // plaintext fails too, so the first error is more useful
  }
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
function dialOnce(target: Target, tls: CallTls | undefined, tunnel?: Socket): Promise<Dialled> {
  const { address, peer, timeoutMs } = target;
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
      if (tls === undefined) {
        begin();
        return;
      }
      socket = openTls(tcp, tls, address, {
        secured(problem) {
          if (isNodeTls(tls)) tls.certificates.recordVerification(address, problem);
          if (problem === undefined) begin();
          else give(tlsError(tls, `${peer} is not trusted: ${problem}`));
        },
        failed: (error) => give(handshakeError(tls, peer, error)),
      });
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

interface Handshake {
  /** Receives the problem with the peer's certificate, if any. */
  secured(problem: string | undefined): void;
  failed(error: NodeJS.ErrnoException): void;
}

function openTls(tcp: Socket, tls: CallTls, address: Address, { secured, failed }: Handshake): TLSSocket {
  // The TLS socket inherits this. `OpenSession` says why it is needed.
  tcp.allowHalfOpen = true;
  const socket = connectTls({ ...tlsOptions(tls, address), socket: tcp });
  // Keep this handler after the handshake, because the peer verifies our certificate only once our side has finished.
  socket.on("error", failed);
  socket.once("secureConnect", () => secured(certificateProblem(tls, address, socket)));
  return socket;
}

export function handshakeError(tls: CallTls, peer: string, error: NodeJS.ErrnoException): RingtideError {
  const { code = "" } = error;
  // Only a peer that speaks TLS sends an alert.
  if (code.includes("ALERT")) return tlsError(tls, `${peer} refuses the TLS connection: ${handshakeText(error)}`);
  // Ports without TLS close the connection, or answer in their own protocol.
  const isCutOff = ["ECONNRESET", "EPIPE", "ERR_SSL_WRONG_VERSION_NUMBER"].includes(code);
  const text = `${peer} cannot be reached: ${handshakeText(error)}`;
  return new RingtideError("NET_UNREACHABLE", text, { details: { isCutOff, errno: error.code } });
}

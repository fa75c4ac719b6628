import { type ClientHttp2Session, type ClientSessionOptions, connect, type Settings } from "node:http2";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { type Address, asRingtideError, type Logger, msText, RingtideError } from "@ringtide/common";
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

/** Where to, and how. */
export interface Dialling {
  readonly address: Address;
  /** The address for messages. */
  readonly peer: string;
  readonly timeoutMs: number;
  /** Undefined: plain. */
  readonly tls: CallTls | undefined;
  readonly logger: Logger;
  readonly logLimit: LogLimit;
}

export interface Dialled {
  readonly session: ClientHttp2Session;
  /** Undefined for a plain connection. */
  readonly socket: TLSSocket | undefined;
  /** What the peer said of itself. */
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

/** Uses TLS if the peer has it. Nothing but the settings of the connection is sent before that is known. */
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
      how.logger.warn("no TLS to another node, although it has TLS", {
        peer: how.peer,
        reason,
        instead: announced === "required" ? "none" : "plain",
      });
    // While the cluster changes to TLS, a wrong certificate must not cut off a node.
    if (announced === "optional" && !plain.session.destroyed) return plain;
    plain.session.close();
    throw error;
  }
}

/** A peer without TLS just closes the connection. If that is the reason, the error says so. */
async function explained(how: Dialling, tls: CallTls, error: RingtideError): Promise<RingtideError> {
  if (error.details["isCutOff"] !== true) return error;
  try {
    const { session, settings } = await dialOnce(how, undefined);
    session.close();
    if (announcedTls(settings) !== "none") return error;
  } catch {
    return error; // it takes no plain connection either, so the first error says more
  }
  return tlsError(tls, `${how.peer} does not use TLS: connect without it, or set tls at the node`);
}

/** One connection, plain or over TLS. */
function dialOnce({ address, peer, timeoutMs }: Dialling, tls: CallTls | undefined): Promise<Dialled> {
  return new Promise((resolve, reject) => {
    let session: ClientHttp2Session | undefined;
    let socket: TLSSocket | undefined;
    const give = (error: RingtideError): void => {
      timer.cancel();
      session?.destroy();
      socket?.destroy();
      reject(error);
    };
    const fail = (why: string, details = {}): void =>
      give(new RingtideError("NET_UNREACHABLE", `${peer} ${why}`, { details }));
    const timer = new PatientTimer(timeoutMs, () =>
      fail(`did not accept a connection within ${msText(timeoutMs)}`, { isSilent: true }),
    );
    const begin = (): void => {
      session = openSession(peer, socket);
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
      // Nothing is sent until the peer has sent its settings: a process that hangs accepts connections too.
      session.once("remoteSettings", (settings) => {
        timer.cancel();
        socket?.off("end", onEnd);
        if (session !== undefined) resolve({ session, socket, settings });
      });
    };
    if (tls === undefined) {
      begin(); // throws for an invalid host
      return;
    }
    socket = openTls(tls, address, {
      secured(problem) {
        if (problem === undefined) begin();
        else give(tlsError(tls, `${peer} is not trusted: ${problem}`));
      },
      failed: (error) => give(handshakeError(tls, peer, error)),
    });
  });
}

const TIMER_STEPS = 10;

/**
 * Fires when the time has passed in steps. While this process stands still, at most one step passes: the peer may have
 * answered meanwhile, and its answer is read next.
 */
class PatientTimer {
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

const CLOSED_AFTER_HANDSHAKE = "closed the connection after the TLS handshake: its log says why";

function openSession(peer: string, socket: TLSSocket | undefined): ClientHttp2Session {
  const tcp = { keepAlive: true, keepAliveInitialDelay: TCP_PROBE_AFTER_MS };
  const options = { ...SESSION_OPTIONS, ...tcp, remoteCustomSettings: Object.values(PortSetting) };
  if (socket === undefined) return connect(`http://${peer}`, options);
  return connect(`https://${peer}`, { ...options, createConnection: () => socket });
}

interface Handshake {
  /** Gets what is wrong with the peer's certificate. */
  secured(problem: string | undefined): void;
  failed(error: NodeJS.ErrnoException): void;
}

function openTls(tls: CallTls, address: Address, { secured, failed }: Handshake): TLSSocket {
  const socket = connectTls(tlsOptions(tls, address));
  socket.setNoDelay(true);
  socket.setKeepAlive(true, TCP_PROBE_AFTER_MS);
  // Also later: the peer looks at our certificate when the handshake is over for this side.
  socket.on("error", failed);
  socket.once("secureConnect", () => secured(certificateProblem(tls, address, socket)));
  return socket;
}

function handshakeError(tls: CallTls, peer: string, error: NodeJS.ErrnoException): RingtideError {
  const { code = "" } = error;
  // What the peer says as an alert comes from its TLS, so it has TLS.
  if (code.includes("ALERT")) return tlsError(tls, `${peer} refuses the TLS connection: ${handshakeText(error)}`);
  // Ports without TLS close the connection, or answer in their own protocol.
  const isCutOff = ["ECONNRESET", "EPIPE", "ERR_SSL_WRONG_VERSION_NUMBER"].includes(code);
  const text = `${peer} cannot be reached: ${handshakeText(error)}`;
  return new RingtideError("NET_UNREACHABLE", text, { details: { isCutOff, errno: error.code } });
}

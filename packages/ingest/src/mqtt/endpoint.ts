import { createServer, type Socket } from "node:net";
import { type Clock, RingtideError } from "@ringtide/common";
import { remoteOf, TLS_ONLY } from "@ringtide/rpc";
import type { Endpoint, EndpointHost, OpenEndpoint } from "@ringtide/session";
import type { Connection, Link } from "./connection.ts";
import { CONNECT_MS } from "./message.ts";

/** An idle connection is probed after this time, because a client may turn MQTT's own keep-alive off. */
const KEEP_ALIVE_MS = 30_000;
/** How long a client has to read the last packets. Closing a socket with unread input would discard them. */
const LINGER_MS = 1000;

const CLOSED: OpenEndpoint = { port: undefined, close: async () => undefined };

/** The listener for MQTT clients. */
export const mqttEndpoint: Endpoint = {
  isEarly: false,
  open: async (host) => (host.config.mqttPort === 0 ? CLOSED : open(host)),
};

async function open(host: EndpointHost): Promise<OpenEndpoint> {
  // Most nodes have no MQTT port, and need not load mqtt-packet.
  const { MqttListener } = await import("./listener.ts");
  const sockets = new Set<Socket>();
  // A paused socket reads on until it holds `highWaterMark` bytes.
  const options = { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS, highWaterMark: 16 * 1024 };
  const server = createServer(options, (socket) => accept(socket));
  server.maxConnections = host.config.maxConcurrentClientNum;
  const port = await host.openPort(server, {
    silenceMs: CONNECT_MS,
    names: [],
    refusePlain(socket, report) {
      report();
      accept(socket, new RingtideError("TLS_FAILED", TLS_ONLY));
    },
  });
  if (port === undefined) return CLOSED;
  const { reports, budget } = port;
  const listener = new MqttListener(host, reports);
  reports.connections(0);

  function accept(socket: Socket, refusal?: RingtideError): void {
    reports.connections(sockets.add(socket).size);
    socket.on("close", () => {
      sockets.delete(socket);
      reports.connections(sockets.size);
    });
    serve(socket, listener.accept(linkOf(socket, host.clock), refusal ?? budget?.refusalOf(remoteOf(socket))));
  }

  return {
    port: port.address.port,
    async close(graceMs) {
      await Promise.all([port.close(), listener.close(graceMs)]);
    },
  };
}

function serve(socket: Socket, connection: Connection): void {
  socket.on("data", (piece: Uint8Array) => connection.receive(piece));
  socket.on("drain", () => connection.drained());
  // A broken connection also emits `close`.
  socket.on("error", () => undefined);
  socket.on("close", () => connection.hungUp());
}

function linkOf(socket: Socket, clock: Clock): Link {
  return {
    from: remoteOf(socket),
    // After the client's FIN, a write would destroy the socket along with what it has not delivered yet.
    write: (bytes) => !socket.writable || socket.write(bytes),
    pause: () => void socket.pause(),
    resume: () => void socket.resume(),
    end() {
      const linger = clock.setTimer(LINGER_MS, () => socket.destroy());
      socket.once("close", () => linger.cancel());
      socket.end().resume();
    },
  };
}

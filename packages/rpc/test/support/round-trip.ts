import type { ClientHttp2Session, ClientHttp2Stream } from "node:http2";

/** Resolves when the server has answered a ping, or the session has ended. */
export function roundTrip(session: ClientHttp2Session): Promise<void> {
  return new Promise((resolve) => {
    if (session.destroyed) resolve();
    else session.ping(() => resolve());
  });
}

/** Resolves when the server has read the bytes. A ping may overtake queued data, so it follows the completed write. */
export async function deliver(session: ClientHttp2Session, call: ClientHttp2Stream, bytes: Uint8Array): Promise<void> {
  await new Promise((written) => call.write(bytes, written));
  await roundTrip(session);
}

import { once } from "node:events";
import { connect, constants } from "node:http2";
import type { Address } from "@ringtide/common";
import { CLIENT_SERVICE, ExecuteRequest, encodeMessage } from "@ringtide/proto";
import { letTimePass } from "@ringtide/testkit/testing";

/** The flow control window is so small that the node blocks in the first message of a wide result. */
const WINDOW_BYTES = 1024;

/** Time for the node to read the first rows. */
const PAUSE_MS = 100;

/** Runs a query on a new connection, and cancels it after the first bytes of the result header. */
export async function leaveInHeader(address: Address, session: number, sql: string): Promise<void> {
  const connection = connect(`http://${address.host}:${address.port}`, {
    settings: { initialWindowSize: WINDOW_BYTES },
  });
  const call = connection.request({
    ":method": "POST",
    ":path": `/${CLIENT_SERVICE}/Execute`,
    "content-type": "application/grpc",
    te: "trailers",
  });
  call.end(framed(encodeMessage(ExecuteRequest, { session, statementId: 1, sql })));
  await once(call, "readable");
  await letTimePass(PAUSE_MS);
  call.close(constants.NGHTTP2_CANCEL);
  await once(call, "close");
  connection.close();
}

/** A gRPC frame: a flag, the length, and the message. */
function framed(message: Uint8Array): Uint8Array {
  const frame = new Uint8Array(5 + message.length);
  new DataView(frame.buffer).setUint32(1, message.length);
  frame.set(message, 5);
  return frame;
}

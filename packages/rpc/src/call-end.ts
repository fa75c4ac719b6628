import { type ClientHttp2Stream, constants, type Http2Stream, type IncomingHttpHeaders } from "node:http2";
import { RingtideError } from "@ringtide/common";
import { errorOf, foreignAnswer } from "./status.ts";

/**
 * Watches a stream that this side opened, and reports its end once, after all messages have been read. It reports no
 * error for an OK status, the peer's error for another status, or NET_CLOSED if the connection was lost first.
 */
export function watchEnd(call: ClientHttp2Stream, peer: string, ended: (error?: Error) => void): void {
  let trailers: IncomingHttpHeaders | undefined;
  let isOver = false;
  call.on("response", (headers) => {
    const error = foreignAnswer(headers, peer);
    if (error === undefined) return;
    isOver = true;
    ended(error);
    call.removeAllListeners("data"); // the body is an error page
    call.resume();
    call.close(constants.NGHTTP2_CANCEL);
  });
  const note = (headers: IncomingHttpHeaders): void => {
    if (headers["grpc-status"] === undefined) return;
    trailers = headers;
    if (call.readableFlowing === null) call.resume(); // drain the stream if nothing reads it
  };
  call.on("response", note);
  call.on("trailers", note);
  call.on("error", () => undefined); // `close` follows
  closeAfterReset(call);
  call.on("end", () => {
    if (trailers === undefined || isOver) return;
    isOver = true;
    ended(errorOf(trailers, peer));
    if (!call.writableFinished) call.close(constants.NGHTTP2_CANCEL); // the peer does not wait for the rest
  });
  call.on("close", () => {
    if (isOver) return;
    // Even with an OK status, unread messages were lost with the connection.
    ended((trailers && errorOf(trailers, peer)) ?? lost(call, peer));
  });
}

/** After a reset with NO_ERROR, Node would delay `close` until pending writes finish, which they no longer can. */
export function closeAfterReset(stream: Http2Stream): void {
  stream.on("end", () => {
    if (stream.closed && !stream.writableFinished) stream.destroy();
  });
}

function lost({ rstCode }: ClientHttp2Stream, peer: string): RingtideError {
  // The peer has not started this call.
  if (rstCode === constants.NGHTTP2_REFUSED_STREAM)
    return new RingtideError("NET_UNREACHABLE", `${peer} accepts no more calls on this connection`);
  const reason = rstCode === constants.NGHTTP2_NO_ERROR ? "the connection was lost" : `HTTP/2 code ${rstCode}`;
  return new RingtideError("NET_CLOSED", `${peer} ended a call without a response: ${reason}`);
}

/** Cancels a call that is still running, and discards its unread data. */
export function cancel(call: ClientHttp2Stream): void {
  if (call.readableEnded) return;
  // Node keeps a stream that the peer has ended until all of its data has been read. A reused stream is then only half
  // closed, because this side keeps it open for the next request.
  const hasPeerEnded = call.closed
    ? call.rstCode === constants.NGHTTP2_NO_ERROR
    : call.state.state === constants.NGHTTP2_STREAM_STATE_HALF_CLOSED_REMOTE;
  if (!call.closed) call.close(constants.NGHTTP2_CANCEL);
  if (hasPeerEnded) call.destroy();
}

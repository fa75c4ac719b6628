/* What the routes of Prometheus's remote write and remote read have in common. */

import { bytesText, type Clock, hasCode, inTurns, printable, RingtideError } from "@ringtide/common";
import { decodeSnappyInSteps, snappyLength } from "@ringtide/common/node";
import { textResponse } from "./response.ts";
import type { HttpRequest, HttpResponse } from "./route.ts";

const DEFAULT_DATABASE = "prometheus";

export function prometheusDatabase({ query }: HttpRequest): { readonly database: string; readonly policy: string } {
  return { database: query.get("db") || DEFAULT_DATABASE, policy: query.get("rp") ?? "" };
}

/** Prometheus logs only the first line of a response. */
export function prometheusFailure(
  { code, message }: Pick<RingtideError, "code" | "message">,
  status: number,
): HttpResponse {
  return textResponse(status, `${printable(message)} (${code})`);
}

/** A body that is one Snappy block, and has arrived. */
export class SnappyBody {
  /** The size that the block claims for its message. */
  readonly messageBytes: number;
  readonly #request: HttpRequest;
  readonly #compressed: Uint8Array;

  private constructor(request: HttpRequest, compressed: Uint8Array) {
    this.#request = request;
    this.#compressed = compressed;
    try {
      this.messageBytes = snappyLength(compressed);
    } catch (error) {
      throw notSnappy(error);
    }
  }

  /** Throws TABLET_TOO_LARGE, with the `advice`, if the body or its message is longer than `maxBytes`. */
  static async read(request: HttpRequest, maxBytes: number, advice: string): Promise<SnappyBody> {
    const tooLarge = (what: string): RingtideError =>
      new RingtideError("TABLET_TOO_LARGE", `the ${what} is longer than ${bytesText(maxBytes)}: ${advice}`);
    const compressed = await request.bytes(maxBytes).catch((error: unknown) => {
      throw hasCode(error, "TABLET_TOO_LARGE") ? tooLarge("body") : error;
    });
    const body = new SnappyBody(request, compressed);
    if (body.messageBytes > maxBytes) throw tooLarge("decompressed body");
    return body;
  }

  /** Returns the message, which counts against the node's limit on bodies until the request is answered. */
  async decompress(clock: Clock): Promise<Uint8Array> {
    this.#request.keepAlso(this.messageBytes);
    return await inTurns(clock, decodeSnappyInSteps(this.#compressed)).catch((error: unknown) => {
      throw notSnappy(error);
    });
  }
}

function notSnappy(error: unknown): unknown {
  if (!(error instanceof RangeError)) return error;
  return new RingtideError(
    "REQUEST_INVALID",
    `the body is not valid Snappy: ${error.message}. Send one block in the raw format, without frames`,
  );
}

/* The token of a batch: everything that any node needs to continue after it. Only its checksum protects it. */

import { crc32c, RingtideError, utf8Bytes } from "@ringtide/common";
import * as v from "valibot";
import { ACKNOWLEDGMENT, type Acknowledgment } from "../meta/subscriptions.ts";

/** The format, the JSON in base64url, and the checksum. Consumers store tokens, so later releases must read them. */
const TOKEN = /^s1\.([\w-]+)\.([\da-f]{1,8})$/;

export function encodeToken(acknowledgment: Acknowledgment): string {
  const body = btoa(JSON.stringify(acknowledgment)).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  return `s1.${body}.${checksumOf(body)}`;
}

/** Throws SUBSCRIPTION_TOKEN_INVALID. */
export function decodeToken(token: string): Acknowledgment {
  const [, body = "", checksum] = TOKEN.exec(token) ?? [];
  if (checksum !== checksumOf(body)) throw damagedToken();
  try {
    return v.parse(ACKNOWLEDGMENT, JSON.parse(atob(body.replaceAll("-", "+").replaceAll("_", "/"))));
  } catch (cause) {
    throw damagedToken(cause);
  }
}

function checksumOf(body: string): string {
  return crc32c(utf8Bytes(body)).toString(16);
}

function damagedToken(cause?: unknown): RingtideError {
  return new RingtideError(
    "SUBSCRIPTION_TOKEN_INVALID",
    "the token is damaged or incomplete: pass the token of the last batch unchanged, or none to resume at the saved position",
    { cause },
  );
}

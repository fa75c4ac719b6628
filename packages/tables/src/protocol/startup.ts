/* The messages before the login. */
import type { SecureContext } from "node:tls";
import { SqlError, SqlState } from "../base/errors.ts";
import type { Channel } from "./channel.ts";
import { message } from "./messages.ts";
import { ProtocolError } from "./reader.ts";

const VERSION_3_0 = 0x3_0000;
const CANCEL_REQUEST = 80_877_102;
const TLS_REQUEST = 80_877_103;
const GSS_REQUEST = 80_877_104;
const CLEARTEXT_PASSWORD = 3;
const MAX_STARTUP_BYTES = 10_000;

type Startup = { readonly cancelKey: string } | { readonly parameters: Map<string, string>; readonly password: string };

export async function readStartup(channel: Channel, tls: SecureContext | undefined): Promise<Startup> {
  const unusedRequests = new Set([TLS_REQUEST, GSS_REQUEST]);
  let body = await channel.readBody(MAX_STARTUP_BYTES);
  let code = body.int32();
  while (unusedRequests.delete(code)) {
    if (code === TLS_REQUEST && tls !== undefined) channel.startTls(tls);
    else await channel.flush(Buffer.from("N"));
    body = await channel.readBody(MAX_STARTUP_BYTES);
    code = body.int32();
  }
  // Many clients cancel without TLS, even if their connection has it.
  if (code === CANCEL_REQUEST) return { cancelKey: body.bytes(8).toString("hex") };
  if (code >> 16 !== 3) throw new ProtocolError("this server supports only version 3 of the PostgreSQL protocol");
  if (tls !== undefined && unusedRequests.has(TLS_REQUEST))
    throw new SqlError(SqlState.invalidAuthorization, "this server requires TLS: connect with sslmode=verify-full");
  const parameters = new Map<string, string>();
  for (let name = body.string(); name !== ""; name = body.string()) parameters.set(name, body.string());
  body.end();
  if (!parameters.get("user")) throw new SqlError(SqlState.invalidAuthorization, "the startup message names no user");
  const extensions = [...parameters.keys()].filter((name) => name.startsWith("_pq_."));
  if (code !== VERSION_3_0 || extensions.length > 0)
    channel.send(message("v", [VERSION_3_0, extensions.length, ...extensions])); // NegotiateProtocolVersion
  await channel.flush(message("R", [CLEARTEXT_PASSWORD])); // Authentication
  if ((await channel.readType()) !== "p") throw new ProtocolError("expected a password message");
  return { parameters, password: (await channel.readBody(MAX_STARTUP_BYTES)).string() };
}

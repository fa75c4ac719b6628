// Generated from proto/ by `npm run generate -- proto`.
import type { WireReader } from "../wire.ts";

export declare const sparkplug: Readonly<Record<"Payload" | "Header", { decode(reader: WireReader): unknown }>>;

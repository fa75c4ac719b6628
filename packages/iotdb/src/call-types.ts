/** The signatures of the functions that serve IoTDB's Thrift methods. */
import type { Method } from "@ringtide/thrift";
import type { ClientConnection } from "./connection.ts";
import type { METHODS } from "./generated/messages.ts";

type Methods = typeof METHODS;
type ArgumentsOf<M> = M extends Method<infer Arguments, infer _> ? Arguments : never;
type ResultOf<M> = M extends Method<infer _, infer Result> ? Result : never;

/** A handler for each method. A thrown error becomes the status of the response. */
export type Calls = {
  readonly [Name in keyof Methods]: (
    args: ArgumentsOf<Methods[Name]>,
    client: ClientConnection,
  ) => ResultOf<Methods[Name]> | Promise<ResultOf<Methods[Name]>>;
};

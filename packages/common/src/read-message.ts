/** A message that is encoded only if it leaves the node. Nothing may change its content afterward. */
export interface UnencodedMessage {
  /** About the size of its encoding, and at least the memory that it holds. */
  readonly length: number;
  encode(): Uint8Array;
}

/** A part of a replica's response to a query. */
export type ReadMessage = Uint8Array | UnencodedMessage;

/** The part of a query that a replica runs. Like a message, it is encoded only if it leaves the node. */
export type SentFragment = Uint8Array | Pick<UnencodedMessage, "encode">;

export function encodedMessage(message: ReadMessage | SentFragment): Uint8Array {
  return message instanceof Uint8Array ? message : message.encode();
}

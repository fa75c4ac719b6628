/** Returns the message with its gRPC prefix. Flag 1 marks it as compressed. */
export function framed(message: Buffer, flag = 1, lengthBytes = message.length): Buffer {
  const head = Buffer.from([flag, 0, 0, 0, 0]);
  head.writeUInt32BE(lengthBytes, 1);
  return Buffer.concat([head, message]);
}

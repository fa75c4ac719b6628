export { decodeAnswer, encodeCall } from "./caller.ts";
export { Fault, FRAME_HEAD_BYTES, type Method, method, openCall, startsCall } from "./calls.ts";
export { Frames } from "./frames.ts";
export { binary, bool, byte, field, i32, i64, list, map, string, struct, type Type } from "./types.ts";

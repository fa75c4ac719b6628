/* A separate entry point, so that only the sync client loads @grpc/grpc-js. */

export { createGrpcJsNet, type GrpcJsNetOptions } from "./net.ts";
export { chooseProxy, type HttpProxy } from "./proxy-choice.ts";

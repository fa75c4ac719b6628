export { iotdbEndpoint } from "./endpoint.ts";
export { METHODS } from "./generated/messages.ts";
export { restRoutes } from "./rest/routes.ts";

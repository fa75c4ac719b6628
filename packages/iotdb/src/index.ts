export { iotdbDoor } from "./door.ts";
export { METHODS } from "./generated/messages.ts";
export { restRoutes } from "./rest/routes.ts";

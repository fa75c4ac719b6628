export { influxProbes, lineRoutes } from "./lines/routes.ts";
export { mqttDoor } from "./mqtt/door.ts";

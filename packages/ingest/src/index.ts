export { INFLUX_HEADERS } from "./lines/forms.ts";
export { influxProbes, lineRoutes } from "./lines/routes.ts";
export { mqttDoor } from "./mqtt/door.ts";

export { influxqlRoutes } from "./http/routes.ts";

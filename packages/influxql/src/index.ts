export { influxqlRoutes } from "./http/routes.ts";
export { influxqlTranslator } from "./into/translator.ts";

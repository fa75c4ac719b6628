export { withWriteErrorFormats } from "./http/formats.ts";
export { influxqlRoutes } from "./http/routes.ts";
export { influxqlTranslator } from "./into/translator.ts";

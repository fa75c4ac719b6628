export type { Expression, MeasurementSource, Select, StatementOf, Target } from "./ast.ts";
export { withWriteErrorFormats } from "./http/formats.ts";
export { influxqlRoutes } from "./http/routes.ts";
export { influxqlTranslator } from "./into/translator.ts";
export { parseQuery } from "./syntax/parse.ts";
export { identifier } from "./syntax/print.ts";

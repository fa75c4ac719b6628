export { isSameMachine } from "./access.ts";
export { BodyBudget } from "./body-budget.ts";
export { credentialsOf, isFromConsole } from "./credentials.ts";
export { INFLUX_HEADERS, INFLUX_VERSION, influxResponse } from "./influx.ts";
export { JsonShape, whyNotJson } from "./json.ts";
export { textResponse } from "./response.ts";
export type { HttpRequest, HttpResponse, LoggedIn, Method, PublicRoute, Route, UserRoute } from "./route.ts";
export { HttpServer } from "./server.ts";
export { statusOf } from "./status.ts";

export type { HttpRequest, HttpResponse, Method, PublicRoute, Route, UserRoute } from "./route.ts";
export { statusOf } from "./status.ts";

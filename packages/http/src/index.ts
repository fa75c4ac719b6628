export type { HttpRequest, HttpResponse, Method, PublicRoute, Route, UserRoute } from "./route.ts";

import { RingtideError, UserShares } from "@ringtide/common";
import {
  checksWrites,
  type HttpRequest,
  type HttpResponse,
  type Method,
  type Route,
  type UserRoute,
} from "@ringtide/http";
import type { Caller, EndpointHost } from "@ringtide/session";
import { Call } from "./call.ts";
import { expression, node, variable } from "./grafana.ts";
import { insert } from "./inserts.ts";
import { readRecordsRequest } from "./records-request.ts";
import { failure, success } from "./responses.ts";
import { fastLastQuery, nonQuery, query } from "./statements.ts";
import { readTabletRequest } from "./tablet-request.ts";

type Handler = (call: Call) => HttpResponse | Promise<HttpResponse>;

function refuseTables(): never {
  throw new RingtideError("UNSUPPORTED", "the table model is not supported: use the tree model, at /rest/v2");
}

const HANDLERS: readonly (readonly [Method, string, Handler])[] = [
  ...["v1", "v2"].flatMap((version): (readonly [Method, string, Handler])[] => [
    ["POST", `/rest/${version}/query`, query],
    ["POST", `/rest/${version}/nonQuery`, nonQuery],
    ["POST", `/rest/${version}/insertTablet`, (call) => insert(call, readTabletRequest)],
    ["POST", `/rest/${version}/insertRecords`, (call) => insert(call, readRecordsRequest)],
    ["GET", `/grafana/${version}/login`, () => success()],
    ["POST", `/grafana/${version}/query/expression`, expression],
    ["POST", `/grafana/${version}/variable`, variable],
    ["POST", `/grafana/${version}/node`, node],
  ]),
  ["POST", "/rest/v2/fastLastQuery", fastLastQuery],
  ["POST", "/rest/table/v1/query", refuseTables],
  ["POST", "/rest/table/v1/nonQuery", refuseTables],
  ["POST", "/rest/table/v1/insertTablet", refuseTables],
];

/** IoTDB's REST API, and the routes of its Grafana plugin. */
export function restRoutes(host: EndpointHost): readonly Route<Caller>[] {
  const memory = new UserShares();
  const errorResponse = (error: RingtideError, status: number) => {
    host.calls.failed(error);
    // The later lines of a message quote the statement.
    const [example = ""] = error.message.split("\n", 1);
    host.protocols.refused("rest", error.code, 1, example);
    return failure(error, status);
  };
  const ping = (request: HttpRequest) => {
    host.serving();
    const problem = checksWrites(request) ? host.writeProblem() : undefined;
    // The same code as for a node that does not serve yet: the caller should use another node.
    if (problem !== undefined) throw new RingtideError("NET_UNREACHABLE", problem);
    return success();
  };
  return [
    {
      path: "/ping",
      methods: ["GET"],
      isPublic: true,
      handle: ping,
      errorResponse: (error, status) => failure(error, status),
    },
    ...HANDLERS.map(
      ([method, path, handle]): UserRoute<Caller> => ({
        path,
        methods: [method],
        hasDeadline: /insert|nonQuery/.test(path),
        errorResponse,
        handle: (request, caller) => handle(new Call(host, memory, request, caller)),
      }),
    ),
  ];
}

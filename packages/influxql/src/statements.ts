/* How each kind of statement is run. */

import { dropDatabase, dropMeasurement, runDeletion } from "./admin/deletions.ts";
import { killQuery, showQueries } from "./admin/queries.ts";
import { changeGrant, createUser, dropUser, setPassword, showGrants, showUsers } from "./admin/users.ts";
import type { Statement, StatementOf } from "./ast.ts";
import type { StatementContext, Table } from "./context.ts";
import { createContinuousQuery, dropContinuousQuery, showContinuousQueries } from "./into/continuous.ts";
import { selectInto } from "./into/select-into.ts";
import { createDatabase } from "./policies/create-database.ts";
import { alterPolicy, createPolicy, dropPolicy } from "./policies/statements.ts";
import { runSelect } from "./select/run.ts";
import { showWarnings } from "./show/condition.ts";
import { runExplain } from "./show/explain.ts";
import { runShow } from "./show/run.ts";
import { errorAt } from "./syntax/errors.ts";

/** Yields the tables of the result, or returns a promise if the result has none. */
type Run<Asked> = (statement: Asked, context: StatementContext) => AsyncIterable<Table> | Promise<void>;

interface Handler<Asked> {
  /** True if the statement changes something, so that no web page may trigger it. */
  readonly isWrite: boolean;
  readonly run: Run<Asked>;
}

const reads = <Asked>(run: Run<Asked>): Handler<Asked> => ({ isWrite: false, run });
const writes = <Asked>(run: Run<Asked>): Handler<Asked> => ({ isWrite: true, run });

const HANDLERS: { readonly [Kind in Statement["kind"]]: Handler<StatementOf<Kind>> } = {
  select: reads(runSelect),
  explain: reads(runExplain),
  show: reads((show, context) => {
    for (const warning of showWarnings(show)) context.warn(warning);
    return runShow(show, context);
  }),

  createDatabase: writes(createDatabase),
  createPolicy: writes(createPolicy),
  alterPolicy: writes(alterPolicy),
  dropPolicy: writes(dropPolicy),

  selectInto: writes(selectInto),
  createContinuousQuery: writes(createContinuousQuery),
  dropContinuousQuery: writes(dropContinuousQuery),
  showContinuousQueries: reads(showContinuousQueries),

  delete: writes(runDeletion),
  dropSeries: writes(runDeletion),
  dropMeasurement: writes(dropMeasurement),
  dropDatabase: writes(dropDatabase),

  createUser: writes(createUser),
  dropUser: writes(dropUser),
  setPassword: writes(setPassword),
  grant: writes(changeGrant),
  revoke: writes(changeGrant),
  showUsers: reads(showUsers),
  showGrants: reads(showGrants),
  showQueries: reads(showQueries),
  killQuery: writes(killQuery),

  refused: reads(({ place, message }) => Promise.reject(errorAt(place, message, "UNSUPPORTED"))),
};

export function handlerOf({ kind }: Statement): Handler<Statement> {
  return HANDLERS[kind] as Handler<Statement>;
}

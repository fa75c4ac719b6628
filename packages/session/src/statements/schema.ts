/* Statements about series, devices and templates. */

import { splitSeries } from "@ringtide/common";
import type { TemplateListing } from "@ringtide/sql";
import {
  EVERYTHING,
  lists,
  type Need,
  needsToAlter,
  needsToDelete,
  needsToQuery,
  on,
  type StatementOf,
} from "../access/needs.ts";
import type { StatementResult } from "../requests.ts";
import { alterSeries, createSeries, widenSeries } from "../series.ts";
import { alterDevice } from "../tags/alter-device.ts";
import { withReach } from "../tags/tag-deletions.ts";
import type { SchemaChange } from "../templates/changes.ts";
import { onlyPaths, requireListed, showTemplates } from "../templates/listings.ts";
import { devicesUsing } from "../templates/search.ts";
import {
  command,
  type Entries,
  type Entry,
  type Execution,
  fromMeta,
  numbered,
  privilege,
  query,
  read,
  undoable,
} from "./entry.ts";

/** Setting an alias needs the privilege on the whole device, because it redirects what others write to that name. */
function reachOf(series: string, alias: string | undefined): string {
  return alias === undefined ? series : splitSeries(series).device;
}

const create = numbered<StatementOf<"createTimeseries" | "createAlignedTimeseries">>(
  (statement, request, { cluster, templates, session }) => {
    const isAligned = statement.kind === "createAlignedTimeseries";
    const series = isAligned ? statement.series : [statement];
    templates.requireFree(series, session.dialect);
    return createSeries(cluster, request, series, isAligned);
  },
);

function templateChange<S extends SchemaChange>(needs: Entry<S>["needs"]): Entry<S> {
  return {
    needs,
    effect: "write",
    audit: undefined,
    execute: numbered(async (statement, request, { session, templates }) => ({
      affected: await templates.change(statement, { session, request }),
    })),
  };
}

function needsToListTemplates(listing: TemplateListing): readonly Need[] {
  if (listing.kind === "showTemplateDevices") return lists([listing.devices ?? EVERYTHING]);
  // The templates themselves reveal nothing about data.
  return listing.kind === "showTemplatePaths" ? lists([EVERYTHING]) : [];
}

async function listTemplates(listing: TemplateListing, execution: Execution): Promise<StatementResult> {
  const { session, request, queries, cluster, guard } = execution;
  if (listing.kind !== "showTemplateDevices")
    return fromMeta(execution, () => {
      requireListed(listing, cluster);
      const view = guard.viewOf(session.principal, needsToListTemplates(listing));
      return showTemplates(listing, cluster, session.dialect, view);
    });
  await queries.withMeta(request, () => requireListed(listing, cluster));
  const result = await query(devicesUsing(listing.template, listing.devices), execution);
  return result.kind === "rows" ? { ...result, rows: onlyPaths(result.rows, cluster, session.dialect) } : result;
}

export const SCHEMA_STATEMENTS = {
  showTimeseries: read(needsToQuery, query),
  showDevices: read(needsToQuery, query),
  showChildPaths: read(needsToQuery, query),
  showChildNodes: read(needsToQuery, query),
  showTags: read(needsToQuery, query),
  summary: read(needsToQuery, query),
  countTimeseries: read(needsToQuery, query),
  countNodes: read(needsToQuery, query),
  countDevices: read(needsToQuery, query),
  createTimeseries: {
    needs: ({ path, alias }) => on("CREATE_TIMESERIES", [reachOf(path, alias)]),
    effect: "write",
    audit: undefined,
    execute: create,
  },
  createAlignedTimeseries: {
    needs: ({ series }) =>
      on(
        "CREATE_TIMESERIES",
        series.map(({ path, alias }) => reachOf(path, alias)),
      ),
    effect: "write",
    audit: undefined,
    execute: create,
  },
  alterTimeseries: {
    needs: ({ path, alteration }) =>
      on("ALTER_TIMESERIES", [reachOf(path, alteration.kind === "upsert" ? alteration.alias : undefined)]),
    effect: "write",
    audit: undefined,
    execute: numbered((statement, request, { cluster, guard, session }) => {
      const byAlias = guard.rights.aliasesCount(session.principal.name, "ALTER_TIMESERIES", [
        splitSeries(statement.path),
      ]);
      return alterSeries(cluster, request, statement, byAlias);
    }),
  },
  widenTimeseries: {
    needs: needsToAlter,
    effect: "write",
    audit: undefined,
    execute: numbered((statement, _request, { cluster, session }) => widenSeries(cluster, statement, session.dialect)),
  },
  alterDevice: {
    needs: needsToAlter,
    effect: "write",
    audit: undefined,
    bypassesLimits: true,
    execute: (statement, execution) => alterDevice(statement, execution.tags, execution),
  },
  deleteTimeseries: {
    needs: needsToDelete,
    effect: "write",
    audit: "deletes",
    execute: undoable((statement, deleter, execution) =>
      withReach(statement, execution, (reach) =>
        execution.writes.deleteTimeseries(deleter, { ...statement, ...reach }, execution.session.dialect),
      ),
    ),
  },
  exportSchema: {
    needs: () => [{ privilege: "MAINTAIN" }, ...on("READ_TIMESERIES", [EVERYTHING])],
    effect: "admin",
    audit: "order",
    execute: command(({ directory }, { schemaExport }) => schemaExport.write(directory)),
  },

  showTemplates: read(needsToListTemplates, listTemplates),
  showTemplateSeries: read(needsToListTemplates, listTemplates),
  showTemplatePaths: read(needsToListTemplates, listTemplates),
  showTemplateDevices: read(needsToListTemplates, listTemplates),
  createTemplate: templateChange(privilege("UPDATE_TEMPLATE")),
  alterTemplate: templateChange(privilege("UPDATE_TEMPLATE")),
  dropTemplate: templateChange(privilege("UPDATE_TEMPLATE")),
  setTemplate: templateChange(({ path }) => on("APPLY_TEMPLATE", [path])),
  unsetTemplate: templateChange(({ path }) => on("APPLY_TEMPLATE", [path])),
  activateTemplate: templateChange(({ devices }) => on("CREATE_TIMESERIES", devices)),
  deactivateTemplate: {
    needs: ({ devices }) => on("DELETE_TIMESERIES", devices),
    effect: "write",
    audit: "deletes",
    execute: undoable(async (statement, deleter, { templates, session }) => ({
      affected: await templates.deactivate(deleter, statement, session.dialect),
    })),
  },
} satisfies Partial<Entries>;

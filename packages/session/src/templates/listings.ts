import type { ClusterApi } from "@ringtide/cluster";
import type { ResultSet } from "@ringtide/query";
import type { TemplateListing } from "@ringtide/sql";
import { columnAt, columnFromValues, DataType, typeName, valuesIn } from "@ringtide/tsfile";
import type { View } from "../access/view.ts";
import type { Dialect } from "../dialects/dialect.ts";
import { mapped } from "../dialects/shows.ts";
import { showRows } from "../show-rows.ts";
import { requireTemplate } from "./changes.ts";
import { ownersIn } from "./search.ts";

const { TEXT } = DataType;

/** Throws TEMPLATE_NOT_FOUND if the listing names a template that does not exist. */
export function requireListed(listing: TemplateListing, { metaState }: ClusterApi): void {
  if ("template" in listing && listing.template !== undefined)
    requireTemplate(metaState.templates.named(listing.template), listing.template);
}

/** Lists templates from the meta state, with the columns of the client's release. */
export function showTemplates(
  listing: Exclude<TemplateListing, { kind: "showTemplateDevices" }>,
  { metaState: { templates } }: ClusterApi,
  dialect: Dialect,
  view: View | undefined,
): ResultSet {
  const { isLater } = dialect.lists;
  switch (listing.kind) {
    case "showTemplates":
      return showRows([isLater ? "TemplateName" : "template name", TEXT, templates.all.map(({ name }) => name)]);
    case "showTemplateSeries": {
      const { series } = requireTemplate(templates.named(listing.template), listing.template);
      return showRows(
        [isLater ? "ChildNodes" : "child nodes", TEXT, series.map(({ measurement }) => measurement)],
        [isLater ? "DataType" : "dataType", TEXT, series.map(({ type }) => typeName(type))],
        [isLater ? "Encoding" : "encoding", TEXT, series.map(({ encoding }) => encoding)],
        [isLater ? "Compression" : "compression", TEXT, series.map(({ compression }) => compression)],
      );
    }
    case "showTemplatePaths": {
      const paths = templates.pathsOf(listing.template).filter((path) => view?.hasStorageGroup(path) ?? true);
      return showRows([pathsColumn(dialect), TEXT, paths]);
    }
  }
}

/** Converts the result of SHOW DEVICES to that of SHOW PATHS USING. */
export function onlyPaths(devices: ResultSet, { metaState }: ClusterApi, dialect: Dialect): ResultSet {
  const ownersOf = ownersIn(metaState.templates);
  const batches = mapped(devices.batches, (batch) => {
    const owners = ownersOf(valuesIn(columnAt(batch, 0)).map(String));
    return { rows: owners.length, times: undefined, columns: [columnFromValues(TEXT, owners)] };
  });
  return { ...devices, columns: [{ name: pathsColumn(dialect), type: TEXT }], batches };
}

function pathsColumn({ lists }: Dialect): string {
  return lists.isLater ? "Paths" : "child paths";
}

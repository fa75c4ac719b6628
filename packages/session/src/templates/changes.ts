import {
  definitionsOf,
  partsOfTemplate,
  ROOT_USER,
  type Template,
  type TemplateSeries,
  useOfTemplate,
} from "@ringtide/cluster";
import {
  type BrokenRule,
  type ErrorCode,
  hasCode,
  isNode,
  PathPattern,
  type Privilege,
  pathWeight,
  type RequestId,
  RingtideError,
  splitPath,
  splitSeries,
} from "@ringtide/common";
import { shownFormat } from "@ringtide/engine";
import type { TemplateChange, TemplateColumn } from "@ringtide/sql";
import { SeriesType, storedType } from "@ringtide/tsfile";
import type { Guard } from "../access/guard.ts";
import type { Need, StatementOf } from "../access/needs.ts";
import { knownEverywhere } from "../admin/known-everywhere.ts";
import type { Deleter } from "../deleter.ts";
import type { Dialect } from "../dialects/dialect.ts";
import { checkEncoding } from "../series.ts";
import type { Session } from "../session.ts";
import { patternsOf } from "../writes.ts";
import { devicesUsing, firstFound, ownersIn, pathsFound, type SearchOptions, seriesBelow } from "./search.ts";

/** The maximum number of series per write, unless one device has more. */
const SERIES_A_WRITE = 2000;

/** The template statements that delete no points. */
export type SchemaChange = Exclude<TemplateChange, { readonly kind: "deactivateTemplate" }>;

interface Asked {
  readonly session: Session;
  readonly request: RequestId | undefined;
}

/** Executes the statements that change templates and their use. Each returns the number of changes. */
export class TemplateChanges {
  readonly #options: SearchOptions;
  readonly #guard: Guard;

  constructor(options: SearchOptions, guard: Guard) {
    this.#options = options;
    this.#guard = guard;
  }

  async change(statement: SchemaChange, asked: Asked): Promise<number> {
    const { cluster } = this.#options;
    const { coordinator } = cluster;
    await coordinator.catchUpMetaForWrite();
    switch (statement.kind) {
      case "createTemplate": {
        const { kind, template: name, isAligned } = statement;
        const series = statement.series.map(seriesOf);
        return (await coordinator.writeMeta(asked.request, { kind, name, isAligned, series })).affected;
      }
      case "alterTemplate": {
        if ("added" in statement) return this.#extend(statement.template, statement.added.map(seriesOf), asked);
        const command = { kind: "pruneTemplate", name: statement.template, measurement: statement.removed } as const;
        return (await coordinator.writeMeta(asked.request, command)).affected;
      }
      case "dropTemplate":
        return this.#drop(statement.template, asked);
      case "setTemplate":
        return this.#set(statement, asked);
      case "unsetTemplate":
        return this.#unset(statement, asked);
      case "activateTemplate":
        return this.#activate(statement.devices, asked.session);
    }
  }

  /** Throws TEMPLATE_CONFLICT for a series that only a template may create. */
  requireFree(series: readonly { readonly path: string }[], { writes }: Dialect): void {
    const { templates } = this.#options.cluster.metaState;
    if (templates.isEmpty) return;
    for (const { path } of series) {
      const { device, measurement } = splitSeries(path);
      const set = templates.setOn(device);
      if (set === undefined) continue;
      if (writes.templatesAreStrict || set.template.series.some((one) => one.measurement === measurement))
        throw templateError(
          "TEMPLATE_CONFLICT",
          `${path} cannot be created: template ${set.template.name} is set on ${set.path}`,
          { rule: "seriesUnderTemplate", series: path, template: set.template.name, setOn: set.path },
        );
    }
  }

  /** Devices on which the user may not create series get the new ones on their next use. */
  async #extend(name: string, series: readonly TemplateSeries[], { session, request }: Asked): Promise<number> {
    const { cluster } = this.#options;
    const { index, affected } = await cluster.coordinator.writeMeta(request, { kind: "extendTemplate", name, series });
    const template = cluster.metaState.templates.named(name);
    if (template === undefined || cluster.metaState.templates.pathsOf(name).length === 0) return affected;
    await knownEverywhere(cluster, index, `template ${name} was extended`);
    // A late retry may find a different template with that name.
    const names = new Set(series.map(({ measurement }) => measurement));
    const added = withOnly(template, names);
    const ownersOf = ownersIn(cluster.metaState.templates);
    for await (const devices of pathsFound(this.#options, devicesUsing(name, undefined))) {
      const allowed = ownersOf(devices).filter((device) => this.#may(session, "CREATE_TIMESERIES", device));
      await this.#create(allowed.map((device) => [device, added]));
    }
    return affected;
  }

  async #drop(name: string, { session, request }: Asked): Promise<number> {
    // The meta group rejects the drop while the template is set. IoTDB clients expect that error first.
    const isSet = this.#options.cluster.metaState.templates.pathsOf(name).length > 0;
    if (!isSet || session.dialect.name === "ringtide") await this.#requireUnused(name, undefined, session);
    return (await this.#options.cluster.coordinator.writeMeta(request, { kind: "dropTemplate", name })).affected;
  }

  async #set({ template: name, path }: StatementOf<"setTemplate">, { session, request }: Asked): Promise<number> {
    const { cluster } = this.#options;
    const { metaState, coordinator, data } = cluster;
    const template = metaState.templates.named(name);
    const isTaken = metaState.templates.pathsNear(path).length > 0;
    // In all other cases, the meta group rejects the command or recognizes a retry.
    if (template !== undefined && !isTaken) {
      const { templatesAreStrict } = session.dialect.writes;
      if (metaState.storageGroupOf(path) !== undefined) await this.#requireRoom(template, path, session);
      else if (!templatesAreStrict) await data.createStorageGroupFor(path);
    }
    const { index, affected } = await coordinator.writeMeta(request, { kind: "setTemplate", name, path });
    await knownEverywhere(cluster, index, `template ${name} is set`);
    return affected;
  }

  async #requireRoom(template: Template, path: string, session: Session): Promise<void> {
    const { name, series } = template;
    const names = new Set(series.map(({ measurement }) => measurement));
    const { templatesAreStrict } = session.dialect.writes;
    const isInTheWay = (found: string) =>
      templatesAreStrict ||
      names.has(found.slice(useOfTemplate(template, path, splitSeries(found).device).owner.length + 1));
    const found = await firstFound(this.#options, seriesBelow(path), isInTheWay);
    if (found === undefined) return;
    const shown = this.#may(session, "READ_TIMESERIES", found) ? found : "a series";
    throw templateError("TEMPLATE_CONFLICT", `template ${name} cannot be set on ${path}: ${shown} conflicts with it`, {
      rule: "templateOverSeries",
      template: name,
      setOn: path,
    });
  }

  /**
   * A device may start using the template between the search and the command. So a second search runs once no leader
   * can activate the template any more. If it finds a device, the template is set again.
   */
  async #unset({ template: name, path }: StatementOf<"unsetTemplate">, { session, request }: Asked): Promise<number> {
    const { cluster } = this.#options;
    const { metaState, coordinator, data } = cluster;
    if (metaState.templates.pathsOf(name).includes(path)) await this.#requireUnused(name, path, session);
    const { index, affected } = await coordinator.writeMeta(request, { kind: "unsetTemplate", name, path });
    await knownEverywhere(cluster, index, `template ${name} is unset`);
    // A barrier that deletes nothing: once it is applied, so is everything that the leaders had in their logs.
    await data.delete({ kind: "template", template: name, patterns: [] }, undefined);
    try {
      await this.#requireUnused(name, path, session);
    } catch (error) {
      if (hasCode(error, "TEMPLATE_IN_USE") && metaState.templates.setOn(path) === undefined) {
        const again = await coordinator.writeMeta(undefined, { kind: "setTemplate", name, path });
        await knownEverywhere(cluster, again.index, `template ${name} is in use and stays set`);
      }
      throw error;
    }
    return affected;
  }

  async #requireUnused(name: string, path: string | undefined, session: Session): Promise<void> {
    const device = await firstFound(this.#options, devicesUsing(name, path, 1));
    if (device === undefined) return;
    const shown = this.#may(session, "READ_TIMESERIES", device) ? device : "a device that you may not read";
    throw templateError("TEMPLATE_IN_USE", `${shown} uses template ${name}: DEACTIVATE it first`, {
      rule: "templateInUse",
      device: shown,
    });
  }

  /** Returns the number of series created. This is idempotent, so it needs no request number. */
  async #activate(devices: readonly string[], { dialect, principal }: Session): Promise<number> {
    const { templates } = this.#options.cluster.metaState;
    const uses = devices.map((device) => {
      const use = templates.setOn(device);
      if (use !== undefined) return [use.owner, use.whole] as const;
      throw templateError("TEMPLATE_NOT_SET", `no template is set on ${device} or above it`, {
        rule: "noTemplateOnDevice",
        device,
      });
    });
    // The statement may name only a nested device, but it creates the series of the whole owning device.
    const needs = uses.map(([path]): Need => ({ privilege: "CREATE_TIMESERIES", path }));
    await this.#guard.require(principal, needs, `CREATE TIMESERIES OF SCHEMA TEMPLATE ON ${devices.join(", ")}`);
    const created = await this.#create(uses);
    const used = uses.find(([, { series }]) => series.length > 0);
    if (created === 0 && used !== undefined && dialect.writes.templatesAreStrict)
      throw templateError("TEMPLATE_IN_USE", `${used[0]} already uses template ${used[1].name}`, {
        rule: "templateInUse",
        device: used[0],
      });
    return created;
  }

  async #create(uses: readonly (readonly [device: string, template: Template])[]): Promise<number> {
    const { data } = this.#options.cluster;
    let created = 0;
    const weights = uses.map(([device, { series }]) => series.length * pathWeight(device));
    for (let from = 0, count = 0, to = 0; to < uses.length; ) {
      count += weights[to++] ?? 0;
      if (to < uses.length && count + (weights[to] ?? 0) <= SERIES_A_WRITE) continue;
      const series = uses.slice(from, to).flatMap(([device, template]) => definitionsOf(template, device));
      if (count > 0)
        created += (await data.write({ kind: "ensureSeries", series, existing: "keep" }, undefined)).affected;
      [from, count] = [to, 0];
    }
    return created;
  }

  /** Deletes before checking: a device may have series of a template that is not set, such as synced ones. */
  async deactivate(deleter: Deleter, statement: StatementOf<"deactivateTemplate">, dialect: Dialect): Promise<number> {
    const { template, devices } = statement;
    const { cluster } = this.#options;
    await cluster.coordinator.catchUpMetaForWrite();
    const patterns = patternsOf(
      devices.map((text) => ({ text })),
      dialect,
    );
    return deleter.delete({ kind: "template", template, patterns: this.#withNested(patterns, template) }, () =>
      this.#refuseInactive(statement, patterns),
    );
  }

  #refuseInactive({ template, devices }: StatementOf<"deactivateTemplate">, patterns: readonly PathPattern[]): never {
    const { metaState } = this.#options.cluster;
    const named = devices.join(", ");
    if (template !== undefined) {
      const paths = metaState.templates.pathsOf(requireTemplate(metaState.templates.named(template), template).name);
      if (!paths.some((path) => patterns.some((pattern) => mayMeet(pattern, path))))
        throw templateError("TEMPLATE_NOT_SET", `template ${template} is not set on, above or below ${named}`, {
          rule: "templateNotOnDevices",
          template,
          devices: named,
        });
    }
    throw templateError("TEMPLATE_NOT_SET", `no device matching ${named} uses the template`, {
      rule: "templateNotActive",
    });
  }

  /** Adds the devices of nested series to fixed-depth patterns, which do not match anything below themselves. */
  #withNested(patterns: readonly PathPattern[], name: string | undefined): readonly PathPattern[] {
    const { templates } = this.#options.cluster.metaState;
    const fixed = patterns.filter(({ hasFixedDepth }) => hasFixedDepth);
    const paths = templates.pathsOf(name).filter((path) => fixed.some((pattern) => mayMeet(pattern, path)));
    const met = new Set(paths.flatMap((path) => templates.setOn(path)?.whole ?? []));
    const nested = [...met].flatMap((template) => [...partsOfTemplate(template).keys()].filter((path) => path !== ""));
    // A device of one template may have the name of a nested device of another.
    if (nested.length > 0 && met.size > 1)
      throw new RingtideError(
        "SQL_SEMANTIC",
        "the paths in FROM match several templates, and one has nested series, so the devices are ambiguous: specify the template before FROM",
      );
    return [...patterns, ...fixed.flatMap(({ path }) => nested.map((below) => new PathPattern(`${path}.${below}!`)))];
  }

  #may({ principal: { name } }: Session, privilege: Privilege, path: string): boolean {
    return name === ROOT_USER || this.#options.cluster.metaState.access.may(name, privilege, path);
  }
}

function templateError(code: ErrorCode, message: string, details: BrokenRule): RingtideError {
  return new RingtideError(code, message, { details });
}

/** The message equals that of the meta group, because `iotdb/src/apply-errors.ts` matches both. Do not reword it. */
export function requireTemplate(template: Template | undefined, name: string): Template {
  if (template === undefined) throw new RingtideError("TEMPLATE_NOT_FOUND", `there is no template ${name}`);
  return template;
}

/** Returns the template with only these series. The others still determine which nested devices are aligned. */
function withOnly(template: Template, names: ReadonlySet<string>): Template {
  const aligned = new Set(definitionsOf(template, "root").flatMap(({ path, isAligned }) => (isAligned ? path : [])));
  const series = template.series.filter(({ measurement }) => names.has(measurement));
  return {
    ...template,
    series: series.map(({ isAligned: _, ...one }) =>
      aligned.has(`root.${one.measurement}`) ? { ...one, isAligned: true } : one,
    ),
  };
}

function seriesOf({ measurement, type: name, isAligned, ...given }: TemplateColumn): TemplateSeries {
  checkEncoding(measurement, name, given.encoding ?? "");
  const type = SeriesType[name];
  const format = shownFormat({ ...given, type: storedType(type) });
  return { measurement, type, ...format, ...(isAligned && !isNode(measurement) && { isAligned }) };
}

/** False if the pattern matches nothing at or below the path. */
function mayMeet(pattern: PathPattern, path: string): boolean {
  const deep = pattern.nodes.indexOf("**");
  const nodes = splitPath(path).slice(0, deep < 0 ? pattern.nodes.length : deep);
  return nodes.every((node, depth) => pattern.matchesNode(depth, node));
}

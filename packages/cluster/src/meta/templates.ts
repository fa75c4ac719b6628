import { type ErrorCode, findPrefix, isPrefixPath, splitPath } from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";
import { isSeriesType, type SeriesType } from "@ringtide/tsfile";
import * as v from "valibot";
import { checkedBy, FLAG, fields, listOf, NAME, ofKind, PATH, type Schema } from "../base/command-schema.ts";
import { type Template, type TemplateSeries, type TemplateUse, useOfTemplate } from "../base/template.ts";
import type { MetaPart } from "./part.ts";
import { PathMap } from "./path-map.ts";
import type { StorageGroups } from "./storage-groups.ts";

// The IoTDB port, also that of released nodes, matches some error messages of this file.
// Do not reword those listed in iotdb/src/apply-errors.ts.

const SERIES: Schema<TemplateSeries> = fields({
  measurement: v.pipe(
    v.string(),
    checkedBy((measurement) => splitPath(`root.${measurement}`)),
  ),
  type: v.custom<SeriesType>((type) => typeof type === "number" && isSeriesType(type)),
  encoding: v.string(),
  compression: v.string(),
  isAligned: FLAG,
});

/** Throws PATH_INVALID for an invalid path. */
export const TEMPLATE_COMMAND = v.variant("kind", [
  ofKind("createTemplate", { name: NAME, isAligned: v.boolean(), series: listOf(SERIES) }),
  ofKind("extendTemplate", { name: NAME, series: listOf(SERIES) }),
  ofKind("pruneTemplate", { name: NAME, measurement: v.string() }),
  ofKind("dropTemplate", { name: NAME }),
  ofKind("setTemplate", { name: NAME, path: PATH }),
  ofKind("unsetTemplate", { name: NAME, path: PATH }),
]);
type TemplateCommand = v.InferOutput<typeof TEMPLATE_COMMAND>;

const MAX_TEMPLATES = 1000;
const MAX_PATHS = 10_000;
const MAX_NAME_LENGTH = 255;
/** All series of a template have to fit in one entry of a data group's log. */
const MAX_TEMPLATE_SIZE = 1024 * 1024;
const MAX_SIZE_OF_ALL = 8 * MAX_TEMPLATE_SIZE;
const SERIES_OVERHEAD = 64;

/** Estimates the size of the series in a checkpoint, in characters. */
function sizeOf(series: readonly TemplateSeries[]): number {
  const texts = series.map(({ measurement, encoding, compression }) => measurement + encoding + compression);
  return texts.reduce((sum, { length }) => sum + length + SERIES_OVERHEAD, 0);
}

interface StoredTemplates {
  /** The templates, with the paths that they are set on. Absent while there are none. */
  readonly templates?: readonly (Template & { readonly paths: readonly string[] })[];
}

const DONE: ApplyOutcome = { ok: true, affected: 1 };

function refusal(code: ErrorCode, message: string): ApplyOutcome {
  return { ok: false, code, message };
}

/** The templates, and the paths that they are set on. Only the data groups know which devices use one. */
export class Templates implements MetaPart<TemplateCommand, StoredTemplates> {
  readonly #storageGroups: Pick<StorageGroups, "groupOf">;
  readonly #byName = new Map<string, Template>();
  /** Template names by path. No path is below another. */
  readonly #set = new PathMap<string>();
  /** The same by template. */
  readonly #pathsByName = new Map<string, Set<string>>();
  /** The size of all templates together; see `sizeOf`. */
  #size = 0;

  constructor(storageGroups: Pick<StorageGroups, "groupOf">) {
    this.#storageGroups = storageGroups;
  }

  get isEmpty(): boolean {
    return this.#byName.size === 0;
  }

  /** Sorted by name. */
  get all(): readonly Template[] {
    return [...this.#byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  named(name: string): Template | undefined {
    return this.#byName.get(name);
  }

  /** Returns the sorted paths on which the template is set, or on which any is set if `name` is undefined. */
  pathsOf(name: string | undefined): readonly string[] {
    return name === undefined ? this.#set.paths : Array.from(this.#pathsByName.get(name) ?? []).sort();
  }

  /** Returns the sorted paths above, at and below `path` on which a template is set. */
  pathsNear(path: string): readonly string[] {
    return this.#set.near(path);
  }

  /** Returns the template that is set on or above the device, and the path on which it is set. */
  setOn(device: string): (TemplateUse & { readonly path: string }) | undefined {
    const path = findPrefix(device, (prefix) => this.#set.has(prefix));
    const template = path === undefined ? undefined : this.#byName.get(this.#set.get(path) ?? "");
    return path === undefined || template === undefined
      ? undefined
      : { ...useOfTemplate(template, path, device), path };
  }

  execute(command: TemplateCommand): ApplyOutcome {
    if (command.kind === "createTemplate") return this.#create(command);
    const template = this.#byName.get(command.name);
    if (template === undefined) return refusal("TEMPLATE_NOT_FOUND", `there is no template ${command.name}`);
    switch (command.kind) {
      case "extendTemplate":
        return this.#extend(template, command.series);
      case "pruneTemplate":
        return this.#whileSet(template) ?? this.#prune(template, command.measurement);
      case "dropTemplate":
        return this.#whileSet(template) ?? this.#drop(template);
      case "setTemplate":
        return this.#setOnPath(template, command.path);
      case "unsetTemplate":
        return this.#unset(template, command.path);
    }
  }

  /** Unsets the templates that were set within deleted storage groups. */
  unsetWithin(storageGroups: readonly string[]): void {
    for (const path of storageGroups.flatMap((group) => this.#set.within(group))) this.#removePath(path);
  }

  #addPath(path: string, name: string): void {
    this.#set.set(path, name);
    this.#pathsByName.set(name, (this.#pathsByName.get(name) ?? new Set<string>()).add(path));
  }

  #removePath(path: string): void {
    this.#pathsByName.get(this.#set.get(path) ?? "")?.delete(path);
    this.#set.delete(path);
  }

  #put(template: Template): void {
    this.#size += sizeOf(template.series) - sizeOf(this.#byName.get(template.name)?.series ?? []);
    this.#byName.set(template.name, template);
  }

  #create({ name, isAligned, series }: Template): ApplyOutcome {
    if (this.#byName.has(name)) return refusal("TEMPLATE_CONFLICT", `template ${name} exists`);
    if (name.length > MAX_NAME_LENGTH)
      return refusal("TEMPLATE_LIMIT", `the name of a template has at most ${MAX_NAME_LENGTH} characters`);
    if (this.#byName.size >= MAX_TEMPLATES)
      return refusal("TEMPLATE_LIMIT", `the limit of ${MAX_TEMPLATES} templates is reached: drop one first`);
    return this.#extend({ name, isAligned, series: [] }, series);
  }

  #extend(template: Template, added: readonly TemplateSeries[]): ApplyOutcome {
    const { name } = template;
    const known = new Set(template.series.map(({ measurement }) => measurement));
    const seen = new Set<string>();
    for (const { measurement } of added) {
      if (known.has(measurement)) return refusal("TEMPLATE_CONFLICT", `template ${name} has ${measurement} already`);
      if (seen.has(measurement)) {
        const twice = this.#byName.has(name) ? `added to template ${name}` : `in the new template ${name}`;
        return refusal("TEMPLATE_CONFLICT", `${measurement} would be ${twice} twice`);
      }
      seen.add(measurement);
    }
    const series = [...template.series, ...added];
    if (sizeOf(series) > MAX_TEMPLATE_SIZE)
      return refusal("TEMPLATE_LIMIT", `template ${name} would take more than 1 MiB with ${series.length} series`);
    if (this.#size + sizeOf(added) > MAX_SIZE_OF_ALL)
      return refusal("TEMPLATE_LIMIT", "all templates together would take more than 8 MiB: drop one first");
    this.#put({ ...template, series });
    return DONE;
  }

  /** Removes a series, or all series nested below a path. */
  #prune(template: Template, measurement: string): ApplyOutcome {
    const series = template.series.filter((one) => !isPrefixPath(measurement, one.measurement));
    if (series.length === template.series.length)
      return refusal("PATH_NOT_FOUND", `template ${template.name} has no series ${measurement}`);
    this.#put({ ...template, series });
    return DONE;
  }

  #drop({ name, series }: Template): ApplyOutcome {
    this.#size -= sizeOf(series);
    this.#pathsByName.delete(name);
    this.#byName.delete(name);
    return DONE;
  }

  #whileSet({ name }: Template): ApplyOutcome | undefined {
    const [path] = this.pathsOf(name);
    if (path === undefined) return undefined;
    return refusal("TEMPLATE_IN_USE", `template ${name} is set on ${path}: UNSET it first`);
  }

  #setOnPath({ name }: Template, path: string): ApplyOutcome {
    if (this.#storageGroups.groupOf(path) === undefined)
      return refusal("STORAGE_GROUP_NOT_FOUND", `${path} is not in any storage group: create one for it first`);
    const [other] = this.pathsNear(path);
    if (other !== undefined)
      return refusal("TEMPLATE_CONFLICT", `template ${this.#set.get(other)} is set on ${other}: a device has only one`);
    if (this.#set.size >= MAX_PATHS)
      return refusal(
        "TEMPLATE_LIMIT",
        `templates are set on ${MAX_PATHS} paths, which is the limit: set them higher up`,
      );
    this.#addPath(path, name);
    return DONE;
  }

  #unset({ name }: Template, path: string): ApplyOutcome {
    if (this.#set.get(path) !== name) return refusal("TEMPLATE_NOT_SET", `template ${name} is not set on ${path}`);
    this.#removePath(path);
    return DONE;
  }

  store(): StoredTemplates {
    if (this.isEmpty) return {};
    return { templates: this.all.map((template) => ({ ...template, paths: this.pathsOf(template.name) })) };
  }

  restore({ templates = [] }: StoredTemplates): void {
    this.#byName.clear();
    this.#set.clear();
    this.#pathsByName.clear();
    this.#size = 0;
    for (const { paths, ...template } of templates) {
      this.#put(template);
      for (const path of paths) this.#addPath(path, template.name);
    }
  }
}

import type { TypeName } from "./data-types.ts";

/** A series that each device of a template gets. */
export interface TemplateColumn {
  /** A name, or for a nested series its path below the device: `GPS.lat`. */
  readonly measurement: string;
  /** Only for a nested series: the device that it lies in is aligned. */
  readonly isAligned?: true;
  readonly type: TypeName;
  readonly encoding: string | undefined;
  readonly compression: string | undefined;
}

/** Statements that change templates or their use. `template` is a name without quotes. */
export type TemplateChange =
  | {
      readonly kind: "createTemplate";
      readonly template: string;
      readonly isAligned: boolean;
      readonly series: readonly TemplateColumn[];
    }
  | { readonly kind: "alterTemplate"; readonly template: string; readonly added: readonly TemplateColumn[] }
  /** Only a call of IoTDB's clients takes out a series, or all that are nested below a path. */
  | { readonly kind: "alterTemplate"; readonly template: string; readonly removed: string }
  | { readonly kind: "dropTemplate"; readonly template: string }
  | { readonly kind: "setTemplate" | "unsetTemplate"; readonly template: string; readonly path: string }
  | { readonly kind: "activateTemplate"; readonly devices: readonly string[] }
  /** `devices` may have wildcards. `template` undefined: whichever they use. */
  | { readonly kind: "deactivateTemplate"; readonly template: string | undefined; readonly devices: readonly string[] };

/** Statements that show templates. `template` undefined: all. */
export type TemplateListing =
  | { readonly kind: "showTemplates" }
  | { readonly kind: "showTemplateSeries"; readonly template: string }
  | { readonly kind: "showTemplatePaths"; readonly template: string | undefined }
  /** `devices` may have wildcards. Undefined: all. */
  | {
      readonly kind: "showTemplateDevices";
      readonly template: string | undefined;
      readonly devices: string | undefined;
    };

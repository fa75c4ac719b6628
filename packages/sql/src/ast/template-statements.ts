import type { TypeName } from "../catalogue/data-types.ts";

/** A series that a template defines for each of its devices. */
export interface TemplateColumn {
  /** A name, or for a nested series its path below the device: `GPS.lat`. */
  readonly measurement: string;
  /** Set only for a nested series whose own device is aligned. */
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
  /** Removes a series, or all series nested below a path. Only IoTDB's RPC calls produce this; SQL cannot. */
  | { readonly kind: "alterTemplate"; readonly template: string; readonly removed: string }
  | { readonly kind: "dropTemplate"; readonly template: string }
  | { readonly kind: "setTemplate" | "unsetTemplate"; readonly template: string; readonly path: string }
  | { readonly kind: "activateTemplate"; readonly devices: readonly string[] }
  /** `devices` may have wildcards. If `template` is undefined, any template matches. */
  | { readonly kind: "deactivateTemplate"; readonly template: string | undefined; readonly devices: readonly string[] };

/** Statements that show templates. An undefined `template` means all. */
export type TemplateListing =
  | { readonly kind: "showTemplates" }
  | { readonly kind: "showTemplateSeries"; readonly template: string }
  | { readonly kind: "showTemplatePaths"; readonly template: string | undefined }
  /** `devices` may have wildcards. Undefined means all. */
  | {
      readonly kind: "showTemplateDevices";
      readonly template: string | undefined;
      readonly devices: string | undefined;
    };

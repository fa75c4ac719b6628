/**
 * The details of errors that the IoTDB port translates to IoTDB's wording. `rule` names the rule that a statement
 * broke, and the other fields are its arguments, so the translation does not depend on the message.
 *
 * The node that serves the client throws these errors itself. Errors of `apply` cannot have a rule, because only their
 * code and message are stored and sent.
 */
export type BrokenRule = QueryRule | SchemaRule;

/** Rules of queries, SELECT INTO, DELETE and continuous queries. */
export type QueryRule =
  | {
      readonly rule:
        | "seriesWithAggregates"
        | "withoutNullColumn"
        | "deleteRange"
        | "intoWithAggregates"
        | "intoFromPaths"
        | "intoSeriesCount"
        | "intoMeasurementCount"
        | "intoDeviceCount"
        | "intoDuplicateTarget"
        | "intoMixedAlignment"
        | "intoAmbiguous"
        | "placeholderWithExpression"
        | "placeholderPosition"
        | "placeholderSyntax"
        | "placeholderBeyondFrom"
        | "placeholderBeyondSource"
        | "continuousWithoutInterval"
        | "continuousEmptyRange"
        | "continuousReversedRange"
        | "continuousShortRange"
        | "continuousWithoutInto"
        | "continuousGroupByRange"
        | "continuousTimeFilter"
        | "continuousItemCount"
        | "continuousLevel"
        | "tagsWithValueFilter"
        | "tagsWithExpression";
    }
  /** `quoted` is text that the parser took from the statement. It is masked wherever the message is. */
  | {
      readonly rule: "unknownFunction" | "unknownType" | "tagsDuplicateKey" | "tagsKeyAsAlias";
      readonly quoted: string;
    }
  /** `clause` has the SQL keywords, such as `ALIGN BY DEVICE`. */
  | { readonly rule: "countRange" | "intoWithClause" | "tagsWithClause"; readonly clause: string }
  | { readonly rule: "ambiguousAlias"; readonly alias: string }
  | { readonly rule: "columnOffsetRange"; readonly skipped: number; readonly columns: number }
  /** Both are decimal numbers of ticks. */
  | { readonly rule: "continuousShortInterval"; readonly every: string; readonly minimum: string }
  | { readonly rule: "unknownTag"; readonly key: string };

/** Rules of series and templates. */
export type SchemaRule =
  | { readonly rule: "encodingOfType"; readonly path: string; readonly encoding: string; readonly type: string }
  | {
      readonly rule: "deadbandSetting";
      readonly path: string;
      readonly setting: "COMPDEV" | "COMPMINTIME" | "COMPMAXTIME";
      readonly problem: "missing" | "malformed" | "negative" | "notAboveMinimum";
    }
  | { readonly rule: "noTemplateOnDevice" | "templateInUse"; readonly device: string }
  | { readonly rule: "templateNotOnDevices"; readonly template: string; readonly devices: string }
  | { readonly rule: "templateNotActive" }
  | { readonly rule: "templateOverSeries"; readonly template: string; readonly setOn: string }
  | {
      readonly rule: "seriesUnderTemplate";
      readonly series: string;
      readonly template: string;
      readonly setOn: string;
    };

/** How the MQTT messages of some topics are read. The meta group stores rules in this form. */
export interface MqttRule {
  /** A topic filter, such as `tele/+/SENSOR`. It identifies the rule. */
  readonly topics: string;
  /** Words such as `time=ts` and `ignore`. */
  readonly settings: readonly string[];
}

export interface MqttRulesReport {
  /** In the order of precedence. */
  readonly rules: readonly MqttRule[];
}

export interface MqttRuleChange {
  readonly before?: MqttRule;
  readonly after?: MqttRule;
}

/** What a message would store. */
export interface MqttPreview {
  /** The rule that applies to the topic. */
  readonly rule?: MqttRule;
  readonly points: readonly PreviewedPoint[];
  readonly refused: readonly PreviewedEvents[];
  readonly adjusted: readonly PreviewedEvents[];
  readonly suggestedRule?: MqttRule;
}

export interface PreviewedPoint {
  readonly path: string;
  /** ISO 8601, in the node's time zone. */
  readonly time: string;
  readonly isArrivalTime: boolean;
  readonly type: string;
  readonly value: string;
  readonly isNewSeries: boolean;
}

export interface PreviewedEvents {
  /** An error code, or the name of an adjustment. */
  readonly reason: string;
  readonly count: number;
  readonly example: string;
}

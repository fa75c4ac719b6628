import type { ApplyOutcome } from "@ringtide/engine";
import type { MqttRule } from "@ringtide/proto";
import * as v from "valibot";
import { listOf, ofKind, textUpTo } from "../base/command-schema.ts";
import type { MetaPart } from "./part.ts";

/** These limits bound the state that each node holds in memory. They decide outcomes, so all nodes must agree on them. */
const MAX_RULES = 1000;
export const MAX_MQTT_RULE_LENGTH = 1000;

/** Requires the feature `mqttRules`. */
export const MQTT_RULE_COMMAND = v.variant("kind", [
  v.pipe(
    ofKind("setMqttRule", { topics: v.string(), settings: listOf(v.string()) }),
    v.check(({ topics, settings }) => [topics, ...settings].join(" ").length <= MAX_MQTT_RULE_LENGTH, "is too long"),
  ),
  ofKind("deleteMqttRule", { topics: textUpTo(MAX_MQTT_RULE_LENGTH) }),
]);
type MqttRuleCommand = v.InferOutput<typeof MQTT_RULE_COMMAND>;

interface StoredRules {
  /** Absent while there are none. */
  readonly mqttRules?: readonly MqttRule[];
}

/** The rules by MQTT topic. The `ingest` package validates and interprets their settings. */
export class MqttRules implements MetaPart<MqttRuleCommand, StoredRules> {
  #list: readonly MqttRule[] = [];

  get list(): readonly MqttRule[] {
    return this.#list;
  }

  execute(command: MqttRuleCommand): ApplyOutcome {
    const others = this.#list.filter(({ topics }) => topics !== command.topics);
    if (command.kind === "deleteMqttRule") {
      const affected = this.#list.length - others.length;
      this.#list = others;
      return { ok: true, affected };
    }
    if (others.length >= MAX_RULES) {
      const message = `the limit of ${MAX_RULES} MQTT rules is reached: delete some, or combine them with + and #`;
      return { ok: false, code: "CONFIG_INVALID_VALUE", message };
    }
    this.#list = [...others, { topics: command.topics, settings: command.settings }];
    return { ok: true, affected: 1 };
  }

  store(): StoredRules {
    return this.#list.length === 0 ? {} : { mqttRules: this.#list };
  }

  restore({ mqttRules = [] }: StoredRules): void {
    this.#list = mqttRules;
  }
}

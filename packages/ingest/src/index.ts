export { PARSE_PIECE, parseOnThread } from "./lines/parse-task.ts";
export { influxProbes, lineRoutes } from "./lines/routes.ts";
export { mqttEndpoint } from "./mqtt/endpoint.ts";
export { DATABASE as MQTT_DATABASE } from "./mqtt/message.ts";
export { previewMessage } from "./mqtt/preview.ts";
export { checkedRule, migratedRule, nameOfSetting, REMOVED_SETTING } from "./mqtt/rule-syntax.ts";
export { inPrecedence, ruleFor, suggestedRule } from "./mqtt/topics.ts";
export { remoteWriteRoutes } from "./prometheus/routes.ts";

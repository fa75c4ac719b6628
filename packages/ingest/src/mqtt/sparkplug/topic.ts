/* The mapping from Sparkplug's topics to paths. Paths are stored, so it must never change. */
import { plainNode, tagNode } from "@ringtide/common";
import { DATABASE } from "../message.ts";

/** Its name keeps users from searching there for values. */
const RECORDS = `${DATABASE}.sparkplug_births`;
const TOPIC = /^spBv1\.0\/([^/]+)\/([ND])(BIRTH|DATA|DEATH|CMD)\/([^/]+)(?:\/([^/]+))?$/;

/** Longer topics are read like any other, so that no id makes the paths of records too long. */
const MAX_TOPIC_LENGTH = 1024;

/** The device id that stands for the edge node itself. */
export const OWN = "";

export interface SparkplugTopic {
  readonly kind: "BIRTH" | "DATA" | "DEATH" | "CMD";
  /** The path of the edge node's own metrics. */
  readonly edgePath: string;
  /** The path below which the births of the edge node and its devices are kept. */
  readonly recordPath: string;
  readonly deviceId: string;
}

/** Returns undefined for any topic that is not that of an edge node or device. */
export function sparkplugTopicOf(topic: string): SparkplugTopic | undefined {
  if (topic.length > MAX_TOPIC_LENGTH) return undefined;
  const [, group, scope, kind, edgeNode = "", deviceId = OWN] = TOPIC.exec(topic) ?? [];
  if (group === undefined || (scope === "N") !== (deviceId === OWN)) return undefined;
  return {
    kind: kind as SparkplugTopic["kind"],
    edgePath: [DATABASE, plainNode(group), tagNode("edge_node", edgeNode)].join("."),
    recordPath: [RECORDS, plainNode(group), plainNode(edgeNode)].join("."),
    deviceId,
  };
}

export function devicePathOf(edgePath: string, deviceId: string): string {
  return deviceId === OWN ? edgePath : [edgePath, tagNode("device", deviceId)].join(".");
}

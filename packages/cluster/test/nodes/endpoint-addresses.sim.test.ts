import { endpointAddress, type NodeStatus } from "@ringtide/cluster";
import { expect, it } from "vitest";
import { simulate } from "../support/virtual-nodes.ts";

const at = (port: number) => ({ host: "10.0.0.7", port });

it("a node reports its ports to the others, also in the form that nodes of 0.2 read", () =>
  simulate(async (nodes) => {
    const endpoints = { client: at(55560), iotdb: at(6667) };
    await nodes.form(1, { endpointAddresses: () => endpoints });
    const sent = JSON.stringify(nodes.node(1).cluster.localStatus());
    expect(sent).toContain(',"iotdb":{"host":"10.0.0.7","port":6667},');
    const status = JSON.parse(sent) as NodeStatus;
    expect([endpointAddress(status, "client"), endpointAddress(status, "http")]).toEqual([at(55560), undefined]);
    const { doors: _, ...earlier } = status;
    expect([endpointAddress(earlier, "iotdb"), endpointAddress(earlier, "client")]).toEqual([at(6667), undefined]);
  }));

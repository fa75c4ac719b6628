import { globSync, readdirSync } from "node:fs";
import * as today from "@ringtide/client";
import { META_GROUP } from "@ringtide/common";
import { createDisk } from "@ringtide/common/node";
import { EntryKind } from "@ringtide/raft";
import { readLogDirectory } from "@ringtide/raftlog";
import { SEED } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { type Answer, answerOf, firstColumn } from "./support/answers.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { isBefore } from "./support/releases.ts";
import { ROW_INPUTS } from "./support/row-inputs.ts";
import { RowSender, SINGLE_NODE } from "./support/row-sender.ts";
import { VERSIONS } from "./support/versions.ts";

/** The commands that insert rows, with their codes in the log and the releases that began and ceased to write them. */
const INSERTS = [
  { name: "blocks", code: 1, since: "0.1.0" },
  { name: "SQL rows", code: 2, since: "0.1.0" },
  { name: "plain rows", code: 21, since: "0.3.0", until: "0.5.0" },
  { name: "rows as blocks", code: 23, since: "0.4.0", until: "0.5.0" },
  { name: "row batch", code: 24, since: "0.5.0" },
  { name: "row batches", code: 25, since: "0.5.0" },
];
const HAS_REQUEST = 1;
const HAS_EPOCH = 8;

/** Names the kinds of inserts in a node's log. It reads their codes, because `decodeCommand` gives two of them one kind. */
async function insertsInLog({ dataDirectory }: NodeProcess): Promise<string[]> {
  const codes = new Set<number | undefined>();
  for await (const found of readLogDirectory(createDisk(), `${dataDirectory}/log`)) {
    if (!("entry" in found) || found.group === META_GROUP || found.entry.kind !== EntryKind.PHYSICAL_PLAN) continue;
    const { payload } = found.entry;
    const flags = payload[1] as number;
    codes.add(payload[2 + (flags & HAS_REQUEST ? 24 : 0) + (flags & HAS_EPOCH ? 8 : 0)]);
  }
  return INSERTS.filter(({ code }) => codes.has(code)).map(({ name }) => name);
}

async function allRows({ session }: RowSender): Promise<Answer[]> {
  const answers: Answer[] = [];
  for (const device of firstColumn(await answerOf(session, "SHOW DEVICES")))
    answers.push(await answerOf(session, `SELECT * FROM ${device}`));
  return answers;
}

it.each(readdirSync(VERSIONS))(`the log of version %s replays every kind of insert (SEED=${SEED})`, async (version) => {
  const { programs, nodes } = await releasedNodes(version, 1);
  const [node] = nodes as [NodeProcess];
  const client = await programs.client();
  const has = (release: string) => !isBefore(programs.release, release);
  const inputs = ROW_INPUTS.filter(({ isLineProtocol }) => !isLineProtocol || has("0.4.0"));

  await node.startAs("released", SINGLE_NODE);
  const writer = await RowSender.connect(node, client);
  onTestFinished(() => writer.session.close());
  for (const [i, { requests }] of inputs.entries()) await writer.send(`db${i}`, requests(`db${i}`));
  const written = await allRows(writer);
  expect(written.length).toBeGreaterThan(inputs.length);
  await writer.session.close();
  await node.kill();
  expect(globSync(`${node.dataDirectory}/groups/*/*.tsfile`), "the rows are only in the log").toEqual([]);
  const kinds = INSERTS.filter(({ since, until }) => has(since) && (until === undefined || !has(until)));
  expect(await insertsInLog(node)).toEqual(kinds.map(({ name }) => name));

  await node.startAs("today", SINGLE_NODE);
  const reader = await RowSender.connect(node, today);
  onTestFinished(() => reader.session.close());
  expect(await allRows(reader)).toEqual(written);
  await reader.session.execute("FLUSH");
  expect(await allRows(reader), "after a flush").toEqual(written);
});

import { beforeAll, expect, it } from "vitest";
import { Plant, T } from "./plant.ts";

/** A payload in the format of a real sender, shortened and with invented values. */
interface Format {
  readonly sender: string;
  readonly payload: unknown;
  /** Without a rule: the number of points, the reasons that are counted, and the settings that are suggested. */
  readonly plain: readonly [points: number, said: string, suggested?: string];
  /** The rule, if it is not the suggested one. */
  readonly rule?: string;
  /** With the rule, the value of each series. `m` is the last level of the topic. */
  readonly stored: Readonly<Record<string, unknown>>;
  readonly hasNoTime?: true;
}

const S = T / 1000;
const ISO = "2025-12-31T23:59:00Z";

const FORMATS: readonly Format[] = [
  {
    sender: "rtl_433",
    payload: '{"time" : "2025-12-31 23:59:00", "model" : "Tower", "id" : 731, "temperature_C" : 4.300}',
    plain: [3, "timeGuessed"],
    rule: "name=model tags=id zone=UTC",
    stored: { "m.Tower.id:731.temperature_C": 4.3 },
  },
  {
    sender: "OwnTracks",
    payload: { _type: "location", lat: 47.1, lon: 9.2, tst: S },
    plain: [4, "timeUnused", "time=tst"],
    stored: { "m._type": "location", "m.lat": 47.1, "m.lon": 9.2 },
  },
  {
    sender: "ChirpStack",
    payload: {
      time: "2025-12-31T23:59:00.000412345+00:00",
      devAddr: "00731E20",
      object: { level: 1.7 },
      rxInfo: [{ rssi: -91 }],
    },
    plain: [3, "timeTruncated"],
    stored: { "m.devAddr": "00731E20", "m.object.level": 1.7, "m.rxInfo.0.rssi": -91 },
  },
  {
    sender: "OPC UA PubSub",
    payload: {
      MessageType: "ua-data",
      Messages: [4, 5].map((id) => ({ DataSetWriterId: id, Timestamp: ISO, Payload: { Flow: { Value: id / 2 } } })),
    },
    plain: [7, "rowsUnnamed", "rows=Messages tags=DataSetWriterId"],
    rule: "rows=Messages tags=DataSetWriterId value=Payload skip=MessageType",
    stored: { "m.DataSetWriterId:4.Flow.Value": 2, "m.DataSetWriterId:5.Flow.Value": 2.5 },
  },
  {
    sender: "ThingsBoard devices",
    payload: [{ ts: T, values: { rpm: 930, on: true } }],
    plain: [3, "timeUnused", "time=ts"],
    stored: { "m.values.rpm": 930, "m.values.on": true },
  },
  {
    sender: "SenML",
    payload: [
      { bn: "pump_", bt: S + 5, n: "volts", t: -5, u: "V", v: 229 },
      { n: "on", t: -5, vb: true },
    ],
    plain: [9, "rowsUnnamed timeShifted", "format=senml"],
    stored: { "m.pump_volts": 229, "m.pump_volts.u": "V", "m.pump_on": true },
  },
  {
    sender: "Domoticz",
    payload: { idx: 12, id: "000140E4", description: "", svalue1: "19.4" },
    plain: [3, "numberQuoted valueSkipped", "numbers"],
    rule: "tags=idx numbers",
    stored: { "m.idx:12.id": "000140E4", "m.idx:12.svalue1": 19.4 },
    hasNoTime: true,
  },
  {
    sender: "Ruuvi Gateway",
    payload: { rssi: -70, aoa: [], gwts: `${S + 2}`, ts: `${S}`, data: "0201061B", coords: "" },
    plain: [4, "timeUnused valueSkipped", "time=ts"],
    stored: { "m.rssi": -70, "m.gwts": `${S + 2}`, "m.data": "0201061B" },
  },
  {
    sender: "wmbusmeters",
    payload: { id: "07310042", total_m3: 88.125, time_dry: "", timestamp: ISO },
    plain: [2, "valueSkipped"],
    stored: { "m.id": "07310042", "m.total_m3": 88.125 },
  },
  {
    sender: "Sensor.Community",
    payload: {
      sensordatavalues: [
        { value_type: "SDS_P1", value: "9.10" },
        { value_type: "SDS_P2", value: "3.25" },
      ],
    },
    plain: [4, "rowsUnnamed", "rows=sensordatavalues name=value_type value=value numbers"],
    stored: { "m.SDS_P1": 9.1, "m.SDS_P2": 3.25 },
    hasNoTime: true,
  },
  {
    sender: "ThingSpeak devices",
    payload: "field1=61&field2=18.5&status=OK",
    plain: [1, "numberAsText", "format=pairs"],
    stored: { "m.field1": 61, "m.field2": 18.5, "m.status": "OK" },
    hasNoTime: true,
  },
  {
    sender: "EMQX Neuron",
    payload: {
      node: "plc",
      timestamp: T,
      tags: [
        { name: "speed", value: 41 },
        { name: "load", error: 3002 },
      ],
    },
    plain: [5, "rowsUnnamed", "rows=tags name=name value=value"],
    stored: { "m.node": "plc", "m.speed": 41, "m.load.error": 3002 },
  },
  {
    sender: "Cumulocity SmartREST",
    payload: `200,Oven,T,181.5,C,${ISO}`,
    plain: [1, ""],
    rule: "columns=template,fragment,series,v,unit,time name=fragment,series value=v skip=template",
    stored: { "m.Oven.T": 181.5, "m.Oven.T.unit": "C" },
  },
  {
    sender: "Victron Venus OS",
    payload: { value: 83.5 },
    plain: [1, ""],
    rule: "value=value",
    stored: { m: 83.5 },
    hasNoTime: true,
  },
  {
    sender: "WeeWX",
    payload: { dateTime: `${S}.0`, outTemp_C: "-2.25", windDir: "310.0" },
    plain: [3, "timeUnused", "time=dateTime numbers"],
    stored: { "m.outTemp_C": -2.25, "m.windDir": 310 },
  },
  {
    sender: "AI-on-the-edge meter",
    payload: { value: "72.031", raw: "00072.031", rate: "", timestamp: "2026-01-01T00:59:00+0100" },
    plain: [2, "numberQuoted valueSkipped", "numbers"],
    stored: { "m.value": 72.031, "m.raw": 72.031 },
  },
  {
    sender: "Theengs gateway",
    payload: { id: "A4:C1:38:00:11:22", tempc: 17.8, batt: 64 },
    plain: [3, ""],
    stored: { "m.id": "A4:C1:38:00:11:22", "m.tempc": 17.8, "m.batt": 64 },
    hasNoTime: true,
  },
  {
    sender: "Siemens Industrial Edge",
    payload: {
      seq: 8,
      vals: [
        { id: "201", qc: 3, ts: ISO, val: 6.5 },
        { id: "202", qc: 3, ts: ISO, val: false },
      ],
    },
    plain: [9, "rowsUnnamed", "rows=vals name=id value=val time=ts"],
    rule: "rows=vals name=id value=val time=ts skip=seq,qc",
    stored: { "m.201": 6.5, "m.202": false },
  },
  {
    sender: "Teltonika Modbus",
    payload: [
      { timestamp: S, name: "volts", data: [231] },
      { timestamp: S, name: "amps", data: [7] },
    ],
    plain: [4, "rowsMixed rowsUnnamed timeGuessed", "tags=name"],
    rule: "name=name value=data.0",
    stored: { "m.volts": 231, "m.amps": 7 },
  },
  {
    sender: "Advantech WISE",
    payload: { t: ISO, q: 192, di1: true, ai1: 4.02 },
    plain: [4, "timeUnused", "time=t"],
    stored: { "m.q": 192, "m.di1": true, "m.ai1": 4.02 },
  },
];

let plant: Plant;
beforeAll(async () => {
  plant = await Plant.start();
});

it.each(FORMATS)("the format of $sender is stored without a rule, and as intended with one", async (format) => {
  const { payload, plain, rule = plain[2], stored, hasNoTime } = format;
  const name = `f${FORMATS.indexOf(format)}`;
  plant.said();
  await plant.send(`plain/${name}/m`, payload);
  const count = Object.values(await plant.values(`plain.${name}`)).flat().length;
  expect([count, Object.keys(plant.said()).sort().join(" ")]).toEqual(plain.slice(0, 2));
  const { points, suggestedRule } = await plant.preview(`${name}/m`, payload);
  expect([points.length, suggestedRule?.settings.join(" ")]).toEqual([count, plain[2]]);

  if (rule !== undefined) await plant.addRule(`${name}/m ${rule}`);
  expect(await plant.send(`${name}/m`, payload)).toBeUndefined();
  const time: unknown = hasNoTime ? expect.closeTo(plant.wallMs, -4) : T;
  const expected = Object.entries(stored).map(([path, value]) => [path, [[time, value]]]);
  expect(await plant.points(name)).toEqual(Object.fromEntries(expected));
  expect(await plant.preview(`${name}/m`, payload)).not.toHaveProperty("suggestedRule");
});

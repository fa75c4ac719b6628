"""An edge node of pysparkplug. Arguments: the broker's port, and a file with the steps to publish."""

import json
import sys
import threading
import time

import pysparkplug as psp


def message(kind, payload, device=None):
    topic = psp.Topic(message_type=psp.MessageType[kind], group_id="Plant", edge_node_id="pypi", device_id=device)
    return psp.Message(topic=topic, payload=payload, qos=psp.QoS.AT_MOST_ONCE, retain=False)


def metric(sent):
    return psp.Metric(
        timestamp=sent["timestamp"],
        name=sent.get("name"),
        alias=sent["alias"],
        datatype=psp.DataType[sent["type"].upper()],
        value=sent["value"],
    )


now = psp.get_current_timestamp
bd_seq = psp.Metric(timestamp=now(), name="bdSeq", datatype=psp.DataType.INT64, value=3)
client = psp.Client(client_id="pypi")
client.set_will(message("NDEATH", psp.NDeath(timestamp=now(), bd_seq_metric=bd_seq)))
connected = threading.Event()
client.connect("127.0.0.1", port=int(sys.argv[1]), blocking=False, callback=lambda _: connected.set())
connected.wait()

with open(sys.argv[2], encoding="utf-8") as file:
    steps = json.load(file)
for step in steps:
    metrics = tuple(metric(sent) for sent in step["metrics"])
    if step["isBirth"]:
        client.publish(message("NBIRTH", psp.NBirth(timestamp=now(), seq=0, metrics=(bd_seq,))), include_dtypes=True)
        client.publish(message("DBIRTH", psp.DBirth(timestamp=now(), seq=1, metrics=metrics), "press"), include_dtypes=True)
        seq = 1
    else:
        seq = (seq + 1) % 256
        # Without their types, only the birth tells signed from unsigned integers.
        client.publish(message("DDATA", psp.DData(timestamp=now(), seq=seq, metrics=metrics), "press"), include_dtypes=False)
    time.sleep(0.02)
threading.Event().wait()

"""Continues the examples of docs/python.md, whose names it uses."""
import datetime, http.client, math, urllib.parse, urllib3


def pandas_of(stream):
    return pa.ipc.open_stream(stream).read_pandas(types_mapper=pd.ArrowDtype)


def check_page():
    expected = {"Time": list(times), "site": ["s07"] * 3, "PM2.5": [11.5, None, 14.0], "cars": [3, 4, 5]}
    for table in [pa.Table.from_pandas(result.to_pandas(types_mapper=pd.ArrowDtype)), pl.from_arrow(result).to_arrow()]:
        assert {name.strip('"'): values for name, values in table.to_pydict().items()} == expected, table
    assert list(rows["cars"]) == ["3", "4", "5"], rows
    awkward = pd.DataFrame({"Load (%)": [1.5], "rh%": [2.5], "a:b": [3.5]}, index=times[:1])
    with InfluxDBClient(URL, token=TOKEN, org="-") as client:
        client.write_api(SYNCHRONOUS).write("city", record=awkward, data_frame_measurement_name="odd")
    found = pl.from_arrow(sql("SELECT $f FROM root.city.odd", f=[{"field": name} for name in awkward]))
    assert found.row(0)[1:] == (1.5, 2.5, 3.5), found


def check_types():
    instant = datetime.datetime(2026, 3, 29, 1, 30, 0, 123000, datetime.timezone.utc)
    columns = {
        "BOOLEAN": (pa.bool_(), pl.Boolean, [True, None, False]),
        "INT32": (pa.int32(), pl.Int32, [-(2**31), None, 2**31 - 1]),
        "INT64": (pa.int64(), pl.Int64, [2**53 + 1, None, -(2**63)]),
        "FLOAT": (pa.float32(), pl.Float32, [0.5, 1.25, None]),
        "DOUBLE": (pa.float64(), pl.Float64, [None, 5e-324, 0.1]),
        "TEXT": (pa.string(), pl.String, ["", None, "温度 😀 '\"\\\n\0 -- $a ?"]),
        "STRING": (pa.string(), pl.String, [None, None, None]),
        "BLOB": (pa.binary(), pl.Binary, [b"\0\xff", b"", None]),
        "DATE": (pa.date32(), pl.Date, [datetime.date(1969, 12, 31), None, datetime.date(9999, 12, 31)]),
        "TIMESTAMP": (pa.timestamp("ms", "Europe/Berlin"), pl.Datetime("ms", "Europe/Berlin"), [instant, None, None]),
    }

    def parameter(value):
        if isinstance(value, bytes):
            return {"blob": value.hex()}
        if isinstance(value, datetime.datetime):
            return {"time": value.isoformat()}
        return value.isoformat() if isinstance(value, datetime.date) else value

    names = [{"identifier": name} for name in columns]
    for name in columns:
        sql(f"CREATE TIMESERIES root.types.d.$name {name}", name={"identifier": name})
    for row in range(3):
        values = [parameter(column[2][row]) for column in columns.values()]
        sql("INSERT INTO root.types.d(time, $names) VALUES ($row, $values)", names=names, row=row, values=values)
    fields = {"q": "SELECT $names FROM root.types.d", "params": {"names": names}, "zone": "Europe/Berlin"}
    stream = post("/sql?format=arrow", json=fields).content
    pa.ipc.open_stream(stream).read_all().validate(full=True)
    of_pandas, of_polars = pandas_of(stream), pl.read_ipc_stream(stream)
    for name, (arrow_type, polars_type, values) in columns.items():
        path = f"root.types.d.{name}"
        assert of_pandas[path].dtype == pd.ArrowDtype(arrow_type), of_pandas.dtypes
        assert of_polars[path].dtype == polars_type, of_polars.schema
        # Python compares times of different zones as unequal around a change of the offset.
        plain = lambda given: [v.timestamp() if isinstance(v, datetime.datetime) else v for v in given]
        assert plain(pa.array(of_pandas[path]).to_pylist()) == plain(values), name
        assert plain(of_polars[path].to_list()) == plain(values), name

    sql("INSERT INTO root.types.d(time, DOUBLE) VALUES (3, $v)", v={"float": "NaN"})
    twice = pl.from_arrow(sql("SELECT DOUBLE, DOUBLE FROM root.types.d WHERE time = 3"))
    assert twice.width == 3 and math.isnan(twice.row(0)[2]), twice


def check_other_results():
    for q, shape in [
        ("SELECT INT32 FROM root.types.d WHERE time = 99", (0, 2)),
        ("SELECT count(INT32) FROM root.types.d", (1, 1)),
        ("SELECT LAST INT32, TEXT FROM root.types.d", (2, 4)),
        ("SELECT INT32, BOOLEAN FROM root.types.* ORDER BY TIME DESC ALIGN BY DEVICE", (2, 4)),
        ("SHOW DATABASES root.types", (1, 1)),
        ("SELECT * FROM root.types.none.**", (0, 1)),
    ]:
        for zone in ["-08:00", "+05:30"]:
            stream = post("/sql", json={"q": q, "format": "arrow", "zone": zone}).content
            assert pandas_of(stream).shape == pl.read_ipc_stream(stream).shape == shape, (q, pandas_of(stream))


def assert_refused(stream):
    for read in [pandas_of, pl.read_ipc_stream]:
        try:
            read(stream)
        except (pa.ArrowException, OSError, pl.exceptions.PolarsError):
            continue
        raise AssertionError(f"{read.__name__} took {len(stream)} bytes of an incomplete result")


def check_incomplete_result():
    """The query is killed while most of its result has not been sent."""
    q = "SELECT " + ", ".join(["v"] * 20) + " FROM root.long.d"
    connection = http.client.HTTPConnection(urllib.parse.urlsplit(URL).netloc)
    connection.request("POST", "/sql?format=arrow", q)
    response = connection.getresponse()
    assert response.status == 200
    sql("KILL QUERY")
    try:
        response.read()
        raise AssertionError("the response has a normal end")
    except http.client.IncompleteRead as error:
        stream = error.partial
    reason = stream.rindex(b"\nincomplete result: QUERY_CANCELLED")
    assert_refused(stream)
    # A node that dies sends no reason.
    assert_refused(stream[: reason - 4])
    assert_refused(stream[: reason - 1000])

    with post("/sql?format=arrow", data=q, stream=True) as response:
        sql("KILL QUERY")
        try:
            pa.ipc.open_stream(response.raw).read_all()
        except (pa.ArrowException, OSError, urllib3.exceptions.ProtocolError):
            return
    raise AssertionError("pyarrow took an incomplete result from the connection")


for check in [check_page, check_types, check_other_results, check_incomplete_result]:
    check()
    print("passed", check.__name__)

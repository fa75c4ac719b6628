"""Uses Superset's REST API as its pages do, on the tables of site.ts. Superset runs in this process, without a port."""

import secrets
from os import environ
from pathlib import Path
from tempfile import TemporaryDirectory

URL = "postgresql://{PGUSER}:{PGPASSWORD}@{PGHOST}:{PGPORT}/{PGDATABASE}".format(**environ)
MEAN_FLOW = {"expressionType": "SIMPLE", "aggregate": "AVG", "column": {"column_name": "flow"}, "label": "mean"}
ONE_DAY = {"col": "time", "op": "TEMPORAL_RANGE", "val": "2025-01-01 : 2025-01-02"}
# The number of buckets in the two hours of data, for each time grain.
GRAINS = {"PT1S": 120, "PT30S": 120, "PT1M": 120, "PT5M": 24, "PT15M": 8, "PT1H": 2, "P1D": 1, "P1W": 1, "P3M": 1, "P1Y": 1}


def start(home):
    """Returns a function that calls the API as an administrator."""
    config = Path(home, "config.py")
    config.write_text(f"SECRET_KEY = '{secrets.token_hex(32)}'\nWTF_CSRF_ENABLED = False\nLOG_LEVEL = 'ERROR'\n")
    environ.update(SUPERSET_HOME=home, SUPERSET_CONFIG_PATH=str(config))
    from flask_appbuilder import Model
    from superset.app import create_app
    from superset.extensions import appbuilder, db

    app = create_app()
    with app.app_context():
        Model.metadata.create_all(db.engine)
        appbuilder.add_permissions(update_perms=True)
        appbuilder.sm.sync_role_definitions()
        appbuilder.sm.add_user("admin", "A", "B", "admin@example.org", appbuilder.sm.find_role("Admin"), "admin")
    client = app.test_client()
    client.post("/login/", data={"username": "admin", "password": "admin"})

    def call(path, **body):
        response = client.open(f"/api/v1/{path}", method="POST" if body else "GET", json=body or None)
        assert response.status_code < 300, f"{path}: {response.status_code} {response.text[:1000]}"
        return response.json

    return call


def same(actual, expected):
    assert actual == expected, f"{actual!r} is not {expected!r}"


def check(call):
    def chart(dataset, **query):
        return call("chart/data", datasource={"id": dataset, "type": "table"}, queries=[query])["result"][0]["data"]

    call("database/test_connection/", sqlalchemy_uri=URL)
    database = call("database/", database_name="Ringtide", sqlalchemy_uri=URL)["id"]
    same(call(f"database/{database}/catalogs/")["result"], ["ringtide"])
    same([table["value"] for table in call(f"database/{database}/tables/?q=(schema_name:plant)")["result"]], ["pumps"])
    same(len(call(f"database/{database}/table_metadata/?name=pumps&schema=plant")["columns"]), 7)
    joined = call("sqllab/execute/", database_id=database, schema="plant", sql=environ["JOIN"])["data"]
    same(joined, [{"maker": "Acme", "n": 240, "flow": 15.5}, {"maker": "Borg", "n": 120, "flow": 30.5}])

    pumps = call("dataset/", database=database, schema="plant", table_name="pumps")["id"]
    same(sorted(call(f"datasource/table/{pumps}/column/pump/values/")["result"]), ["p1", "p2", "p3"])
    for grain, buckets in GRAINS.items():
        axis = {"columnType": "BASE_AXIS", "sqlExpression": "time", "label": "time", "timeGrain": grain}
        # The series limit becomes a join with a subquery.
        top = {"series_columns": ["pump"], "series_limit": 1, "series_limit_metric": MEAN_FLOW, "order_desc": True}
        rows = chart(pumps, columns=[axis, "pump"], metrics=[MEAN_FLOW], filters=[ONE_DAY], **top)
        same((grain, len(rows), round(sum(row["mean"] for row in rows) / buckets, 6)), (grain, buckets, 30.5))

    sql = "SELECT time, maker, flow FROM plant.pumps JOIN files.assets USING (pump)"
    makers = call("dataset/", database=database, schema="plant", table_name="makers", sql=sql)["id"]
    rows = chart(makers, columns=["maker"], metrics=[MEAN_FLOW], filters=[ONE_DAY], orderby=[[MEAN_FLOW, True]])
    same(rows, [{"maker": "Acme", "mean": 15.5}, {"maker": "Borg", "mean": 30.5}])


with TemporaryDirectory() as directory:
    check(start(directory))

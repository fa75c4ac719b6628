"""Runs the check of one Python driver on the tables of site.ts."""

import asyncio
import io
import sys
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from os import environ

URL = "postgresql://{PGUSER}:{PGPASSWORD}@{PGHOST}:{PGPORT}/{PGDATABASE}".format(**environ)
JOIN = environ["JOIN"]
JOINED = [("Acme", 240, 15.5), ("Borg", 120, 30.5)]
COLUMNS = ["time", "_device", "pump", "flow", "rpm", "running", "state"]
TIME = datetime(2025, 1, 1, 0, 1, tzinfo=timezone.utc)
ONE_ROW = "SELECT time, flow, rpm, running, state FROM plant.pumps WHERE pump = {} AND time = {} AND flow > {} LIMIT {}"
PARAMETERS = ("p1", TIME, 10.5, 5)
ROW = [(TIME, 11.0, 1, True, "grün")]
NAMED = ONE_ROW.format(*["%s"] * 4)
NUMBERED = ONE_ROW.format("$1", "$2", "$3", "$4")
CONSTANT = ONE_ROW.format("'p1'", f"'{TIME}'", 10.5, 5)
OWN_SQL = "SELECT n FROM ringtide('SELECT count(flow) AS n FROM root.plant.** WHERE TAGS(pump) = ? GROUP BY LEVEL = 1', {})"


def same(actual, expected):
    assert actual == expected, f"{actual!r} is not {expected!r}"


def same_rows(rows, expected):
    same([tuple(row) for row in rows], expected)


def fetch(cursor, *statement):
    cursor.execute(*statement)
    return cursor.fetchall()


def fails(kind, action):
    try:
        action()
    except kind:
        return
    raise AssertionError(f"no {kind.__name__}")


def check_psycopg2():
    import psycopg2

    connection = psycopg2.connect(URL)
    connection.set_session(readonly=True)
    cursor = connection.cursor()
    same_rows(fetch(cursor, JOIN), JOINED)
    fails(psycopg2.errors.UndefinedTable, lambda: cursor.execute("SELECT * FROM secret.wages"))
    connection.rollback()
    same_rows(fetch(cursor, NAMED, PARAMETERS), ROW)
    with connection.cursor("pages") as pages:
        pages.itersize = 100
        pages.execute("SELECT * FROM pumps")
        same(len(list(pages)), 360)
    text = io.StringIO()
    cursor.copy_expert(f"COPY ({JOIN}) TO STDOUT WITH CSV", text)
    same(text.getvalue(), "Acme,240,15.5\nBorg,120,30.5\n")
    connection.reset()


def check_psycopg3():
    import psycopg

    with psycopg.connect(URL) as connection:
        for binary in (False, True):
            same_rows(connection.execute(JOIN, binary=binary), JOINED)
            same_rows(connection.execute(NAMED, PARAMETERS, binary=binary, prepare=True), ROW)
            sql = "SELECT sum(rpm), max(time) - min(time) FROM pumps WHERE pump = ANY(%s) AND time < %s + %s AND flow > %s"
            values = (["p1", "p2"], TIME, timedelta(minutes=2), Decimal("0.5"))
            same_rows(connection.execute(sql, values, binary=binary), [(6, timedelta(minutes=2))])
        with connection.transaction(), connection.cursor("pages") as pages:
            same(len(list(pages.execute("SELECT * FROM pumps WHERE pump = %s", ["p1"]))), 120)
        bound = OWN_SQL.format("%s")
        for prepare in (False, True):
            same_rows(connection.execute(bound, ["p1"], prepare=prepare), [(120,)])
        assert "p1" in str(connection.execute(f"EXPLAIN {bound}", ["p1"]).fetchall())
        with connection.transaction(), connection.cursor("bound") as pages:
            same_rows(pages.execute(bound, ["p1"]), [(120,)])
        with connection.pipeline():
            cursors = [connection.execute(JOIN) for _ in range(3)]
        same([cursor.fetchall() for cursor in cursors], [JOINED] * 3)


def check_asyncpg():
    import asyncpg

    async def check():
        # The pool resets a connection when it gets it back.
        async with asyncpg.create_pool(URL, min_size=2, max_size=2) as pool:
            same_rows(await pool.fetch(JOIN), JOINED)
            same_rows(await pool.fetch(NUMBERED, *PARAMETERS), ROW)
            same(await pool.fetchval("SELECT count(*) FROM pumps WHERE pump = ANY($1)", ["p1"]), 120)
            same(await pool.fetchval("SELECT count(*) FROM pumps WHERE rpm = ANY($1::bigint[])", [1, 2]), 6)
            async with pool.acquire() as connection, connection.transaction():
                same(len([row async for row in connection.cursor("SELECT * FROM pumps")]), 360)
            # asyncpg needs the columns before it sends the values, so it has to follow the advice of the error.
            [refusal] = await asyncio.gather(pool.fetch(OWN_SQL.format("$1"), "p1"), return_exceptions=True)
            same(refusal.sqlstate, "42P18")
            assert "set_config" in str(refusal), refusal
            async with pool.acquire() as connection:
                for pump, count in (("p1", 120), ("p2", 0)):
                    await connection.execute("SELECT set_config('my.value', $1, false)", pump)
                    sql = "SELECT count(*) FROM ringtide('SELECT flow AS f FROM root.plant.** WHERE TAGS(pump) = ? ALIGN BY TAGS()', {}) WHERE f < 20"
                    same(await connection.fetchval(sql.format("current_setting('my.value')")), count)

    asyncio.run(check())


def check_sqlalchemy():
    import pandas
    import sqlalchemy

    for driver in ("psycopg2", "psycopg"):
        engine = sqlalchemy.create_engine(URL.replace(":", f"+{driver}:", 1), pool_pre_ping=True)
        same_rows(pandas.read_sql(JOIN, engine).values, JOINED)
        inspector = sqlalchemy.inspect(engine)
        same(inspector.get_schema_names(), ["files", "information_schema", "plant", "public"])
        same(inspector.get_table_names("plant"), ["pumps"])
        frame = pandas.read_sql_table("pumps", engine, schema="plant")
        same((list(frame.columns), len(frame)), (COLUMNS, 360))
        pumps = sqlalchemy.Table("pumps", sqlalchemy.MetaData(), schema="plant", autoload_with=engine)
        same([column.type.python_type for column in pumps.c], [datetime, str, str, float, int, bool, str])
        query = sqlalchemy.select(pumps.c.flow).where(pumps.c.time == TIME, pumps.c.pump.in_(["p1"])).limit(5)
        same_rows(pandas.read_sql(query, engine).values, [(11.0,)])


def check_polars():
    import polars

    url = f"{URL}?sslmode=require&sslrootcert={environ['PGSSLROOTCERT']}"
    for engine in ("connectorx", "adbc"):
        same_rows(polars.read_database_uri(JOIN, url, engine=engine).rows(), JOINED)
        same_rows(polars.read_database_uri(CONSTANT, url, engine=engine).rows(), ROW)


def check_adbc():
    from adbc_driver_postgresql import dbapi

    with dbapi.connect(URL) as connection, connection.cursor() as cursor:
        same_rows(fetch(cursor, JOIN), JOINED)
        same_rows(fetch(cursor, NUMBERED, PARAMETERS), ROW)
        same(connection.adbc_get_table_schema("pumps", db_schema_filter="plant").names, COLUMNS)
        assert "'pumps'" in str(connection.adbc_get_objects(db_schema_filter="plant").read_all().to_pylist())


def check_odbc():
    import pyodbc

    settings = "Server={PGHOST};Port={PGPORT};Database={PGDATABASE};Uid={PGUSER};Pwd={PGPASSWORD};SSLmode={PGSSLMODE}"
    time = TIME.replace(tzinfo=None)
    for cursors in (0, 1):
        options = f"Driver=PostgreSQL Unicode;CommLog=0;BoolsAsChar=0;UseDeclareFetch={cursors};"
        cursor = pyodbc.connect(options + settings.format(**environ)).cursor()
        same_rows(fetch(cursor, JOIN), JOINED)
        same_rows(fetch(cursor, ONE_ROW.format(*"????"), ("p1", time, 10.5, 5)), [(time, *ROW[0][1:])])
        same(len(fetch(cursor, 'SELECT * FROM "ringtide"."plant"."pumps"')), 360)
        same([row.table_name for row in cursor.tables(tableType="TABLE")], ["assets", "pumps", "plant"])
        same([row.column_name for row in cursor.columns("pumps", schema="plant")], COLUMNS)
        for keys in (cursor.primaryKeys, cursor.foreignKeys, cursor.statistics):
            same_rows(keys("pumps", schema="plant"), [])


globals()[f"check_{sys.argv[1]}"]()

"""Templates, by SQL and by calls."""

import warnings

from iotdb.utils.IoTDBConstants import Compressor, TSDataType, TSEncoding

import tables


def check(session, group, steps):
    """Client 0.13 has no calls for templates."""
    by_sql(session, group, steps)
    if hasattr(session, "create_schema_template"):
        by_calls(session, group, steps)


def by_sql(session, group, steps):
    name, path, run = group.replace(".", "_") + "_sql", f"{group}.said_alike", session.execute_non_query_statement
    steps.passes("create a template by SQL", run, f"CREATE SCHEMA TEMPLATE {name} (n INT32, t TEXT)")
    steps.passes("set a template by SQL", run, f"SET SCHEMA TEMPLATE {name} TO {path}")
    steps.passes("insert a text below a template", session.insert_str_record, f"{path}.d", 1, ["n"], ["7"])
    steps.same("the template gave the types", "1 | 7 | null", lambda: tables.rows(session, f"SELECT n, t FROM {path}.d"))
    steps.passes("deactivate a template by SQL", run, f"DEACTIVATE SCHEMA TEMPLATE {name} FROM {path}.d")
    steps.passes("unset a template by SQL", run, f"UNSET SCHEMA TEMPLATE {name} FROM {path}")
    steps.passes("drop a template by SQL", run, f"DROP SCHEMA TEMPLATE {name}")


def by_calls(session, group, steps):
    from iotdb.template.MeasurementNode import MeasurementNode
    from iotdb.template.Template import Template

    # Client 2 warns on each call that SQL is preferred.
    warnings.simplefilter("ignore", DeprecationWarning)
    name, path = group.replace(".", "_"), f"{group}.made_alike"
    template = Template(name, True)
    template.add_template(MeasurementNode("n", TSDataType.INT32, TSEncoding.RLE, Compressor.SNAPPY))
    added = (["t"], [TSDataType.TEXT], [TSEncoding.PLAIN], [Compressor.SNAPPY], True)
    steps.passes("create a template by a call", session.create_schema_template, template)
    steps.passes("add to a template", session.add_measurements_in_template, name, *added)
    steps.same("the series of a template", ["n", "t"], lambda: session.show_measurements_in_template(name))
    steps.passes("set a template by a call", session.set_schema_template, name, path)
    steps.same("where a template is set", [path], lambda: session.show_paths_template_set_on(name))
    steps.passes("insert below a template", session.insert_str_record, f"{path}.d", 1, ["n"], ["7"])
    steps.same("the series of the template", "1 | 7 | null", lambda: tables.rows(session, f"SELECT n, t FROM {path}.d"))
    steps.same("who uses a template", [f"{path}.d"], lambda: session.show_paths_template_using_on(name))
    steps.passes("delete the series of a template", session.delete_time_series, [f"{path}.d.*"])
    steps.passes("unset a template by a call", session.unset_schema_template, name, path)
    steps.passes("drop a template by a call", session.drop_schema_template, name)
    steps.same("a template is gone", False, lambda: name in session.show_all_templates())

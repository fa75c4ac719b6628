"""Results of the client as lines of text."""


def run(session, sql):
    if not sql.startswith(("SELECT ", "SHOW ", "COUNT ")):
        session.execute_non_query_statement(sql)
        return []
    return query(session, sql)


def query(session, sql):
    with session.execute_query_statement(sql) as data:
        names = data.get_column_names()
        head = [f"{name}:{kind.name}" for name, kind in zip(names, data.get_column_types())]
        lines = []
        while data.has_next():
            row = data.next()
            cells = [str(row.get_timestamp())] if names[0] == "Time" else []
            lines.append(" | ".join(cells + [text_of(field) for field in row.get_fields()]))
    # The row order of SHOW is unspecified.
    return [" | ".join(head), *(sorted(lines) if sql.startswith("SHOW") else lines)]


def rows(session, sql):
    return "\n".join(query(session, sql)[1:])


def text_of(field):
    if field is None or field.is_null():
        return "null"
    text = field.get_string_value()
    return text.lower() if text in ("True", "False") else text

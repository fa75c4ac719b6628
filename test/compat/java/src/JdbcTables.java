import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** Results of the JDBC driver as lines of text, the same as those of the Session client. */
final class JdbcTables {
  static List<String> run(Connection connection, String sql) throws SQLException {
    try (var statement = connection.createStatement()) {
      if (!statement.execute(sql)) return List.of();
      return lines(statement.getResultSet(), sql.startsWith("SHOW"));
    }
  }

  /** The rows of SHOW are sorted, because their order is unspecified. */
  static List<String> lines(ResultSet rows, boolean isSorted) throws SQLException {
    ResultSetMetaData columns = rows.getMetaData();
    int count = columns.getColumnCount();
    boolean hasTime = count > 0 && columns.getColumnLabel(1).equals("Time");
    List<String> head = new ArrayList<>();
    for (int i = 1; i <= count; i++) {
      String type = i == 1 && hasTime ? "INT64" : columns.getColumnTypeName(i);
      head.add(columns.getColumnLabel(i) + (Api.TELLS_TYPES ? ":" + type : ""));
    }
    List<String> lines = new ArrayList<>(List.of(String.join(" | ", head)));
    while (rows.next()) {
      List<String> cells = new ArrayList<>();
      for (int i = 1; i <= count; i++)
        cells.add(i == 1 && hasTime ? "" + rows.getLong(1) : rows.getString(i));
      lines.add(String.join(" | ", cells));
    }
    if (isSorted) Collections.sort(lines.subList(1, lines.size()));
    return lines;
  }

  /** One column of all rows. */
  static List<String> column(ResultSet rows, String name) throws SQLException {
    List<String> values = new ArrayList<>();
    while (rows.next()) values.add(rows.getString(name));
    return values;
  }
}

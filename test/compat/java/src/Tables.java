import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.apache.iotdb.session.Session;

/** Results of the Session client as lines of text. */
final class Tables {
  static List<String> run(Session session, String sql) throws Exception {
    if (!sql.matches("(?i)(select|show|count) .*")) {
      session.executeNonQueryStatement(sql);
      return List.of();
    }
    return query(session, sql);
  }

  /** The rows of SHOW are sorted, because their order is unspecified. */
  static List<String> query(Session session, String sql) throws Exception {
    var data = session.executeQueryStatement(sql);
    List<String> names = data.getColumnNames();
    List<String> head = new ArrayList<>();
    for (int i = 0; i < names.size(); i++)
      head.add(names.get(i) + ":" + data.getColumnTypes().get(i));
    List<String> lines = new ArrayList<>(List.of(String.join(" | ", head)));
    boolean hasTime = !names.isEmpty() && names.get(0).equals("Time");
    while (data.hasNext()) {
      var row = data.next();
      List<String> cells = new ArrayList<>();
      if (hasTime) cells.add("" + row.getTimestamp());
      for (var field : row.getFields()) cells.add(field == null ? "null" : field.getStringValue());
      lines.add(String.join(" | ", cells));
    }
    data.closeOperationHandle();
    if (sql.startsWith("SHOW")) Collections.sort(lines.subList(1, lines.size()));
    return lines;
  }

  /** Returns the rows of a query, without the header. */
  static String rows(Session session, String sql) throws Exception {
    List<String> lines = query(session, sql);
    return String.join("\n", lines.subList(1, lines.size()));
  }
}

import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.sql.*;
import java.util.*;

/**
 * Runs statements and dumps all points. Arguments: the port, the statement file, the output file (see points.ts), and
 * for the table model, its databases.
 */
public class Client {
  private static final HexFormat HEX = HexFormat.of();

  public static void main(String[] words) throws Exception {
    Class.forName("org.apache.iotdb.jdbc.IoTDBDriver");
    boolean hasTables = words.length > 3;
    try (Connection connection = connect("jdbc:iotdb://127.0.0.1:" + words[0] + (hasTables ? "?sql_dialect=table" : "/"));
        Statement statement = connection.createStatement();
        PrintWriter out = new PrintWriter(words[2], StandardCharsets.UTF_8)) {
      for (String line : Files.readAllLines(Path.of(words[1]))) {
        try {
          if (line.equals("WAIT")) Thread.sleep(1500);
          else if (line.startsWith("BATCH ")) {
            statement.addBatch(line.substring("BATCH ".length()));
            statement.executeBatch();
          } else statement.execute(line);
        } catch (SQLException error) {
          System.out.println("@" + line + ": " + error.getMessage());
        }
      }
      if (!hasTables) printTree(statement, out);
      for (int i = 3; i < words.length; i++) {
        for (String[] table : rows(statement, "SHOW TABLES FROM " + words[i], "TableName")) {
          printTable(statement, words[i] + "." + table[0], out);
        }
      }
    }
    System.exit(0);
  }

  private static Connection connect(String url) throws Exception {
    for (int attempt = 1; ; attempt++) {
      try {
        return DriverManager.getConnection(url, "root", "root");
      } catch (SQLException error) {
        if (attempt == 20) throw error;
        Thread.sleep(500);
      }
    }
  }

  private static List<String[]> rows(Statement statement, String query, String... columns) throws SQLException {
    List<String[]> all = new ArrayList<>();
    try (ResultSet rows = statement.executeQuery(query)) {
      Map<String, String> names = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
      ResultSetMetaData head = rows.getMetaData();
      for (int i = 1; i <= head.getColumnCount(); i++) names.put(head.getColumnName(i), head.getColumnName(i));
      while (rows.next()) {
        String[] row = new String[columns.length];
        for (int i = 0; i < row.length; i++) row[i] = rows.getString(names.get(columns[i]));
        all.add(row);
      }
    }
    return all;
  }

  private static void printTree(Statement statement, PrintWriter out) throws SQLException {
    List<String[]> all = rows(statement, "SHOW TIMESERIES", "timeseries", "dataType");
    all.sort(Comparator.comparing(series -> series[0]));
    for (String[] series : all) {
      String path = series[0];
      int dot = lastDot(path);
      String query = "SELECT " + path.substring(dot + 1) + " FROM " + path.substring(0, dot);
      try (ResultSet rows = statement.executeQuery(query + System.getProperty("where", ""))) {
        while (rows.next()) {
          String time = Long.toString(rows.getLong(1));
          String value = textOf(rows, 2, series[1]);
          if (value != null) out.println(String.join("\t", path.substring(0, dot), path.substring(dot + 1), series[1], time, value));
        }
      }
    }
  }

  private static int lastDot(String path) {
    int last = -1;
    boolean isQuoted = false;
    for (int i = 0; i < path.length(); i++) {
      if (path.charAt(i) == '`' || path.charAt(i) == '"') isQuoted = !isQuoted;
      if (path.charAt(i) == '.' && !isQuoted) last = i;
    }
    return last;
  }

  private static void printTable(Statement statement, String table, PrintWriter out) throws SQLException {
    List<String[]> columns = rows(statement, "DESCRIBE " + table, "ColumnName", "DataType", "Category");
    List<String> tags = columns.stream().filter(it -> it[2].equals("TAG")).map(it -> it[0]).toList();
    String keys = String.join(", ", tags);
    for (String[] field : columns) {
      if (!field[2].equals("FIELD")) continue;
      String query = "SELECT time, " + field[0] + ", " + keys + " FROM " + table + " ORDER BY " + keys + ", time";
      try (ResultSet rows = statement.executeQuery(query)) {
        while (rows.next()) {
          String device = table;
          for (int i = 0; i < tags.size(); i++) {
            device += "|" + tags.get(i) + "=" + Objects.requireNonNullElse(textOf(rows, i + 3, "STRING"), "~");
          }
          String value = textOf(rows, 2, field[1]);
          if (value != null) out.println(String.join("\t", device, field[0], field[1], Long.toString(rows.getLong(1)), value));
        }
      }
    }
  }

  private static String textOf(ResultSet row, int at, String type) throws SQLException {
    String text = row.getString(at);
    if (text == null) return null;
    return switch (type) {
      case "FLOAT" -> HEX.toHexDigits(Float.floatToRawIntBits(row.getFloat(at)));
      case "DOUBLE" -> HEX.toHexDigits(Double.doubleToRawLongBits(row.getDouble(at)));
      case "TIMESTAMP" -> Long.toString(row.getLong(at));
      case "DATE" -> text.replace("-", "");
      case "BLOB" -> text.substring("0x".length());
      case "TEXT", "STRING" -> HEX.formatHex(text.getBytes(StandardCharsets.UTF_8));
      default -> text;
    };
  }
}

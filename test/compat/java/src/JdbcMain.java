import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Timestamp;
import java.util.Arrays;
import java.util.List;
import org.apache.iotdb.jdbc.IoTDBConnection;

/** The JDBC driver. Arguments: HOST PORT STORAGE-GROUP, then files of statements. */
public final class JdbcMain {
  private final Connection connection;
  private final String group;
  private final Steps steps = new Steps();

  private JdbcMain(Connection connection, String group) {
    this.connection = connection;
    this.group = group;
  }

  public static void main(String[] args) throws Exception {
    Class.forName("org.apache.iotdb.jdbc.IoTDBDriver");
    String url = "jdbc:iotdb://" + args[0] + ":" + args[1] + "/";
    new JdbcMain(DriverManager.getConnection(url, Account.USER, Account.PASSWORD), args[2])
        .run(url, List.of(args).subList(3, args.length));
  }

  private void run(String url, List<String> files) throws Exception {
    execute("SET STORAGE GROUP TO " + group);
    for (String file : files) {
      for (Statement statement : Statement.read(file, group)) {
        Statement asTold = Api.TELLS_TYPES ? statement : statement.withoutTypes();
        asTold.check(steps, sql -> JdbcTables.run(connection, sql));
      }
    }
    values();
    prepared();
    batches();
    pages();
    zone();
    errors(url);
    Api.metadata(connection, group, steps);
    steps.passes("delete the storage group", () -> execute("DELETE STORAGE GROUP " + group));
    steps.passes("close", connection::close);
    steps.exit();
  }

  private void execute(String sql) throws SQLException {
    try (var statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }

  private String rows(String sql) throws SQLException {
    List<String> lines = JdbcTables.run(connection, sql);
    return String.join("\n", lines.subList(1, lines.size()));
  }

  /** Reads values as Java types, by column name and by column index. */
  private void values() {
    String device = group + ".typed";
    steps.passes(
        "create a long series",
        () -> execute("CREATE TIMESERIES " + device + ".l WITH DATATYPE=INT64, ENCODING=PLAIN"));
    steps.passes(
        "create a float series",
        () -> execute("CREATE TIMESERIES " + device + ".f WITH DATATYPE=FLOAT, ENCODING=PLAIN"));
    steps.passes(
        "insert a long and a float",
        () -> execute("INSERT INTO " + device + "(time, l, f) VALUES (5, 9007199254740993, 1.5)"));
    steps.same(
        "values in the types of Java",
        "5 1970-01-01T00:00:00.005Z 9007199254740993 1.5 1.5",
        () -> {
          try (var statement = connection.createStatement();
              ResultSet row = statement.executeQuery("SELECT l, f FROM " + device)) {
            row.next();
            Timestamp time = row.getTimestamp(1);
            long number = row.getLong(device + ".l");
            return String.join(
                " ",
                "" + row.getLong("Time"),
                "" + time.toInstant(),
                "" + number,
                "" + row.getFloat(3),
                row.getString(3));
          }
        });
  }

  private void prepared() {
    String device = group + ".prepared";
    steps.passes(
        "a prepared INSERT",
        () -> {
          try (var insert =
              connection.prepareStatement(
                  "INSERT INTO " + device + "(time, t, b) VALUES (?, ?, ?)")) {
            for (int time = 1; time <= 2; time++) {
              insert.setLong(1, time);
              insert.setString(2, Api.parameter("text " + time));
              insert.setBoolean(3, time == 1);
              insert.execute();
            }
          }
        });
    steps.same(
        "read what was prepared",
        "1 | text 1 | true\n2 | text 2 | false",
        () -> rows("SELECT t, b FROM " + device));
  }

  private void batches() {
    String insert = "INSERT INTO " + group + ".batch(time, t) VALUES ";
    steps.same("a batch", "200 200", () -> batch(insert + "(1, 'one')", insert + "(2, 'two')"));
    steps.same("read a batch", "1 | one\n2 | two", () -> rows("SELECT t FROM " + group + ".batch"));
    steps.fails(
        "a batch with a mistake",
        "line 1:",
        () -> batch(insert + "(3, 'three')", "INSERT INTO nothing"));
    steps.same(
        "the rest of the batch is done",
        "3 | three",
        () -> rows("SELECT t FROM " + group + ".batch WHERE time > 2"));
  }

  /** Returns the code of each statement. */
  private String batch(String... sql) throws SQLException {
    try (var statement = connection.createStatement()) {
      for (String each : sql) statement.addBatch(each);
      int[] codes = statement.executeBatch();
      return String.join(" ", Arrays.stream(codes).mapToObj(String::valueOf).toList());
    }
  }

  private void pages() {
    steps.same(
        "pages of two rows",
        "10 30 40",
        () -> {
          StringBuilder times = new StringBuilder();
          try (var statement = connection.createStatement()) {
            statement.setFetchSize(2);
            ResultSet rows = statement.executeQuery("SELECT x, b FROM " + group + ".q1");
            while (rows.next()) times.append(times.isEmpty() ? "" : " ").append(rows.getLong(1));
          }
          return times.toString();
        });
  }

  private void zone() {
    String device = group + ".zone";
    steps.passes("set a time zone", () -> ((IoTDBConnection) connection).setTimeZone("+08:00"));
    steps.passes(
        "insert at a date",
        () -> execute("INSERT INTO " + device + "(time, t) VALUES (2020-01-01 08:00:00, 'x')"));
    steps.same(
        "a date in the time zone", "1577836800000 | x", () -> rows("SELECT t FROM " + device));
  }

  private void errors(String url) {
    steps.fails(
        "wrong password", Api.DENIED, () -> DriverManager.getConnection(url, Account.USER, "wrong"));
    steps.fails("bad SQL", "line 1:", () -> execute("SELECT FROM WHERE"));
    steps.same(
        "the connection goes on", "true", () -> rows("SELECT last_value(b) FROM " + group + ".q1"));
  }
}

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Timestamp;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.TimeZone;

/** Checks PostgreSQL's JDBC driver on the tables of site.ts. */
public class Jdbc {
  public static void main(String[] arguments) throws SQLException {
    // The driver sends this zone at login.
    TimeZone.setDefault(TimeZone.getTimeZone("Europe/Berlin"));
    var env = System.getenv();
    var url = "jdbc:postgresql://%s:%s/ringtide?sslmode=verify-full&sslrootcert=%s"
        .formatted(env.get("PGHOST"), env.get("PGPORT"), env.get("PGSSLROOTCERT"));
    try (var connection = DriverManager.getConnection(url, env.get("PGUSER"), env.get("PGPASSWORD"))) {
      same(connection.isValid(0), true);
      cancel(connection);
      same(column(connection.createStatement().executeQuery(env.get("JOIN")), "flow"), List.of("15.5", "30.5"));
      reflect(connection);
      prepare(connection);
      readInPages(connection);
    }
  }

  static void cancel(Connection connection) {
    try (var statement = connection.createStatement()) {
      // The driver implements its timeout with a cancel request.
      statement.setQueryTimeout(2);
      statement.executeQuery(System.getenv("ENDLESS"));
      throw new AssertionError("the endless statement has finished");
    } catch (SQLException error) {
      same(error.getSQLState(), "57014");
    }
  }

  static void reflect(Connection connection) throws SQLException {
    var catalog = connection.getMetaData();
    same(column(catalog.getCatalogs(), "TABLE_CAT"), List.of("ringtide"));
    same(column(catalog.getSchemas(), "TABLE_SCHEM"), List.of("files", "information_schema", "pg_catalog", "plant", "public"));
    same(column(catalog.getTables(null, null, "%", new String[] {"TABLE"}), "TABLE_NAME"), List.of("assets", "pumps", "plant"));
    same(column(catalog.getColumns(null, "plant", "pumps", "%"), "TYPE_NAME"),
        List.of("timestamptz", "text", "text", "float8", "int8", "bool", "text"));
    same(column(catalog.getPrimaryKeys(null, "plant", "pumps"), "COLUMN_NAME"), List.of());
    same(column(catalog.getImportedKeys(null, "plant", "pumps"), "FK_NAME"), List.of());
    same(column(catalog.getIndexInfo(null, "plant", "pumps", false, true), "INDEX_NAME"), List.of());
    same(column(catalog.getTypeInfo(), "TYPE_NAME").contains("float8"), true);
  }

  static void prepare(Connection connection) throws SQLException {
    var statement = connection.prepareStatement("SELECT time, rpm FROM plant.pumps WHERE pump = ? AND time = ? AND flow > ?");
    // After five executions, the driver switches to a named statement with binary results.
    for (long minute = 0; minute < 8; minute++) {
      var time = Timestamp.from(Instant.parse("2025-01-01T00:00:00Z").plusSeconds(60 * minute));
      statement.setString(1, "p1");
      statement.setTimestamp(2, time);
      statement.setDouble(3, 0.5);
      var rows = statement.executeQuery();
      same(rows.next(), true);
      same(List.of(rows.getObject(1), rows.getObject(2)), List.of(time, minute));
      same(rows.getMetaData().getColumnTypeName(1), "timestamptz");
    }
  }

  static void readInPages(Connection connection) throws SQLException {
    connection.setReadOnly(true);
    connection.setTransactionIsolation(Connection.TRANSACTION_READ_UNCOMMITTED);
    connection.setSchema("plant");
    same(connection.getSchema(), "plant");
    connection.setAutoCommit(false);
    var statement = connection.createStatement();
    statement.setFetchSize(50);
    same(column(statement.executeQuery("SELECT * FROM pumps"), "state").size(), 360);
    connection.commit();
  }

  static List<String> column(ResultSet rows, String name) throws SQLException {
    var values = new ArrayList<String>();
    while (rows.next()) values.add(rows.getString(name));
    return values;
  }

  static void same(Object actual, Object expected) {
    if (!actual.equals(expected)) throw new AssertionError(actual + " is not " + expected);
  }
}

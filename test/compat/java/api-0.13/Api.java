import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.iotdb.rpc.RpcTransportFactory;
import org.apache.iotdb.session.Session;
import org.apache.iotdb.tsfile.file.metadata.enums.CompressionType;
import org.apache.iotdb.tsfile.file.metadata.enums.TSDataType;
import org.apache.iotdb.tsfile.file.metadata.enums.TSEncoding;
import org.apache.iotdb.tsfile.write.record.Tablet;
import org.apache.iotdb.tsfile.write.schema.MeasurementSchema;

/** The parts that differ between client releases, such as types and tablets. */
final class Api {
  static final TSEncoding PLAIN = TSEncoding.PLAIN;
  static final TSEncoding RLE = TSEncoding.RLE;
  static final CompressionType SNAPPY = CompressionType.SNAPPY;

  /** The Session client's error for a wrong password. It drops the server's reason. */
  static final String REFUSED = "Fail to reconnect to server";

  /** The JDBC driver's error for a wrong password. */
  static final String DENIED = "Authentication";

  /** Whether the JDBC driver reports the correct column types. */
  static final boolean TELLS_TYPES = true;

  /** Text for a prepared statement: the driver adds no quotes. */
  static String parameter(String text) {
    return "'" + text + "'";
  }

  /** Makes later sessions use Snappy frames. */
  static void useSnappy() {
    RpcTransportFactory.setUseSnappy(true);
    RpcTransportFactory.reInit();
  }

  static TSDataType type(String name) {
    return TSDataType.valueOf(name);
  }

  static List<TSDataType> types(String... names) {
    return Arrays.stream(names).map(TSDataType::valueOf).toList();
  }

  /** A tablet with the columns of Inserts. A value may be null. */
  @SafeVarargs
  static Tablet tablet(String device, long[] times, List<Object>... rows) {
    List<MeasurementSchema> schemas = new ArrayList<>();
    for (int i = 0; i < Inserts.TYPES.length; i++) {
      schemas.add(new MeasurementSchema(Inserts.NAMES.get(i), type(Inserts.TYPES[i])));
    }
    Tablet tablet = new Tablet(device, schemas);
    for (int row = 0; row < rows.length; row++) {
      tablet.addTimestamp(row, times[row]);
      for (int i = 0; i < schemas.size(); i++)
        tablet.addValue(Inserts.NAMES.get(i), row, rows[row].get(i));
      tablet.rowSize++;
    }
    return tablet;
  }

  /** A tablet with one column n that holds the time of each row. */
  static Tablet numbers(String device, long first, int rows) {
    Tablet tablet = new Tablet(device, List.of(new MeasurementSchema("n", TSDataType.INT64)), rows);
    for (int row = 0; row < rows; row++) {
      tablet.addTimestamp(row, first + row);
      tablet.addValue("n", row, first + row);
      tablet.rowSize++;
    }
    return tablet;
  }

  /** Checks the features that older releases lack. */
  static void more(Session session, String group, Steps steps) {
    new Later(session, group, steps).run();
  }

  /** Checks the JDBC metadata calls that tools use. The driver reports every series as a table. */
  static void metadata(Connection connection, String group, Steps steps) throws SQLException {
    DatabaseMetaData data = connection.getMetaData();
    String series = group + ".q2.i";
    steps.same(
        "catalogs",
        "true",
        () -> "" + JdbcTables.column(data.getCatalogs(), "TYPE_CAT").contains(group));
    steps.same(
        "types",
        "true",
        () -> "" + JdbcTables.column(data.getTypeInfo(), "TYPE_NAME").contains("DOUBLE"));
    steps.same(
        "tables",
        "true",
        () ->
            ""
                + JdbcTables.column(data.getTables(null, null, null, null), "TABLE_NAME")
                    .contains(series));
    steps.same("a description of the data", "true", () -> "" + data.toString().contains("q2"));
  }
}

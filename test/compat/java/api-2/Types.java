import java.nio.charset.StandardCharsets;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import org.apache.iotdb.session.Session;
import org.apache.tsfile.enums.TSDataType;
import org.apache.tsfile.utils.Binary;
import org.apache.tsfile.write.record.Tablet;
import org.apache.tsfile.write.schema.IMeasurementSchema;
import org.apache.tsfile.write.schema.MeasurementSchema;

/** TIMESTAMP, DATE, BLOB and STRING. */
final class Types {
  private static final List<String> NAMES = List.of("due", "day", "raw", "label");
  private static final List<TSDataType> TYPES = Api.types("TIMESTAMP", "DATE", "BLOB", "STRING");
  private static final List<Object> VALUES =
      List.of(
          7L,
          LocalDate.of(2026, 12, 31),
          new Binary(new byte[] {(byte) 0xff, 0}),
          new Binary("a", StandardCharsets.UTF_8));

  static void run(Session session, String group, Steps steps) {
    String record = group + ".trecord";
    String tablet = group + ".ttablet";
    steps.passes(
        "create a DATE",
        () -> session.createTimeseries(record + ".day", TSDataType.DATE, Api.PLAIN, Api.SNAPPY));
    steps.passes(
        "insert a record of the later types",
        () -> session.insertRecord(record, 1L, NAMES, TYPES, VALUES));
    steps.passes(
        "insert a tablet of the later types", () -> session.insertTablet(tabletOf(tablet)));
    for (String device : List.of(record, tablet)) {
      steps.same(
          "read the later types of " + device.substring(group.length() + 1),
          "[INT64, TIMESTAMP, DATE, BLOB, STRING] 7 2026-12-31 0xff00 a",
          () -> read(session, device));
    }
  }

  private static Tablet tabletOf(String device) {
    List<IMeasurementSchema> schemas = new ArrayList<>();
    for (int i = 0; i < NAMES.size(); i++)
      schemas.add(new MeasurementSchema(NAMES.get(i), TYPES.get(i)));
    Tablet tablet = new Tablet(device, schemas);
    // Clients compress tablets of ten rows and more.
    for (int row = 0; row < 20; row++) {
      tablet.addTimestamp(row, row + 1);
      for (int i = 0; i < NAMES.size(); i++) tablet.addValue(NAMES.get(i), row, VALUES.get(i));
    }
    return tablet;
  }

  private static String read(Session session, String device) throws Exception {
    try (var data = session.executeQueryStatement("SELECT due, day, raw, label FROM " + device)) {
      var fields = data.next().getFields();
      return String.format(
          "%s %d %s %s %s",
          data.getColumnTypes(),
          fields.get(0).getLongV(),
          fields.get(1).getDateV(),
          fields.get(2).getStringValue(),
          fields.get(3).getStringValue());
    }
  }
}

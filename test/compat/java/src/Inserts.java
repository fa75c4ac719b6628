import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.iotdb.session.Session;

/**
 * Checks the write methods that all releases of the Session client have. Each check writes its own
 * devices and reads them back.
 */
final class Inserts {
  static final List<String> NAMES = List.of("b", "i", "l", "f", "d", "t");
  static final String[] TYPES = {"BOOLEAN", "INT32", "INT64", "FLOAT", "DOUBLE", "TEXT"};
  static final List<Object> FIRST = List.of(true, -7, 9007199254740993L, 1.5f, -2.25, "Grüße, 世界");
  static final List<Object> SECOND = List.of(false, 2147483647, -1L, 0.0f, 1e10, "");
  static final String FIRST_TEXT = "true | -7 | 9007199254740993 | 1.5 | -2.25 | Grüße, 世界";
  static final String SECOND_TEXT = "false | 2147483647 | -1 | 0.0 | 1.0E10 | ";

  private final Session session;
  private final String group;
  private final Steps steps;

  Inserts(Session session, String group, Steps steps) {
    this.session = session;
    this.group = group;
    this.steps = steps;
  }

  void run() {
    series();
    properties();
    records();
    strings();
    tablets();
  }

  private void holds(String name, String device, String expected) {
    steps.same(
        name,
        expected,
        () -> Tables.rows(session, "SELECT b, i, l, f, d, t FROM " + group + "." + device));
  }

  private void series() {
    String one = group + ".made.one";
    steps.passes(
        "create a series",
        () -> session.createTimeseries(one, Api.type("INT32"), Api.RLE, Api.SNAPPY));
    steps.passes(
        "create several series",
        () ->
            session.createMultiTimeseries(
                List.of(group + ".made.two", group + ".made.three"),
                Api.types("DOUBLE", "TEXT"),
                List.of(Api.PLAIN, Api.PLAIN),
                List.of(Api.SNAPPY, Api.SNAPPY),
                null,
                null,
                null,
                null));
    steps.same("a series that exists", "true", () -> "" + session.checkTimeseriesExists(one));
    steps.same(
        "a series that does not exist",
        "false",
        () -> "" + session.checkTimeseriesExists(group + ".made.four"));
  }

  private void properties() {
    String device = group + ".labelled";
    steps.passes(
        "create a series with an alias, tags and attributes",
        () ->
            session.createTimeseries(
                device + ".s",
                Api.type("INT32"),
                Api.RLE,
                Api.SNAPPY,
                null,
                Map.of("unit", "C"),
                Map.of("maker", "x"),
                "heat"));
    steps.passes(
        "insert by an alias", () -> session.insertRecord(device, 1, List.of("heat"), List.of("7")));
    steps.same(
        "read what was inserted by an alias",
        "1 | 7",
        () -> Tables.rows(session, "SELECT s FROM " + device));
    steps.same(
        "show an alias, tags and attributes",
        "true",
        () -> {
          String row = Tables.rows(session, "SHOW TIMESERIES " + device + ".s");
          return "" + (row.contains("| heat |") && row.contains("{\"unit\":\"C\"} | {\"maker\":\"x\"}"));
        });
  }

  private void records() {
    steps.passes(
        "insert one record",
        () -> session.insertRecord(group + ".record", 1, NAMES, Api.types(TYPES), FIRST));
    holds("read one record", "record", "1 | " + FIRST_TEXT);
    steps.passes(
        "insert records of several devices",
        () ->
            session.insertRecords(
                List.of(group + ".records1", group + ".records2"),
                List.of(1L, 2L),
                List.of(NAMES, NAMES),
                List.of(Api.types(TYPES), Api.types(TYPES)),
                List.of(FIRST, SECOND)));
    holds("read the first device", "records1", "1 | " + FIRST_TEXT);
    holds("read the second device", "records2", "2 | " + SECOND_TEXT);
    steps.passes(
        "insert records of one device",
        () ->
            session.insertRecordsOfOneDevice(
                group + ".rows",
                new ArrayList<>(List.of(20L, 10L)),
                new ArrayList<>(List.of(NAMES, NAMES)),
                new ArrayList<>(List.of(Api.types(TYPES), Api.types(TYPES))),
                new ArrayList<>(List.of(SECOND, FIRST))));
    holds("read records of one device", "rows", "10 | " + FIRST_TEXT + "\n20 | " + SECOND_TEXT);
  }

  private void strings() {
    steps.passes(
        "insert a string record",
        () -> session.insertRecord(group + ".text", 1, List.of("t"), List.of("one")));
    steps.passes(
        "insert string records",
        () ->
            session.insertRecords(
                List.of(group + ".text", group + ".made"),
                List.of(2L, 2L),
                List.of(List.of("t"), List.of("one", "two")),
                List.of(List.of("two"), List.of("12", "2.5"))));
    steps.same(
        "read text of string records",
        "1 | one\n2 | two",
        () -> Tables.rows(session, "SELECT t FROM " + group + ".text"));
    steps.same(
        "string records take the types of the series",
        "2 | 12 | 2.5",
        () -> Tables.rows(session, "SELECT one, two FROM " + group + ".made"));
  }

  private void tablets() {
    long[] times = {1, 2};
    steps.passes(
        "insert a tablet",
        () -> session.insertTablet(Api.tablet(group + ".tablet", times, FIRST, SECOND)));
    holds("read a tablet", "tablet", "1 | " + FIRST_TEXT + "\n2 | " + SECOND_TEXT);
    String one = group + ".tablets1";
    String two = group + ".tablets2";
    steps.passes(
        "insert tablets",
        () ->
            session.insertTablets(
                Map.of(
                    one,
                    Api.tablet(one, times, FIRST, SECOND),
                    two,
                    Api.tablet(two, times, SECOND, FIRST))));
    holds("read the first tablet", "tablets1", "1 | " + FIRST_TEXT + "\n2 | " + SECOND_TEXT);
    holds("read the second tablet", "tablets2", "1 | " + SECOND_TEXT + "\n2 | " + FIRST_TEXT);
  }
}

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.apache.iotdb.session.Session;

/**
 * Checks the Session features added in 0.13: nulls in tablets, aligned devices, and the query for last
 * points.
 */
final class Later {
  private static final List<Object> GAPS = Arrays.asList(null, 5, null, null, 0.5, null);
  private static final List<Object> OTHER_GAPS = Arrays.asList(true, null, 6L, 2.5f, null, "x");
  private static final String GAPS_TEXT =
      "1 | null | 5 | null | null | 0.5 | null\n2 | true | null | 6 | 2.5 | null | x";
  private static final long[] TIMES = {1, 2};

  private final Session session;
  private final String group;
  private final Steps steps;

  Later(Session session, String group, Steps steps) {
    this.session = session;
    this.group = group;
    this.steps = steps;
  }

  void run() {
    nulls();
    alignedRecords();
    alignedTablets();
    lastPoints();
    LaterTemplates.run(session, group, steps);
    steps.same(
        "the connections of the node",
        "THRIFT_BASED",
        () -> "" + session.fetchAllConnections().getConnectionInfoList().get(0).getType());
  }

  private void holds(String name, String device, String expected) {
    steps.same(
        name,
        expected,
        () -> Tables.rows(session, "SELECT b, i, l, f, d, t FROM " + group + "." + device));
  }

  private void nulls() {
    steps.passes(
        "insert a tablet with nulls",
        () -> session.insertTablet(Api.tablet(group + ".gaps", TIMES, GAPS, OTHER_GAPS)));
    holds("read a tablet with nulls", "gaps", GAPS_TEXT);
    steps.passes(
        "insert string records of one device",
        () ->
            session.insertStringRecordsOfOneDevice(
                group + ".words",
                List.of(1L, 2L),
                List.of(List.of("t"), List.of("t")),
                List.of(List.of("a"), List.of("b"))));
    steps.same(
        "read string records of one device",
        "1 | a\n2 | b",
        () -> Tables.rows(session, "SELECT t FROM " + group + ".words"));
  }

  private void alignedRecords() {
    steps.passes(
        "create aligned series",
        () ->
            session.createAlignedTimeseries(
                group + ".aligned",
                Inserts.NAMES,
                Api.types(Inserts.TYPES),
                Collections.nCopies(6, Api.PLAIN),
                Collections.nCopies(6, Api.SNAPPY),
                null));
    steps.passes(
        "insert an aligned record",
        () ->
            session.insertAlignedRecord(
                group + ".aligned", 1, Inserts.NAMES, Api.types(Inserts.TYPES), Inserts.FIRST));
    holds("read an aligned record", "aligned", "1 | " + Inserts.FIRST_TEXT);
    steps.passes(
        "insert aligned records",
        () ->
            session.insertAlignedRecords(
                List.of(group + ".aligned1"),
                List.of(1L),
                List.of(Inserts.NAMES),
                List.of(Api.types(Inserts.TYPES)),
                List.of(Inserts.SECOND)));
    holds("read aligned records", "aligned1", "1 | " + Inserts.SECOND_TEXT);
  }

  private void alignedTablets() {
    steps.passes(
        "insert an aligned tablet",
        () ->
            session.insertAlignedTablet(Api.tablet(group + ".aligned2", TIMES, GAPS, OTHER_GAPS)));
    holds("read an aligned tablet", "aligned2", GAPS_TEXT);
    String device = group + ".aligned3";
    steps.passes(
        "insert aligned tablets",
        () ->
            session.insertAlignedTablets(
                Map.of(device, Api.tablet(device, TIMES, GAPS, OTHER_GAPS))));
    holds("read aligned tablets", "aligned3", GAPS_TEXT);
    for (String name : List.of("aligned", "aligned1", "aligned2", "aligned3"))
      steps.same(
          "the device " + name + " is aligned",
          "true",
          () -> "" + Tables.rows(session, "SHOW DEVICES " + group + "." + name).contains("| true"));
  }

  private void lastPoints() {
    steps.same(
        "last points",
        "1 5, 2 6",
        () -> {
          var data = session.executeLastDataQuery(List.of(group + ".gaps.i", group + ".gaps.l"));
          List<String> points = new ArrayList<>();
          while (data.hasNext()) {
            var row = data.next();
            points.add(row.getTimestamp() + " " + row.getFields().get(1).getStringValue());
          }
          return String.join(", ", points);
        });
  }
}

import java.util.List;
import org.apache.iotdb.session.Session;

/** Checks reads without SQL, and deletions of points and series. */
final class Deletes {
  private final Session session;
  private final String device;
  private final Steps steps;

  Deletes(Session session, String group, Steps steps) {
    this.session = session;
    this.device = group + ".deletes";
    this.steps = steps;
  }

  void run() {
    steps.passes("insert five rows", this::insert);
    steps.same("raw data of a range", "2 | 2 | 20\n3 | 3 | 30", () -> raw(2, 4));
    steps.passes("delete points up to a time", () -> session.deleteData(device + ".a", 2));
    steps.same(
        "points up to a time are gone",
        "1 | null | 10\n2 | null | 20\n3 | 3 | 30\n4 | 4 | 40\n5 | 5 | 50",
        () -> raw(0, 9));
    steps.passes(
        "delete a range of two series",
        () -> session.deleteData(List.of(device + ".a", device + ".b"), 3, 4));
    steps.same("the range is gone", "1 | null | 10\n2 | null | 20\n5 | 5 | 50", () -> raw(0, 9));
    steps.passes("delete a series", () -> session.deleteTimeseries(device + ".a"));
    steps.same(
        "the series is gone", "false", () -> "" + session.checkTimeseriesExists(device + ".a"));
    steps.same(
        "the other series stays",
        "1 | 10\n2 | 20\n5 | 50",
        () -> Tables.rows(session, "SELECT b FROM " + device));
  }

  private void insert() throws Exception {
    for (long time = 1; time <= 5; time++) {
      session.insertRecord(
          device,
          time,
          List.of("a", "b"),
          Api.types("INT64", "INT64"),
          List.<Object>of(time, 10 * time));
    }
  }

  /** Returns the rows of both series with times in [from, to). */
  private String raw(long from, long to) throws Exception {
    var data = session.executeRawDataQuery(List.of(device + ".a", device + ".b"), from, to);
    StringBuilder lines = new StringBuilder();
    while (data.hasNext()) {
      var row = data.next();
      lines.append(lines.isEmpty() ? "" : "\n").append(row.getTimestamp());
      for (var field : row.getFields()) lines.append(" | ").append(field.getStringValue());
    }
    data.closeOperationHandle();
    return lines.toString();
  }
}

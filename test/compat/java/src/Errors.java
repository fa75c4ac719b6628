import java.util.List;
import org.apache.iotdb.session.Session;

/** Checks that errors name the client's mistake, and that the session stays usable. */
final class Errors {
  private final Session session;
  private final String group;
  private final Steps steps;

  Errors(Session session, String group, Steps steps) {
    this.session = session;
    this.group = group;
    this.steps = steps;
  }

  void run(String host, int port) {
    steps.fails(
        "wrong password", Api.REFUSED, () -> new Session(host, port, Account.USER, "wrong").open());
    steps.fails("bad SQL", "line 1:", () -> session.executeQueryStatement("SELECT FROM WHERE"));
    steps.fails(
        "delete a series that does not exist",
        group + ".no.such",
        () -> session.deleteTimeseries(group + ".no.such"));
    steps.fails(
        "create a series twice",
        "exist",
        () ->
            session.createTimeseries(group + ".made.one", Api.type("INT32"), Api.RLE, Api.SNAPPY));
    steps.fails(
        "text for a number",
        "one",
        () ->
            session.insertRecord(
                group + ".made", 3, List.of("one"), Api.types("TEXT"), List.<Object>of("word")));
    steps.same(
        "the session goes on",
        "12",
        () -> Tables.rows(session, "SELECT last_value(one) FROM " + group + ".made"));
  }
}

import java.util.List;
import org.apache.iotdb.session.Session;

/** Checks the template calls that all releases have. */
final class Templates {
  static void run(Session session, String group, Steps steps) {
    String name = group.replace('.', '_');
    String device = group + ".made_alike.d";
    steps.passes(
        "create a template by a call",
        () ->
            session.createSchemaTemplate(
                name,
                List.of("n", "t"),
                List.of(List.of("n"), List.of("t")),
                List.of(Api.types("INT32"), Api.types("TEXT")),
                List.of(List.of(Api.RLE), List.of(Api.PLAIN)),
                List.of(Api.SNAPPY, Api.SNAPPY)));
    steps.passes(
        "set a template by a call", () -> session.setSchemaTemplate(name, group + ".made_alike"));
    steps.passes(
        "insert below a template",
        () -> session.insertRecord(device, 1, List.of("n"), List.of("7")));
    steps.same(
        "the device has the series of the template",
        "1 | 7 | null",
        () -> Tables.rows(session, "SELECT n, t FROM " + device));
  }
}

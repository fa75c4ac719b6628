import java.util.List;
import org.apache.iotdb.session.Session;

/** Checks the template calls that were added in 0.13. */
final class LaterTemplates {
  static void run(Session session, String group, Steps steps) {
    String name = group.replace('.', '_') + "_aligned";
    String path = group + ".aligned_fleet";
    steps.passes(
        "create an aligned template",
        () ->
            session.createSchemaTemplate(
                name, List.of("n"), Api.types("INT64"), List.of(Api.RLE), List.of(Api.SNAPPY), true));
    steps.passes(
        "add to a template",
        () ->
            session.addAlignedMeasurementInTemplate(
                name, "t", Api.type("TEXT"), Api.PLAIN, Api.SNAPPY));
    steps.same(
        "the series of a template", "[n, t]", () -> "" + session.showMeasurementsInTemplate(name));
    steps.same("all templates", "true", () -> "" + session.showAllTemplates().contains(name));
    steps.passes("set an aligned template", () -> session.setSchemaTemplate(name, path));
    steps.same(
        "where a template is set", "[" + path + "]",
        () -> "" + session.showPathsTemplateSetOn(name));
    steps.passes(
        "insert a tablet below a template",
        () -> session.insertAlignedTablet(Api.numbers(path + ".d", 1, 2)));
    steps.same(
        "who uses a template", "[" + path + ".d]",
        () -> "" + session.showPathsTemplateUsingOn(name));
    steps.fails(
        "unset a template that is used", "in use", () -> session.unsetSchemaTemplate(path, name));
    steps.passes("delete the series of a template", () -> session.deleteTimeseries(path + ".d.*"));
    steps.passes("unset a template by a call", () -> session.unsetSchemaTemplate(path, name));
    steps.passes("drop a template by a call", () -> session.dropSchemaTemplate(name));
    nested(session, group, steps);
  }

  private static void nested(Session session, String group, Steps steps) {
    String name = group.replace('.', '_') + "_nested";
    String car = group + ".cars.c1";
    steps.passes(
        "create a template for nested series",
        () ->
            session.createSchemaTemplate(
                name, List.of("m"), Api.types("INT64"), List.of(Api.RLE), List.of(Api.SNAPPY), false));
    steps.passes(
        "add a nested series",
        () ->
            session.addAlignedMeasurementInTemplate(
                name, "GPS.n", Api.type("INT64"), Api.RLE, Api.SNAPPY));
    steps.same("a nested path exists", "true", () -> "" + session.isPathExistInTemplate(name, "GPS"));
    steps.passes("set a nested template", () -> session.setSchemaTemplate(name, group + ".cars"));
    steps.passes(
        "insert into a nested device",
        () -> session.insertAlignedTablet(Api.numbers(car + ".GPS", 1, 2)));
    steps.same(
        "who uses a nested template", "[" + car + "]",
        () -> "" + session.showPathsTemplateUsingOn(name));
    steps.same(
        "the other series are there", "0", () -> Tables.rows(session, "SELECT count(m) FROM " + car));
  }
}

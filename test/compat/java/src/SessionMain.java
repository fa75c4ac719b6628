import java.util.List;
import org.apache.iotdb.session.Session;

/** Arguments: HOST PORT STORAGE-GROUP, then files of statements. */
public final class SessionMain {
  public static void main(String[] args) throws Exception {
    Steps steps = new Steps();
    String host = args[0];
    int port = Integer.parseInt(args[1]);
    String group = args[2];
    Session session = new Session(host, port, Account.USER, Account.PASSWORD);
    session.open();
    steps.passes("set the storage group", () -> session.setStorageGroup(group));
    for (String file : List.of(args).subList(3, args.length)) {
      for (Statement statement : Statement.read(file, group)) {
        statement.check(steps, sql -> Tables.run(session, sql));
      }
    }
    new Inserts(session, group, steps).run();
    Templates.run(session, group, steps);
    Api.more(session, group, steps);
    new Deletes(session, group, steps).run();
    new Pool(host, port, group).run(steps);
    new Errors(session, group, steps).run(host, port);
    new Zones(session, group, steps).run(host, port);
    new Pages(session, group, steps).run();
    steps.passes("delete the storage group", () -> session.deleteStorageGroup(group));
    steps.passes("close", session::close);
    steps.exit();
  }
}

import java.util.List;
import org.apache.iotdb.session.Session;

/**
 * A node dies while a client writes. Arguments: STORAGE-GROUP, process of the first node, HOST:PORT
 * of each node.
 */
public final class NodeLoss {
  private static final int ROWS = 300;
  private static final int KILL_AT = 100;
  private static final long PATIENCE_MS = 60_000;

  public static void main(String[] args) throws Exception {
    String group = args[0];
    ProcessHandle node = ProcessHandle.of(Long.parseLong(args[1])).orElseThrow();
    List<String> nodes = List.of(args).subList(2, args.length);
    Steps steps = new Steps();
    Session session = new Session(nodes, Account.USER, Account.PASSWORD);
    session.open();
    steps.passes("set the storage group", () -> session.setStorageGroup(group));
    steps.passes(
        "writes go on when a node dies",
        () -> {
          for (int time = 0; time < ROWS; time++) {
            if (time == KILL_AT) node.destroyForcibly();
            insert(session, group + ".d", time);
          }
        });
    Session other = new Session(nodes.subList(1, nodes.size()), Account.USER, Account.PASSWORD);
    other.open();
    steps.same(
        "another node has all rows",
        "300 | 44850.0",
        () -> Tables.rows(other, "SELECT count(n), sum(n) FROM " + group + ".d"));
    steps.passes("delete the storage group", () -> other.deleteStorageGroup(group));
    steps.exit();
  }

  /**
   * Retries for a while, as an application would. Writing a row twice is harmless, because it
   * overwrites itself.
   */
  private static void insert(Session session, String device, long time) throws Exception {
    long end = System.currentTimeMillis() + PATIENCE_MS;
    while (true) {
      try {
        session.insertRecord(device, time, List.of("n"), Api.types("INT64"), List.<Object>of(time));
        return;
      } catch (Exception error) {
        if (System.currentTimeMillis() > end) throw error;
        Thread.sleep(200);
      }
    }
  }
}

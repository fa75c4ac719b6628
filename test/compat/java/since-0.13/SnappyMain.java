import org.apache.iotdb.rpc.RpcStat;
import org.apache.iotdb.session.Session;

/** Checks sessions that use Snappy frames. Arguments: HOST PORT STORAGE-GROUP. */
public final class SnappyMain {
  public static void main(String[] args) throws Exception {
    Api.useSnappy();
    Steps steps = new Steps();
    for (boolean isCompact : new boolean[] {false, true}) {
      String group = args[2] + (isCompact ? "_compact" : "_binary");
      Session session =
          new Session(args[0], Integer.parseInt(args[1]), Account.USER, Account.PASSWORD);
      session.open(isCompact);
      steps.passes("set " + group, () -> session.setStorageGroup(group));
      new Inserts(session, group, steps).run();
      new Pages(session, group, steps).run();
      steps.passes("delete " + group, () -> session.deleteStorageGroup(group));
      steps.passes("close", session::close);
    }
    smaller(steps, "requests", RpcStat.getWriteCompressedBytes(), RpcStat.getWriteBytes());
    smaller(steps, "responses", RpcStat.getReadCompressedBytes(), RpcStat.getReadBytes());
    steps.exit();
  }

  /** The client counts these bytes only in Snappy frames. */
  private static void smaller(Steps steps, String what, long compressed, long plain) {
    String name = what + " took " + compressed + " instead of " + plain + " bytes";
    steps.same(name, "true", () -> "" + (compressed > 0 && compressed < plain));
  }
}

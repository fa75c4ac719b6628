/** Starts 1.0 without a ConfigNode. Its main class needs system.properties, but leaves out the step that writes it. */
public class Standalone {
  public static void main(String[] words) throws Exception {
    Class<?> check = Class.forName("org.apache.iotdb.db.conf.IoTDBStartCheck");
    check.getMethod("checkIsFirstStart").invoke(check.getMethod("getInstance").invoke(null));
    Class.forName("org.apache.iotdb.db.service.NewIoTDB").getMethod("main", String[].class).invoke(null, (Object) words);
  }
}

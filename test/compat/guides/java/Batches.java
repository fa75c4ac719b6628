import java.util.concurrent.TimeUnit;
import org.influxdb.BatchOptions;
import org.influxdb.InfluxDB;
import org.influxdb.InfluxDBException;
import org.influxdb.InfluxDBFactory;
import org.influxdb.dto.Point;
import org.influxdb.dto.Query;

/** Creates a database with GET, and writes 5,000 points with the batch writer, of which one is bad. */
public class Batches {
  public static void main(String[] args) {
    try (InfluxDB client = InfluxDBFactory.connect(args[0], args[1], args[2])) {
      try {
        System.out.println("create: error=" + client.query(new Query("CREATE DATABASE batches")).getResults().get(0).getError());
      } catch (InfluxDBException error) {
        System.out.println("create: " + error.getMessage());
      }
      client.setDatabase("batches");
      write(client, "type", Point.measurement("type").time(nanosOf(600), TimeUnit.NANOSECONDS).addField("v", "n/a").build());
      write(client, "close", Point.measurement("close").time(nanosOf(599) + 1, TimeUnit.NANOSECONDS).addField("v", 1.0).build());
    }
    // The timer of the batch writer would keep the process alive.
    System.exit(0);
  }

  static long nanosOf(int point) {
    return TimeUnit.SECONDS.toNanos(1_700_000_000L + point);
  }

  static void write(InfluxDB client, String name, Point bad) {
    client.enableBatch(BatchOptions.DEFAULTS.actions(250).flushDuration(600_000)
        .exceptionHandler((points, error) -> System.out.println(name + ": " + error.getClass().getSimpleName())));
    for (int i = 0; i < 5000; i++) {
      client.write(i == 600 ? bad : Point.measurement(name).time(nanosOf(i), TimeUnit.NANOSECONDS).addField("v", 1.0).build());
      if (i % 249 == 248) client.flush();
    }
    client.flush();
    // Counted before batching ends, because that sends the batches behind a stalled one.
    Query all = new Query("SELECT v FROM \"" + name + "\"", "batches");
    System.out.println(name + ": " + client.query(all).getResults().get(0).getSeries().get(0).getValues().size() + " stored");
    client.disableBatch();
  }
}

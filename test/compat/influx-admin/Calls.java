import okhttp3.OkHttpClient;
import org.influxdb.InfluxDB;
import org.influxdb.InfluxDB.ResponseFormat;
import org.influxdb.InfluxDBFactory;
import org.influxdb.dto.Query;

/** Makes the administrative calls of influxdb-java with JSON and MessagePack, and prints their results. */
@SuppressWarnings("deprecation")
public class Calls {
  public static void main(String[] args) {
    String url = "http://127.0.0.1:" + Integer.parseInt(args[0]);
    for (ResponseFormat format : ResponseFormat.values()) {
      try (InfluxDB client = InfluxDBFactory.connect(url, "root", "root", new OkHttpClient.Builder(), format)) {
        administer(client);
      }
    }
  }

  static void administer(InfluxDB client) {
    client.createDatabase("jv");
    System.out.println(client.describeDatabases() + " " + client.databaseExists("jv"));
    client.createRetentionPolicy("month", "jv", "30d", "30m", 2, true);
    client.createRetentionPolicy("year", "jv", "52w", 1, false);
    client.write("jv", "month", InfluxDB.ConsistencyLevel.ONE, "cpu,host=a v=1.5\ncpu,host=b v=2.5");
    // query() sends these by GET.
    for (String statement : new String[] {
      "ALTER RETENTION POLICY year ON jv DURATION INF",
      "CREATE RETENTION POLICY year ON jv DURATION 1d REPLICATION 1",
      "SHOW RETENTION POLICIES",
      "DELETE FROM cpu WHERE host = 'a'",
      "SELECT * INTO year.cpu FROM cpu GROUP BY *",
      "SELECT sum(v) FROM year.cpu",
      "CREATE USER cy WITH PASSWORD 'a long password'",
      "GRANT READ ON jv TO cy",
      "SHOW GRANTS FOR cy",
      "DROP USER cy",
    }) System.out.println(client.query(new Query(statement, "jv")));
    client.dropRetentionPolicy("year", "jv");
    System.out.println(client.query(new Query("SHOW RETENTION POLICIES", "jv")));
    client.deleteDatabase("jv");
    System.out.println(client.databaseExists("jv"));
  }
}

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.LongAdder;
import org.apache.iotdb.session.Session;
import org.apache.iotdb.tsfile.file.metadata.enums.TSDataType;
import org.apache.iotdb.tsfile.write.record.Tablet;
import org.apache.iotdb.tsfile.write.schema.MeasurementSchema;

/**
 * Writes with IoTDB's own Java session. Arguments: HOST PORT STORAGE-GROUP SESSIONS ROWS COLUMNS WARM-UP-SECONDS SECONDS.
 * Writes records if ROWS is 1, otherwise tablets. Prints the rate after the warm-up, in points/s.
 */
public class Load {
  private final Session session;
  private final String device;
  private final int rows;
  private final double[] values;
  private final Random random = new Random(1);
  private long time = 1_700_000_000_000L;

  Load(String[] args, int number) throws Exception {
    session = new Session(args[0], Integer.parseInt(args[1]), "root", "root");
    session.open(false);
    device = args[2] + ".d" + number;
    rows = Integer.parseInt(args[4]);
    values = new double[Integer.parseInt(args[5])];
  }

  private void step() {
    time += 1000;
    for (int c = 0; c < values.length; c++) values[c] += Math.round(random.nextGaussian() * 10) / 10.0;
  }

  private void insertRecord() throws Exception {
    step();
    List<String> names = new ArrayList<>();
    List<TSDataType> types = new ArrayList<>();
    List<Object> row = new ArrayList<>();
    for (int c = 0; c < values.length; c++) {
      names.add("s" + c);
      types.add(TSDataType.DOUBLE);
      row.add(values[c]);
    }
    session.insertRecord(device, time, names, types, row);
  }

  private void insertTablet() throws Exception {
    List<MeasurementSchema> columns = new ArrayList<>();
    for (int c = 0; c < values.length; c++) columns.add(new MeasurementSchema("s" + c, TSDataType.DOUBLE));
    Tablet tablet = new Tablet(device, columns, rows);
    for (int row = 0; row < rows; row++) {
      step();
      tablet.addTimestamp(row, time);
      for (int c = 0; c < values.length; c++) ((double[]) tablet.values[c])[row] = values[c];
    }
    tablet.rowSize = rows;
    session.insertTablet(tablet, true);
  }

  private void run(long measuredFrom, long end, LongAdder points) throws Exception {
    while (System.nanoTime() < end) {
      if (rows == 1) insertRecord();
      else insertTablet();
      if (System.nanoTime() > measuredFrom) points.add((long) rows * values.length);
    }
    session.close();
  }

  public static void main(String[] args) throws Exception {
    double seconds = Double.parseDouble(args[7]);
    long measuredFrom = System.nanoTime() + (long) (Double.parseDouble(args[6]) * 1e9);
    long end = measuredFrom + (long) (seconds * 1e9);
    LongAdder points = new LongAdder();
    List<Thread> threads = new ArrayList<>();
    for (int s = 0; s < Integer.parseInt(args[3]); s++) {
      Load load = new Load(args, s);
      Thread thread =
          new Thread(
              () -> {
                try {
                  load.run(measuredFrom, end, points);
                } catch (Exception error) {
                  error.printStackTrace();
                  System.exit(1);
                }
              });
      threads.add(thread);
      thread.start();
    }
    for (Thread thread : threads) thread.join();
    System.out.println(Math.round(points.sum() / seconds));
  }
}

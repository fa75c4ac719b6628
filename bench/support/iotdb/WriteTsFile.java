import java.io.File;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.apache.iotdb.tsfile.file.metadata.enums.CompressionType;
import org.apache.iotdb.tsfile.file.metadata.enums.TSDataType;
import org.apache.iotdb.tsfile.file.metadata.enums.TSEncoding;
import org.apache.iotdb.tsfile.read.common.Path;
import org.apache.iotdb.tsfile.write.TsFileWriter;
import org.apache.iotdb.tsfile.write.record.Tablet;
import org.apache.iotdb.tsfile.write.schema.MeasurementSchema;

/** Writes the tablet workload to a TsFile with IoTDB's default encodings. Arguments: FILE FLUSH-COUNT. */
public class WriteTsFile {
  static final int DEVICES = 100;
  static final int SERIES = 10;
  static final int ROWS = 5000;

  public static void main(String[] args) throws Exception {
    List<MeasurementSchema> schemas = new ArrayList<>();
    for (int s = 0; s < SERIES; s++)
      schemas.add(new MeasurementSchema("s" + s, TSDataType.DOUBLE, TSEncoding.GORILLA, CompressionType.LZ4));
    Random random = new Random(1);
    double[][] walks = new double[DEVICES][SERIES];
    try (TsFileWriter writer = new TsFileWriter(new File(args[0]))) {
      for (int d = 0; d < DEVICES; d++) writer.registerTimeseries(new Path(device(d)), schemas);
      for (int flush = 0; flush < Integer.parseInt(args[1]); flush++) {
        for (int d = 0; d < DEVICES; d++) {
          Tablet tablet = new Tablet(device(d), schemas, ROWS);
          for (int row = 0; row < ROWS; row++) {
            tablet.timestamps[row] = 1_700_000_000_000L + 1000L * (flush * ROWS + row);
            for (int s = 0; s < SERIES; s++)
              ((double[]) tablet.values[s])[row] = Math.round(100 * (walks[d][s] += random.nextGaussian())) / 100.0;
          }
          tablet.rowSize = ROWS;
          writer.write(tablet);
        }
        writer.flushAllChunkGroups();
      }
    }
  }

  static String device(int number) {
    return "root.load_sg" + number % 10 + ".d" + number;
  }
}

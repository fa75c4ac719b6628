import java.io.*;
import org.apache.tsfile.read.common.Path;
import org.apache.tsfile.write.TsFileWriter;
import org.apache.tsfile.write.record.TSRecord;
import org.apache.tsfile.write.schema.MeasurementSchema;

/** What all releases before 2 have in common: no tables, no encryption. */
class OldApi {
  static TsFileWriter open(File file, boolean isEncrypted) throws IOException {
    return new TsFileWriter(file);
  }

  static String nameOf(MeasurementSchema schema) {
    return schema.getMeasurementId();
  }

  static String deviceOf(Path path) {
    return path.getDevice();
  }

  static TSRecord record(String device, long time) {
    return new TSRecord(time, device);
  }

  static void flush(TsFileWriter writer) throws IOException {
    writer.flushAllChunkGroups();
  }

  static boolean readTables(File file, PrintWriter out) {
    return false;
  }
}

import java.io.*;
import java.util.*;
import org.apache.tsfile.read.*;
import org.apache.tsfile.read.common.Path;
import org.apache.tsfile.write.TsFileWriter;
import org.apache.tsfile.write.record.TSRecord;
import org.apache.tsfile.write.schema.MeasurementSchema;

/** 0.11 and 0.12. */
class Api extends OldApi {
  static void declare(TsFileWriter writer, String kind, String device, int tags, List<MeasurementSchema> schemas)
      throws Exception {
    for (MeasurementSchema schema : schemas) writer.registerTimeseries(path(device, nameOf(schema)), schema);
  }

  static void write(TsFileWriter writer, String kind, String device, TSRecord record) throws Exception {
    writer.write(record);
  }

  static ReadOnlyTsFile reader(TsFileSequenceReader index) throws IOException {
    return new ReadOnlyTsFile(index);
  }

  static Path path(String device, String measurement) {
    return new Path(device, measurement);
  }
}

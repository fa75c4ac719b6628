import java.io.*;
import java.time.LocalDate;
import java.time.format.DateTimeFormatter;
import java.util.*;
import org.apache.tsfile.read.*;
import org.apache.tsfile.read.common.Path;
import org.apache.tsfile.write.TsFileWriter;
import org.apache.tsfile.write.record.*;
import org.apache.tsfile.write.schema.MeasurementSchema;

/** 0.13 and 1.x, which have aligned devices. */
class AlignedApi extends OldApi {
  private static final Map<String, List<MeasurementSchema>> COLUMNS = new HashMap<>();

  static void declare(TsFileWriter writer, String kind, String device, int tags, List<MeasurementSchema> schemas)
      throws Exception {
    if (kind.equals("aligned")) {
      writer.registerAlignedTimeseries(new Path(device), schemas);
      COLUMNS.put(device, schemas);
    } else for (MeasurementSchema schema : schemas) writer.registerTimeseries(new Path(device), schema);
  }

  static void write(TsFileWriter writer, String kind, String device, TSRecord record) throws Exception {
    if (kind.equals("aligned")) writer.writeAligned(tabletOf(device, record));
    else writer.write(record);
  }

  /** A tablet has real nulls. A record with missing columns yields a file that these releases cannot read. */
  private static Tablet tabletOf(String device, TSRecord record) {
    Map<String, Object> values = new HashMap<>();
    for (var point : record.dataPointList) values.put(point.getMeasurementId(), point.getValue());
    Tablet tablet = new Tablet(device, COLUMNS.get(device), 1);
    tablet.rowSize = 1;
    tablet.addTimestamp(0, record.time);
    for (MeasurementSchema schema : COLUMNS.get(device)) {
      Object value = values.get(nameOf(schema));
      if (value != null && schema.getType().name().equals("DATE")) {
        value = LocalDate.parse(value.toString(), DateTimeFormatter.BASIC_ISO_DATE);
      }
      tablet.addValue(nameOf(schema), 0, value);
    }
    return tablet;
  }

  static TsFileReader reader(TsFileSequenceReader index) throws IOException {
    return new TsFileReader(index);
  }
}

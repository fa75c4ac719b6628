import java.io.*;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.*;
import org.apache.tsfile.common.conf.*;
import org.apache.tsfile.enums.TSDataType;
import org.apache.tsfile.file.metadata.enums.*;
import org.apache.tsfile.read.TsFileSequenceReader;
import org.apache.tsfile.read.common.*;
import org.apache.tsfile.read.expression.QueryExpression;
import org.apache.tsfile.utils.Binary;
import org.apache.tsfile.write.TsFileWriter;
import org.apache.tsfile.write.record.TSRecord;
import org.apache.tsfile.write.record.datapoint.*;
import org.apache.tsfile.write.schema.MeasurementSchema;
import org.apache.tsfile.write.writer.RestorableTsFileIOWriter;

/**
 * Writes files from plans, and reads them back with the same library. The protocol is in plan.ts.
 * writers.ts rewrites the imports for releases with older package names; all other differences are in Api.
 */
public class Driver {
  static final HexFormat HEX = HexFormat.of();
  static final String NULL = "~";

  private final Map<String, List<MeasurementSchema>> columns = new HashMap<>();
  private final Map<String, String> kinds = new HashMap<>();
  private TsFileWriter writer;

  public static void main(String[] folderAndNames) {
    if (folderAndNames.length == 0) {
      for (Object[] all : List.<Object[]>of(TSDataType.values(), TSEncoding.values(), CompressionType.values())) {
        System.out.println("@" + String.join(" ", Arrays.stream(all).map(Object::toString).toList()));
      }
    }
    for (int i = 1; i < folderAndNames.length; i++) {
      String base = folderAndNames[0] + "/" + folderAndNames[i];
      try {
        File closed = new Driver().write(base);
        System.out.println("@written");
        try (PrintWriter out = new PrintWriter(base + ".read", StandardCharsets.UTF_8)) {
          read(closed, out);
        }
        System.out.println("@done");
      } catch (Throwable error) {
        while (error.getCause() != null) error = error.getCause();
        String message = String.valueOf(error.getMessage()).replace('\n', ' ');
        System.out.println("@failed " + error.getClass().getSimpleName() + ": " + message);
      }
    }
    System.exit(0);
  }

  /** Returns the file to read. For an unclosed file, that is a copy that the library has recovered. */
  private File write(String base) throws Exception {
    File file = new File(base + ".tsfile");
    for (String line : Files.readAllLines(new File(base + ".plan").toPath())) {
      String[] words = line.split("\t", -1);
      switch (words[0]) {
        case "open" -> open(file, words);
        case "plain", "aligned", "table" -> declare(words);
        case "row" -> row(words);
        case "flush" -> Api.flush(writer);
        case "close" -> writer.close();
        case "abandon" -> {
          File copy = new File(base + ".recovered");
          Files.copy(file.toPath(), copy.toPath());
          new TsFileWriter(new RestorableTsFileIOWriter(copy)).close();
          return copy;
        }
        default -> throw new IllegalArgumentException(line);
      }
    }
    return file;
  }

  private void open(File file, String[] words) throws Exception {
    TSFileConfig config = TSFileDescriptor.getInstance().getConfig();
    config.setMaxNumberOfPointsInPage(Integer.parseInt(words[1]));
    config.setMaxDegreeOfIndexNode(Integer.parseInt(words[2]));
    config.setTimeEncoder(words[3]);
    writer = Api.open(file, words[4].equals("encrypted"));
  }

  private void declare(String[] words) throws Exception {
    List<MeasurementSchema> schemas = new ArrayList<>();
    for (int i = 3; i < words.length; i += 4) {
      TSDataType type = TSDataType.valueOf(words[i + 1]);
      schemas.add(
          new MeasurementSchema(words[i], type, TSEncoding.valueOf(words[i + 2]), CompressionType.valueOf(words[i + 3])));
    }
    columns.put(words[1], schemas);
    kinds.put(words[1], words[0]);
    Api.declare(writer, words[0], words[1], Integer.parseInt(words[2]), schemas);
  }

  private void row(String[] words) throws Exception {
    List<MeasurementSchema> schemas = columns.get(words[1]);
    TSRecord record = Api.record(words[1], Long.parseLong(words[2]));
    for (int i = 0; i < schemas.size(); i++) {
      MeasurementSchema schema = schemas.get(i);
      if (!words[i + 3].equals(NULL)) record.addTuple(point(Api.nameOf(schema), schema.getType(), words[i + 3]));
    }
    Api.write(writer, kinds.get(words[1]), words[1], record);
  }

  private static DataPoint point(String name, TSDataType type, String text) {
    return switch (type.name()) {
      case "BOOLEAN" -> new BooleanDataPoint(name, Boolean.parseBoolean(text));
      case "INT32", "DATE" -> new IntDataPoint(name, Integer.parseInt(text));
      case "INT64", "TIMESTAMP" -> new LongDataPoint(name, Long.parseLong(text));
      case "FLOAT" -> new FloatDataPoint(name, Float.intBitsToFloat(Integer.parseUnsignedInt(text, 16)));
      case "DOUBLE" -> new DoubleDataPoint(name, Double.longBitsToDouble(Long.parseUnsignedLong(text, 16)));
      default -> new StringDataPoint(name, new Binary(HEX.parseHex(text)));
    };
  }

  private static void read(File file, PrintWriter out) throws Exception {
    if (Api.readTables(file, out)) return;
    TsFileSequenceReader index = new TsFileSequenceReader(file.getPath());
    var reader = Api.reader(index);
    for (var device : index.getAllDevices()) {
      for (var series : new TreeMap<>(index.readDeviceMetadata(device)).entrySet()) {
        if (series.getKey().isEmpty()) continue; // the times of an aligned device
        Path path = Api.path(device, series.getKey());
        var rows = reader.query(QueryExpression.create(new ArrayList<>(List.of(path)), null));
        while (rows.hasNext()) {
          RowRecord row = rows.next();
          Field field = row.getFields().get(0);
          if (field == null || field.getDataType() == null) continue;
          String type = series.getValue().getStatistics().getType().name();
          String time = Long.toString(row.getTimestamp());
          out.println(String.join("\t", Api.deviceOf(path), series.getKey(), type, time, textOf(field)));
        }
      }
    }
    reader.close();
  }

  private static String textOf(Field field) {
    return switch (field.getDataType().name()) {
      case "BOOLEAN" -> Boolean.toString(field.getBoolV());
      case "INT32", "DATE" -> Integer.toString(field.getIntV());
      case "INT64", "TIMESTAMP" -> Long.toString(field.getLongV());
      case "FLOAT" -> HEX.toHexDigits(Float.floatToRawIntBits(field.getFloatV()));
      case "DOUBLE" -> HEX.toHexDigits(Double.doubleToRawLongBits(field.getDoubleV()));
      default -> HEX.formatHex(field.getBinaryV().getValues());
    };
  }
}

import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.tsfile.encrypt.EncryptParameter;
import org.apache.tsfile.enums.*;
import org.apache.tsfile.file.metadata.*;
import org.apache.tsfile.read.*;
import org.apache.tsfile.read.common.Path;
import org.apache.tsfile.read.query.dataset.ResultSet;
import org.apache.tsfile.read.v4.*;
import org.apache.tsfile.utils.DateUtils;
import org.apache.tsfile.write.TsFileWriter;
import org.apache.tsfile.write.record.*;
import org.apache.tsfile.write.record.datapoint.DataPoint;
import org.apache.tsfile.write.schema.*;

class Api {
  static TsFileWriter open(File file, boolean isEncrypted) throws IOException {
    if (!isEncrypted) return new TsFileWriter(file);
    return new TsFileWriter(file, new EncryptParameter("ciphers.Aes", "0123456789abcdef".getBytes(StandardCharsets.UTF_8)));
  }

  static String nameOf(IMeasurementSchema schema) {
    return schema.getMeasurementName();
  }

  static String deviceOf(Path path) {
    return path.getDeviceString();
  }

  static TSRecord record(String device, long time) {
    return new TSRecord(device, time);
  }

  static void flush(TsFileWriter writer) throws IOException {
    writer.flush();
  }

  static void declare(TsFileWriter writer, String kind, String device, int tags, List<MeasurementSchema> schemas)
      throws Exception {
    List<IMeasurementSchema> all = new ArrayList<>(schemas);
    if (kind.equals("table")) {
      List<ColumnCategory> categories = new ArrayList<>(Collections.nCopies(tags, ColumnCategory.TAG));
      categories.addAll(Collections.nCopies(all.size() - tags, ColumnCategory.FIELD));
      writer.registerTableSchema(new TableSchema(device, all, categories));
    } else if (kind.equals("aligned")) writer.registerAlignedTimeseries(device, all);
    else for (IMeasurementSchema schema : all) writer.registerTimeseries(device, schema);
  }

  static void write(TsFileWriter writer, String kind, String device, TSRecord record) throws Exception {
    if (!kind.equals("table")) {
      writer.writeRecord(record);
      return;
    }
    TableSchema table = writer.getSchema().getTableSchemaMap().get(device);
    List<String> names = table.getColumnSchemas().stream().map(Api::nameOf).toList();
    List<TSDataType> types = table.getColumnSchemas().stream().map(IMeasurementSchema::getType).toList();
    Tablet tablet = new Tablet(device, names, types, table.getColumnTypes(), 1);
    tablet.addTimestamp(0, record.time);
    for (DataPoint point : record.dataPointList) {
      boolean isDate = types.get(names.indexOf(point.getMeasurementId())) == TSDataType.DATE;
      Object value = isDate ? DateUtils.parseIntToLocalDate((Integer) point.getValue()) : point.getValue();
      tablet.addValue(point.getMeasurementId(), 0, value);
    }
    writer.writeTable(tablet);
  }

  static TsFileReader reader(TsFileSequenceReader index) throws IOException {
    return new TsFileReader(index);
  }

  static Path path(IDeviceID device, String measurement) {
    return new Path(device, measurement, false);
  }

  /** False if the file has no tables. */
  static boolean readTables(File file, PrintWriter out) throws Exception {
    try (ITsFileReader reader = new TsFileReaderBuilder().file(file).build()) {
      List<TableSchema> tables = reader.getAllTableSchema();
      for (TableSchema table : tables) {
        List<String> names = table.getColumnSchemas().stream().map(Api::nameOf).toList();
        ResultSet rows = reader.query(table.getTableName(), names, Long.MIN_VALUE, Long.MAX_VALUE);
        while (rows.next()) printRow(table, rows, out);
      }
      return !tables.isEmpty();
    }
  }

  private static void printRow(TableSchema table, ResultSet row, PrintWriter out) {
    String device = table.getTableName();
    for (int i = 0; i < table.getColumnSchemas().size(); i++) {
      String name = nameOf(table.getColumnSchemas().get(i));
      TSDataType type = table.getColumnSchemas().get(i).getType();
      String value = row.isNull(name) ? Driver.NULL : textOf(row, name, type);
      if (table.getColumnTypes().get(i) == ColumnCategory.TAG) device += "|" + name + "=" + value;
      else if (!value.equals(Driver.NULL)) {
        out.println(String.join("\t", device, name, type.name(), Long.toString(row.getLong(1)), value));
      }
    }
  }

  private static String textOf(ResultSet row, String name, TSDataType type) {
    return switch (type) {
      case BOOLEAN -> Boolean.toString(row.getBoolean(name));
      case INT32 -> Integer.toString(row.getInt(name));
      case DATE -> Integer.toString(DateUtils.parseDateExpressionToInt(row.getDate(name)));
      case INT64, TIMESTAMP -> Long.toString(row.getLong(name));
      case FLOAT -> Driver.HEX.toHexDigits(Float.floatToRawIntBits(row.getFloat(name)));
      case DOUBLE -> Driver.HEX.toHexDigits(Double.doubleToRawLongBits(row.getDouble(name)));
      default -> Driver.HEX.formatHex(row.getBinary(name));
    };
  }
}

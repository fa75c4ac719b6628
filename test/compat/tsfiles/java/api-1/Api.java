import org.apache.tsfile.file.metadata.IDeviceID;
import org.apache.tsfile.read.common.Path;

class Api extends AlignedApi {
  static Path path(IDeviceID device, String measurement) {
    return new Path(device, measurement, false);
  }
}

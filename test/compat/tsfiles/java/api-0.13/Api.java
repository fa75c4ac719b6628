import org.apache.tsfile.read.common.Path;

class Api extends AlignedApi {
  static Path path(String device, String measurement) {
    return new Path(device, measurement);
  }
}

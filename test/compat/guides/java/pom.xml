<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ringtide.compat</groupId>
  <artifactId>guides</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.influxdb</groupId>
      <artifactId>influxdb-java</artifactId>
      <version>2.25</version>
    </dependency>
  </dependencies>
</project>

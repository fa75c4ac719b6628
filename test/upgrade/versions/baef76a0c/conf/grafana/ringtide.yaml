apiVersion: 1
datasources:
  - name: Ringtide
    type: influxdb
    access: proxy
    url: http://10.0.0.1:8086
    user: grafana
    database: telegraf # older releases of Grafana read this key instead of dbName
    jsonData:
      dbName: telegraf
      httpMode: POST
      timeInterval: 10s # how often points are written; Grafana asks for no shorter windows
    secureJsonData:
      password: a-long-secret

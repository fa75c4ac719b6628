# A configuration of Prometheus for a Ringtide cluster of three machines. Put in their addresses, with the http_port of each node.
# docs/monitoring.md says more.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - ringtide-alerts.yml

scrape_configs:
  # The alerts and the board know the nodes by this name.
  - job_name: ringtide
    static_configs:
      - targets: ["10.0.0.1:18080", "10.0.0.2:18080", "10.0.0.3:18080"]

# Prometheus configuration for a three-node Ringtide cluster. Enter the address and http_port of each node.
# See docs/monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - ringtide-alerts.yml

scrape_configs:
  # Keep this job name: the alert rules select the nodes by it.
  - job_name: ringtide
    static_configs:
      - targets: ["10.0.0.1:18080", "10.0.0.2:18080", "10.0.0.3:18080"]

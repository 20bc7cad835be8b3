# A configuration of Prometheus for one cluster. Give each cluster a job of its own, with a name
# that begins with "coterie". The alerts and the dashboard tell clusters apart by it.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: coterie
    static_configs:
      # The admin address (listen.admin) of each node.
      - targets: ["127.0.0.1:7403", "127.0.0.1:7413", "127.0.0.1:7423"]
    # With TLS:
    #scheme: https
    #tls_config: {ca_file: /etc/prometheus/coterie-authority.pem}
    # With accounts:
    #basic_auth: {username: prometheus, password_file: /etc/prometheus/coterie-password}

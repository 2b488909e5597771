# How Prometheus asks a node: see docs/operations/metrics.md.
rule_files: [rules.yml]
scrape_configs:
  - job_name: dengbei
    scrape_interval: 1m
    scheme: https
    authorization: {credentials_file: token/client.session}
    tls_config: {ca_file: roots.pem} # of the node's web_certificate
    static_configs:
      - targets: [archive.example:7443]

# promtool test rules rules_test.yml
rule_files: [rules.yml]
evaluation_interval: 5m
tests:
  - interval: 5m
    input_series:
      - {series: 'up{job="dengbei",instance="ill"}', values: 0x900}
      - {series: 'dengbei_alarms{instance="ill",severity="critical"}', values: 1x900}
      - {series: 'dengbei_last_good_backup_timestamp_seconds{instance="ill"}', values: 1x900}
      - {series: 'dengbei_last_proven_copy_timestamp_seconds{instance="ill"}', values: 0x900}
      - {series: 'dengbei_log_leaves{instance="ill"}', values: 2x900}
      - {series: 'dengbei_log_published_leaves{instance="ill"}', values: 1x900}
      - {series: 'dengbei_disk_free_bytes{instance="ill"}', values: 2000-1x900}
      - {series: 'dengbei_calls_total{instance="ill",outcome="internal"}', values: 0+1x900}
      - {series: 'dengbei_lower_centre_condition{instance="ill",centre="330282",condition="silent"}', values: 1x900}
      - {series: 'dengbei_lower_centre_condition{instance="well",centre="330102",condition="attention"}', values: 1x900}
      - {series: 'up{job="dengbei",instance="well"}', values: 1x900}
      - {series: 'dengbei_alarms{instance="well",severity="notice"}', values: 1x900}
      - {series: 'dengbei_last_good_backup_timestamp_seconds{instance="well"}', values: 1x900}
      - {series: 'dengbei_last_proven_copy_timestamp_seconds{instance="well"}', values: 0+300x900}
      - {series: 'dengbei_log_leaves{instance="well"}', values: 2+1x900}
      - {series: 'dengbei_log_published_leaves{instance="well"}', values: 1+1x900}
      - {series: 'dengbei_disk_free_bytes{instance="well"}', values: 20000-1x900}
      - {series: 'dengbei_calls_total{instance="well",outcome="refused"}', values: 0+1x900}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing"})
        eval_time: 74h
        exp_samples: [{labels: '{instance="ill"}', value: 7}]

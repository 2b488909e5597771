# A node says itself what is wrong with it. These pass that on, and add what it cannot know: that it is off, and where things are heading.
groups:
  - name: dengbei
    rules:
      - alert: DengbeiDown
        expr: up{job="dengbei"} == 0
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "节点没有答复，或 API 令牌已到期。 The node does not answer, or the token has ended: dengbei node doctor"}
      - alert: DengbeiAlarm
        expr: dengbei_alarms{severity!="notice"} > 0
        for: 5m
        annotations: {summary: "节点有告警。 The node has an alarm: dengbei alarm list"}
      - alert: DengbeiLowerCentre
        expr: max by (instance, centre) (dengbei_lower_centre_condition{condition=~"silent|unrecoverable|critical"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "下级中心失联、不能恢复或有紧急告警。 A lower centre is silent, unrecoverable or has a critical alarm: dengbei supervision centres"}
      - alert: DengbeiCopiesUnproven
        expr: time() - dengbei_last_proven_copy_timestamp_seconds > 86400 and dengbei_last_good_backup_timestamp_seconds > 0
        for: 2d
        labels: {severity: warning}
        annotations: {summary: "副本多日未通过抽验。 No copy was proven for days: dengbei backup holders"}
      - alert: DengbeiNothingPublished
        expr: dengbei_log_leaves > dengbei_log_published_leaves and changes(dengbei_log_published_leaves[10m]) == 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "已登记而未能发证。 Certificates wait for cosignatures: dengbei network members"}
      - alert: DengbeiDiskFilling
        expr: predict_linear(dengbei_disk_free_bytes[7d], 30 * 86400) < 0
        for: 1d
        labels: {severity: warning}
        annotations: {summary: "磁盘将在一个月内写满。 The disk will be full within a month: enlarge it"}
      - alert: DengbeiInternalErrors
        expr: increase(dengbei_calls_total{outcome="internal"}[1h]) > 0
        labels: {severity: warning}
        annotations: {summary: "节点内部出错。 Calls fail inside the node: journalctl -u dengbei"}

package main

import (
	"fmt"
	"strings"

	"dengbei/node/status/alarm"
)

// alarmsPage lists the kinds of alarms with the texts that the console shows.
func alarmsPage() string {
	var page strings.Builder
	page.WriteString("# 告警种类 Alarm kinds\n\n[Alarms and notifications](../operations/alarms.md) says how they are shown and sent.\n\n" +
		"| kind | 级别 severity | subject | 含义 what | 处理办法 what to do |\n|---|---|---|---|---|\n")

	for _, k := range alarm.Kinds() {
		fmt.Fprintf(&page, "| `%s` | %s %s | %s | %s<br>%s | %s<br>%s |\n",
			k, k.Severity().In("zh-CN"), k.Severity(), k.Subject(), k.What("zh-CN"), k.What("en"), k.Advice("zh-CN"), k.Advice("en"))
	}
	return page.String()
}

//go:build e2e

package e2e

import (
	"os"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

func (s *shift) administrationJobs(t *testing.T) {
	const operator, registrar = identity.Operator, identity.Registrar
	for _, page := range append([]string{"escrow/among"}, countyJobs...) {
		s.visit(map[bool]identity.Role{true: registrar, false: operator}[strings.HasSuffix(page, "batch")], page)
	}

	s.byTwo(operator, "settings/names", "authority_name", "杭州市档案局", "archive_name", "杭州市档案馆")
	s.as(identity.Auditor, "settings").sees("杭州市档案局").sees("杭州市档案馆")
	s.submit(operator, "settings/change", "public_url", "example.gov.cn/verify").sees("只填域名和端口")
	s.done(operator, "settings/change", "public_url", "https://dengbei.example", "units_view_own", "on")
	s.as(registrar, "records/"+s.record.number+"/certificate").sees("https://dengbei.example/verify").sees("现名称为：杭州市档案局")

	s.done(registrar, "statistics/targets", "target_name", "民生档案", "target_day", "2099-01-01", "target_percent", "95").sees("民生档案 · 95%")
	s.as(registrar, "statistics/targets").click("td button").until(`!document.querySelector("#coverage").innerText.includes("民生档案")`)

	rule := about("units/code-rule", s.home.Registrant.ID)
	s.submit(registrar, rule, "code_rule", "全宗号-流水").sees("档号规则只能由")
	s.done(registrar, rule, "code_rule", "全宗号－年度－件号")
	book := workbook(t, []any{"档号", "题名", "文件名"}, []any{"0056-24-0001", "通知", "正文.txt"})
	s.as(identity.Registrant, "hand-in").choose("#folder", lay(t, map[string]string{"目录.xlsx": book, "正文.txt": "按规则编号"})).sees("2 个文件")
	number := s.register(t)
	s.as(registrar, "records/"+number).click("[href$=report]").sees("在“24-”处不符合规则“全宗号-年度-件号”").sees("第 2 行")
	s.as(identity.Registrant, "records/"+number).click(linkToText).until(pageIsShown)
	s.as(registrar, "records/"+number).sees("须有经批准").until(`!document.querySelector("#files td a")`)

	disk := s.Path("disk2")
	s.submit(operator, "volumes/add", "volume_name", "disk2", "volume_path", disk).sees("须是服务器上已有的空目录")
	must(t, os.Mkdir(disk, 0o700))
	s.byTwo(operator, "volumes/add", "volume_name", "disk2", "volume_path", disk)
	s.visit(operator, "volumes").sees(disk)
	s.done(operator, about("volumes/change", "disk2"))
	if v := reply(t, s.people[operator], "Volumes/List", &nodepb.ListVolumesRequest{}, &nodepb.VolumesReply{}).GetVolumes(); len(v) != 2 || v[1].GetState() == "ready" {
		t.Errorf("volumes after a drain: %v", v)
	}

	b := s.as(identity.Auditor, "audit?since=2020-01-01").click("[value=verify]").until(`document.querySelector("#verdict.good")`)
	s.look("audit-verified")
	if got := textOf(t, b.download("[value=export]", "*.csv")); !strings.Contains(got, ",添加存储卷,") || strings.Contains(got, ",查看登记信息,完成,") {
		t.Errorf("the export lacks a change, or has page loads:\n%.2000s", got)
	}
	s.as(identity.Auditor, "audit?until=2020-01-01").sees("没有符合条件的审计记录")
}

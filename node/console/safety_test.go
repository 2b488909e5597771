package console

import (
	"encoding/json"
	"html"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"dengbei/node/console/internal/picture"
	"dengbei/node/console/internal/tasks"
	"dengbei/node/console/internal/verdict"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

func TestVerdictOnSafety(t *testing.T) {
	repository := func(copies, remote uint32) *nodepb.RepositorySafety {
		return &nodepb.RepositorySafety{Copies: copies, Counted: copies + 1, Wanted: 2, Remote: remote, RemoteWanted: 1, Met: copies >= 2 && remote > 0}
	}
	type all = []*nodepb.RepositorySafety
	safe, lacksDiscs := repository(2, 1), repository(2, 1)
	lacksDiscs.Met, lacksDiscs.Shortfalls = false, []*nodepb.PlanShortfall{{Lack: "medium"}}
	for _, tt := range []struct {
		repositories all
		alarm        alarm.Kind
		want         string
	}{
		{nil, alarm.Paused, "look safe.nothing"}, {all{safe, repository(0, 0)}, alarm.Paused, "bad safe.alone"},
		{all{safe, repository(1, 1)}, alarm.Paused, "look safe.short"}, {all{repository(2, 0), safe}, alarm.Shortfall, "look safe.near"},
		{all{safe, lacksDiscs}, alarm.Shortfall, "look safe.short"}, {all{safe}, alarm.Escrow, "bad safe.alarms"},
		{all{safe}, alarm.Lost, "bad safe.alarms"}, {all{safe}, alarm.Holder, "look safe.alarms"}, {all{safe, repository(3, 1)}, alarm.Quorum, "good safe.all"},
	} {
		reply := &nodepb.SafetyReply{Repositories: tt.repositories}
		if tt.want != "bad safe.alone" {
			reply.Recoverability = &nodepb.Recoverability{State: "ready"}
		}
		got := verdict.SafetyOf(reply, []*nodepb.Alarm{{Kind: string(tt.alarm)}}).Verdict
		if got.Mood+" "+got.Key != tt.want {
			t.Errorf("%v: %v", tt, got)
		}
	}
}

func TestOnlyARecoverableCentreIsGreen(t *testing.T) {
	why := message.New("recoverable.departed", "names", "李明")
	for state, mood := range map[string]string{"ready": "good", "unwatched": "look", "at_risk": "look", "partial": "look", "blocked": "bad", "unknown": "bad", "later": "look"} {
		answer := &nodepb.Recoverability{State: state, Problems: []*nodepb.RecoveryNote{{Text: why.Text, Parts: rpc.PartsOf(why), Topic: "escrow"}}}
		n := nodeWithANearCopy(identity.Operator)
		n.replies["Operation/Safety"] = &nodepb.SafetyReply{Recoverability: answer, Repositories: []*nodepb.RepositorySafety{{Copies: 2, Met: true}}}
		n.wantPage(t, "copies", []string{`data-live><section class="mood ` + mood, `id="recoverable" class="mood ` + mood,
			`李明的账户已注销。请更换加密密钥。 <a class="button small" href="/escrow">`}, nil)

		told := &nodepb.AlarmCount{Recoverability: answer}
		n = nodeAbove(&nodepb.LowerCentreCounts{}, &nodepb.LowerCentre{Code: "330102", Alarms: told, LastAnswer: told}, &nodepb.LowerCentre{Code: "330105"})
		n.wantPage(t, "network", []string{`<td><span class="badge ` + mood, "李明的账户已注销", `badge look">未报告`}, nil)
	}
}

// nodeAbove is the operator's node in a healthy network, with these centres below it.
func nodeAbove(counts *nodepb.LowerCentreCounts, rows ...*nodepb.LowerCentre) *fakeNode {
	n := newFakeNode(identity.Operator)
	n.replies["Network/Status"] = &nodepb.StatusReply{Quorum: true, LowerCentres: counts}
	n.replies["Network/Health"] = &nodepb.HealthReply{FailureTolerance: 1, Members: []*nodepb.MemberHealth{{Healthy: true}, {Healthy: true}}}
	n.replies["Operation/Alarms"] = nil
	n.replies["Centres/List"] = &nodepb.ListCentresReply{Centres: rows}
	return n
}

func TestTheNetworkIsHealthyOnlyWithSoundLowerCentres(t *testing.T) {
	const healthy = "运行正常"
	nodeAbove(&nodepb.LowerCentreCounts{Total: 1}).wantPage(t, "network", []string{healthy}, nil)
	nodeAbove(&nodepb.LowerCentreCounts{Total: 1, Unknown: 1}).wantPage(t, "network", []string{"1 个下级中心情况不明"}, []string{healthy})
	nodeAbove(&nodepb.LowerCentreCounts{Total: 1, Attention: 1}).wantPage(t, "network", []string{"1 个下级中心需要留意"}, []string{healthy})

	silent := &nodepb.LowerCentre{
		Code: "330102", Condition: "silent", UnitsCutOff: 7, LastContactMillis: 1e12,
		LastAnswer: &nodepb.AlarmCount{Open: 2, Kinds: []string{"space", "later-kind"}, Recoverability: &nodepb.Recoverability{State: "ready"}},
	}
	nodeAbove(&nodepb.LowerCentreCounts{Total: 1, Faulty: 1}, silent).wantPage(t, "network",
		[]string{`class="bad">1 个下级中心失联`, "7 个单位", "截至 2001-09-09", alarm.Space.What("zh-CN"), "later-kind"}, []string{healthy, `good">能恢复`})
}

// nodeWithANearCopy has its only holder next door, and no coordinates.
func nodeWithANearCopy(role identity.Role) *fakeNode {
	n := newFakeNode(role)
	near := &nodepb.CopyStanding{Kind: "centre", Centre: "330200", Class: "standard", DistanceKm: -1, Near: []string{"same_city", "own_place"}}
	n.replies["Operation/Safety"] = &nodepb.SafetyReply{
		Holdings: &nodepb.HoldingsTotal{Items: new(uint64(1204)), Records: new(uint64(3)), SizeBytes: 5e6}, Escrow: "held",
		Repositories: []*nodepb.RepositorySafety{{Class: "standard", Copies: 1, Counted: 2, Wanted: 2, RemoteWanted: 1,
			Standings: []*nodepb.CopyStanding{{Kind: "own", Centre: "330100"}, near}}},
		Sets: []*nodepb.CopyStanding{{Kind: "set", Name: "A", Site: "三号柜", DistanceKm: -1, Obstacle: "unsound"}},
		Days: []*nodepb.Day{{Day: "2027-01-01", SizeBytes: 1}, {Day: "2027-01-02", SizeBytes: 2}},
	}
	n.replies["Placement/Plan"] = &nodepb.PlanReply{Candidates: []*nodepb.CopyStanding{near}}
	for _, method := range []string{"Operation/Alarms", "Volumes/List", "Backups/List", "Backups/Holders", "Transport/Copies"} {
		n.replies[method] = nil
	}
	return n
}

func (n *fakeNode) wantPage(t *testing.T, path string, has, lacks []string) {
	t.Helper()
	w := n.serve(httptest.NewRequest(http.MethodGet, "/"+path, nil))
	page := html.UnescapeString(w.Body.String())
	for i, text := range append(has, lacks...) {
		if w.Code != http.StatusOK || strings.Contains(page, text) != (i < len(has)) {
			t.Errorf("%s answers %d; want %q there: %t\n%s", path, w.Code, text, i < len(has), page)
		}
	}
}

func TestOneSentenceSaysWhyACopyDoesNotCount(t *testing.T) {
	const why = "只计入份数，不算异地副本，因为与本中心同在一个市；本中心没有填写经纬度"
	for _, role := range []identity.Role{identity.Operator, identity.Security, identity.Registrar, identity.Custodian, identity.Supervisor} {
		has := []string{why, "<b>1,204</b>件", "<b>5.0 MB</b>", "<b>2</b>份副本，含本中心（应有 3 份）", "<b>0</b>份在异地（应有 1 份）",
			"异地副本不足", "三号柜", "还没有全部回读", "备份库的增长"}
		remedy, other := `href="/copies/place"`, "请系统管理员处理"
		if role != identity.Operator {
			remedy, other = other, remedy
		}
		nodeWithANearCopy(role).wantPage(t, "copies", append(has, remedy), []string{other, "0 秒", "最长滞后"})
	}
	n := nodeWithANearCopy(identity.Operator)
	n.replies["Network/Agreements"] = &nodepb.AgreementsReply{Agreements: []*registrypb.Agreement{
		{Id: "a", Owner: "330200", Holder: "330100", Class: "standard", OwnerApprovedAtMillis: 1},
	}}
	for _, path := range []string{"agreements", "agreements/propose", "agreements/accept?id=a"} {
		n.wantPage(t, path, []string{why}, nil)
	}
}

func TestADeliveryCountsOnlyRemoteCopiesAsSuch(t *testing.T) {
	n, id := newFakeNode(identity.Registrar), strings.Repeat("a", 64)
	n.replies["Submissions/Show"] = &nodepb.Submission{Id: id, State: "registered", Published: true, Numbers: []string{formRecord}, OffsiteCopies: 2}
	near := &nodepb.CopyStanding{Near: []string{"same_city"}}
	record := n.replies["Records/Show"].(*nodepb.Record)
	record.Copies = []*nodepb.Copy{{Owner: true, Standing: &nodepb.CopyStanding{}}, {Standing: near}, {Standing: near}}
	n.wantPage(t, "submissions/"+id, []string{`<li aria-current="step">异地副本<small>还没有；其他中心另有 2 份`}, nil)
	record.Copies[1].Standing = &nodepb.CopyStanding{}
	n.wantPage(t, "submissions/"+id, []string{`<li class="done">异地副本<small>1 份；其他中心另有 1 份`}, nil)
}

func TestAUnitIsToldWhenItsOriginalsMayGo(t *testing.T) {
	n, id := newFakeNode(identity.Registrant), strings.Repeat("a", 64)
	s := &nodepb.Submission{Id: id, State: "registered", Published: true, Numbers: []string{formRecord}}
	n.replies["Submissions/Show"] = s
	n.wantPage(t, "submissions/"+id, []string{"请勿删除原件"}, []string{"处置原件"})

	s.OffsiteCopies, s.AwaitsShares = 1, true
	n.wantPage(t, "submissions/"+id, []string{"请勿删除原件", "副本无法解密"}, []string{"处置原件"})

	s.AwaitsShares, s.OriginalsMayGo = false, true
	n.wantPage(t, "submissions/"+id, []string{"处置原件"}, []string{"请勿删除原件"})
}

func TestAnEmptyCentreShowsNoFiguresOfCopies(t *testing.T) {
	n := nodeWithANearCopy(identity.Custodian)
	n.replies["Operation/Safety"] = &nodepb.SafetyReply{Escrow: "none", Outlook: &nodepb.RepositorySafety{
		Class: "standard", Counted: 1, Wanted: 2, RemoteWanted: 1, Standings: []*nodepb.CopyStanding{{Kind: "own", Centre: "330100"}},
	}}
	n.wantPage(t, "copies", []string{"还没有登记档案", "将有的副本", "尚未分存", "尚未演练"}, []string{"（应有", "<figure", "已回读"})
}

func TestCoordinatesAreEnteredWithoutARestart(t *testing.T) {
	n := newFakeNode(identity.Operator)
	n.replies["Settings/Show"].(*nodepb.EditableSettings).Values = &nodepb.EverydaySettings{Site: "新馆"}
	n.wantPage(t, "copies/place", []string{`name="longitude" value=""`, `name="latitude" value=""`}, nil)
	n.wantRefusal(t, n.post("copies/place", "seen=7&longitude=28.25&latitude=113.08"), "form.range", -90, 90)
	n.wantRefusal(t, n.post("copies/place", "seen=7&longitude=0&latitude=0"), "place.zero")
	if w := n.post("copies/place", "seen=7&longitude=113.08&latitude=28.25"); w.Code != http.StatusSeeOther || len(n.changes) != 1 {
		t.Fatalf("status %d after %v", w.Code, n.changes)
	}
	if c := n.changes[0].(*nodepb.ChangeSettingsRequest); c.GetRestart() || c.GetValues().GetLatitude() != 28.25 || c.GetValues().GetSite() != "新馆" {
		t.Errorf("asked for %v", c)
	}
}

func TestASingleCentreIsToldNothingOfOthers(t *testing.T) {
	n := newFakeNode(identity.Operator)
	n.replies["Operation/Alarms"] = nil
	n.replies["Network/Status"] = &nodepb.StatusReply{Code: "330100", Quorum: true, LogRoot: []byte{1}, LogSize: 9, PublishedSize: 9}
	n.replies["Network/Health"] = &nodepb.HealthReply{Members: []*nodepb.MemberHealth{{ServerId: "330100-1", Healthy: true}}}
	n.replies["Network/Members"] = &nodepb.MembersReply{CaHolder: "330100-1", Members: []*nodepb.MemberStatus{
		{ServerId: "330100-1", Member: &registrypb.Member{Code: "330100", Voter: true}},
	}}
	for _, path := range []string{"network", "members"} {
		n.wantPage(t, path, []string{"还没有其他中心联署", "只有本中心", `href="/members/invite"`}, []string{"联署公布", "异地副本", "停机", "<figure"})
	}
}

func TestTheServersOwnDiskIsRefusedForADriveAtItsField(t *testing.T) {
	n := newFakeNode(identity.Custodian)
	n.replies["OfflineSets/Folders"] = &nodepb.OfflineFolders{Targets: []*nodepb.OfflineFolder{{Path: "/mnt", OwnDisk: true}, {Path: "/mnt/usb"}}}
	n.replies["OfflineSets/Show"] = &nodepb.OfflineSetsReply{Sets: []*nodepb.OfflineSet{{Name: "a", Media: []string{"drive"}}}}
	n.wantPage(t, "media/plan?id=a", []string{`value="/mnt/usb"`}, []string{`value="/mnt"`})
	n.wantRefusal(t, n.post("media/plan", "set_kind=encrypted&set_medium=drive&set_folder=/mnt"), "offline.own_disk")
	for _, fields := range []string{"set_medium=drive&set_folder=/mnt/usb", "set_medium=bd25&set_folder=/mnt"} {
		if w := n.post("media/plan", "set_kind=encrypted&"+fields); w.Code != http.StatusSeeOther {
			t.Errorf("%s: status %d", fields, w.Code)
		}
	}
}

func TestAChartNeedsColumnsThatDiffer(t *testing.T) {
	for want, all := range map[bool][][]picture.Column{false: {nil, {{Value: 3}}, {{}, {}}}, true: {{{Value: 3}, {}}}} {
		for _, columns := range all {
			if got := (picture.Chart{Columns: columns}).Shown(); got != want {
				t.Errorf("%v is shown: %t", columns, got)
			}
		}
	}
}

func TestNoRemedyHasACommand(t *testing.T) {
	folded := regexp.MustCompile(`(?s)<details.*?</details>`)
	c := &console{me: &nodepb.MeReply{Role: "operator"}}
	for lang, l := range catalogue() {
		v := func(w http.ResponseWriter) *visit { return &visit{w: w, r: httptest.NewRequest("GET", "/", nil), l: l} }
		for _, k := range alarm.Kinds() {
			w := httptest.NewRecorder()
			c.render(v(w), http.StatusOK, "remedy", alarmsOfKind{Kind: k})
			if shown := folded.ReplaceAllString(w.Body.String(), ""); isTechnical(shown) || len(shown) < 30 {
				t.Errorf("the remedy of %s in %s is %q", k, lang, shown)
			}
			if isTechnical(k.Advice(lang)) && (!l.has("remedy."+string(k)) || !strings.Contains(html.UnescapeString(w.Body.String()), k.Advice(lang))) {
				t.Errorf("%s in %s wants a remedy of its own, and its advice under the technical details", k, lang)
			}
		}
		var texts map[string]string
		if err := json.Unmarshal([]byte(read(t, "../status/message/locale/"+lang+".json")), &texts); err != nil {
			t.Fatal(err)
		}
		for code, text := range texts {
			if shown := withoutCommands(text); isTechnical(shown) || shown == "" && lang != "en" && strings.HasPrefix(code, "due.") {
				t.Errorf("%s in %s is shown as %q", code, lang, shown)
			}
		}
		d := c.reminder(v(nil), message.New("due.carrier_unread"))
		if len(d.Lines) != 1 || isTechnical(d.Lines[0]) || !isTechnical(d.Original) {
			t.Errorf("an operator is reminded in %s by %+v", lang, d)
		}
	}
	for _, k := range alarm.Kinds() {
		if path := tasks.AlarmPage(k); path != "" && !strings.Contains(patterns(), " /"+path+"\n") {
			t.Errorf("%s leads to %s, which is no page", k, path)
		}
	}
}

func patterns() (all string) {
	for _, p := range Pages() {
		all += p.Pattern + "\n"
	}
	return all
}

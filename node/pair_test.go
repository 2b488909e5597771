package node

import (
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/escrow"
	"dengbei/node/status/alarm"
)

func (o *office) collectAndTry(who string) {
	o.t.Helper()
	v, err := o.Recovery.CollectFile(o.t.Context(), who)
	fixture.Must(o.t, err)
	o.says(o.page(who, "/due"), "还没有验证过")
	o.says(o.page(who, "/escrow/try-mine"), `name="slip"`)

	file, err := escrow.OpenFile(v.GetContent(), v.GetPassphrase())
	fixture.Must(o.t, err)
	shares, err := file.Encode()
	fixture.Must(o.t, err)
	o.do(o.people[who].ShareFiles.Try(o.t.Context(), &nodepb.TryShareRequest{Shares: shares, Slip: v.GetSlip()}))
}

func TestAHealthyPairHasAnEmptyInbox(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	o := newOffice(t)
	fixture.Must(t, o.accounts.SetStaffing(account.Small))
	o.RegisteredRecords(t, "一")
	copyAll := o.holdAll(t, "330300", 120_672_100, 28_000_600)
	copyAll()
	o.services.Readiness.Online = func() []string { return []string{"330300-2"} }
	fixture.Must(t, o.Recovery.SplitAmong(t.Context(), []string{"operator", "registrar", escrow.Envelope}, 2))
	o.collectAndTry("operator")
	o.collectAndTry("registrar")
	o.open("operator", "/escrow/sheet", "printed=1", http.StatusOK)

	_, keys, _ := strings.Cut(o.page("operator", "/escrow"), "<h1>")
	if shown, _, _ := strings.Cut(keys, "<details"); strings.Count(keys, "<table") != 1 || strings.Count(shown, `class="button`) != 2 {
		t.Errorf("the page of keys has more than one table and two actions:\n%s", keys)
	}

	seen := regexp.MustCompile(`name="seen" value="(\w+)"`).FindStringSubmatch(o.page("operator", "/copies/acknowledge"))[1]
	o.open("operator", "/copies/acknowledge", "seen="+seen, http.StatusOK)
	o.waits("copies", "operator", alarm.Shortfall.What("zh-CN"))
	o.says(o.page("registrar", "/due"), "有 2 份副本（应有 3 份）")
	o.do(o.people["registrar"].Reviews.Decide(t.Context(), &nodepb.DecideReviewRequest{Id: o.reviews.List(time.Now())[0].ID, Approve: true}))

	wantCalm := func() {
		t.Helper()
		for _, who := range []string{"operator", "registrar"} {
			if rows := o.rows(who); len(rows) > 0 {
				t.Errorf("the inbox of %s has %v", who, rows)
			}
			o.says(o.page(who, "/copies"), `!class="count"`, "!mood look", "!mood bad", "未达到保护等级的要求。已由两人确认", "!验证过")
		}
	}
	o.says(o.page("operator", "/copies"), "!mood good", "告警无人接收", `href="/recipients"`)
	o.useNotifications(config.Notifications{Rules: []config.Rule{{Name: "值班室", File: filepath.Join(t.TempDir(), "alarms")}}})
	o.says(o.page("operator", "/copies"), "!mood good", "告警无人接收")
	_, errGreeting := o.notificationsJob().Run(t.Context())
	fixture.Must(t, errGreeting)
	wantCalm()

	o.RegisteredRecords(t, "二")
	o.waits("copies", "operator", "<b>有档案在其他中心还没有完整副本")
	copyAll()
	wantCalm()
}

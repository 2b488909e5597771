package integration

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/registry/life"
	"dengbei/registry/papers/supervision"
	"dengbei/registry/registrypb"
)

func TestDossier(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	officer := c.Caller(t, "registrar", identity.Registrar)
	// want takes the verdicts by requirement.
	want := func(t *testing.T, req *nodepb.WriteDossierRequest, verdicts map[string]string) *nodepb.Dossier {
		t.Helper()
		for now := time.Now().UnixMilli(); time.Now().UnixMilli() == now; { // the period ends before the present millisecond
			time.Sleep(time.Millisecond)
		}
		d, err := c.Dossiers.Write(officer, req)
		must(t, err)
		for _, row := range d.GetRows() {
			if verdict, ok := verdicts[row.GetId()]; ok && row.GetVerdict() != verdict {
				t.Errorf("%s is %s (%s); want %s", row.GetId(), row.GetVerdict(), row.GetEvidence(), verdict)
			}
			delete(verdicts, row.GetId())
		}
		if len(verdicts) > 0 {
			t.Errorf("the dossier lacks %v", verdicts)
		}
		return d
	}
	rec := c.RegisteredRecords(t, "one")[0]
	for _, action := range []string{"start", "stop"} {
		must(t, c.Oversight.Note(logbook.Entry{Action: action, Outcome: logbook.Done}))
	}
	signed := want(t, nil, map[string]string{
		"registration": "met", "article-3": "met", "article-18": "met", "log": "met",
		"offsite": "not_met", "escrow": "not_met", "plan": "not_met", "duties": "not_met", "article-26": "not_met", "confinement": "not_met",
		"drill": "not_measured", "notices": "not_measured", "site": "not_measured", "article-21": "not_measured",
	}).GetFile()

	t.Run("passes that were only counted", func(t *testing.T) {
		want(t, nil, map[string]string{"fixity": "not_measured"})
		c.Outbox.Pass(life.FixityOK, &registrypb.Event{Repository: rec.GetRepository(), ManifestSequence: rec.GetManifestSequence()}, "")
		(&testCentre{c}).wantHistory(t, rec, "FIXITY_OK 1")
		want(t, nil, map[string]string{"fixity": "met", "audits": "not_measured"})
	})

	t.Run("a block outdates the exported catalogue", func(t *testing.T) {
		for _, step := range [][2]string{
			{nodepb.Purges_Block_FullMethodName, "not_measured"}, {nodepb.Openings_Publish_FullMethodName, "not_measured"},
			{nodepb.Purges_Block_FullMethodName, "not_met"}, {nodepb.Openings_Publish_FullMethodName, "not_measured"},
		} {
			must(t, c.Oversight.Note(logbook.Entry{Action: step[0][1:], Outcome: logbook.Done}))
			want(t, nil, map[string]string{"article-31": step[1]})
		}
	})

	t.Run("a period that has ended", func(t *testing.T) {
		want(t, &nodepb.WriteDossierRequest{UntilMillis: time.Date(2021, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()}, map[string]string{
			"registration": "not_measured", "offsite": "not_measured", "fixity": "not_measured", "notices": "not_measured",
			"log": "not_measured", "duties": "not_measured",
		})
	})

	t.Run("any change breaks the signature", func(t *testing.T) {
		policy, err := c.Ledger.State().Policy()
		must(t, err, errorOf(supervision.VerifyDossier(signed, policy)))
		for what, changed := range map[string][]byte{
			"a better verdict": bytes.Replace(signed, []byte("<b>不符合</b>"), []byte("符合"), 1),
			"text at its end":  append(bytes.Clone(signed), "<p>已通过认证</p>"...),
			"another centre":   bytes.Replace(signed, []byte("\n330000\n"), []byte("\n330100\n"), 1),
			"nothing":          nil,
		} {
			if _, err := supervision.VerifyDossier(changed, policy); !errors.Is(err, supervision.ErrDossier) {
				t.Errorf("a dossier with %s: %v; want it refused", what, err)
			}
		}
	})

	t.Run("refusals", func(t *testing.T) {
		tomorrow := time.Now().AddDate(0, 0, 1).UnixMilli()
		wantErrors(t, []refusal{
			{"a period in the future", errorOf(c.Dossiers.Write(officer, &nodepb.WriteDossierRequest{FromMillis: tomorrow})), rpc.ErrInvalid},
			{"an unknown language", errorOf(c.Dossiers.Write(officer, &nodepb.WriteDossierRequest{Lang: "fr"})), rpc.ErrInvalid},
			{"an officer of another centre", errorOf(c.Dossiers.Write(officerOf(t, "330100"), nil)), rpc.ErrDenied},
		})
	})

	t.Run("verdicts follow the centre", func(t *testing.T) {
		add := func(name, fullName string, role identity.Role) {
			must(t, errorOf(c.Accounts.Assign(account.Assignment{Name: name, FullName: fullName, Role: role, Key: name}, time.Now())))
		}
		signIn := func(name string, at time.Time) {
			must(t, c.Accounts.Reset(name, "once", at))
			_, _, err := c.Accounts.SignIn(account.Attempt{Account: name, Key: name, Password: "once", NewPassword: "Pension-" + at.String()}, at)
			must(t, err)
		}
		duties := func(verdict string) {
			t.Helper()
			want(t, nil, map[string]string{"duties": verdict})
		}
		add("zhang", "张敏", identity.Operator)
		add("ming", "李明", identity.Security)
		add("wang", "王芳", identity.Auditor)
		signIn("zhang", time.Now())
		signIn("ming", time.Now())
		duties("not_met")
		signIn("wang", time.Now().AddDate(0, 0, -91))
		duties("not_met")
		signIn("wang", time.Now())
		duties("met")
		must(t, c.Accounts.SetStaffing(account.Small))
		duties("not_met")
		must(t, c.Accounts.SetStaffing(account.Separate))
		add("twin", "张敏2", identity.Registrar)
		signIn("twin", time.Now())
		duties("not_met")
		must(t, c.Accounts.CloseAccount("twin"))
		must(t, c.Recovery.Escrow(t.Context(), identity.Secret{1}, 2, 3))
		c.Accepted(t, "not signed yet")
		c.Register(t)
		segments, err := filepath.Glob(filepath.Join(c.Logbook.Dir(), "*.jsonl"))
		must(t, err)
		log, err := os.ReadFile(segments[0])
		must(t, err, os.WriteFile(segments[0], bytes.Replace(log, []byte(`"start"`), []byte(`"stark"`), 1), 0o600))
		want(t, nil, map[string]string{"duties": "met", "escrow": "met", "registration": "not_met", "log": "not_met"})
	})
}

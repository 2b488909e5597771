package integration

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/registrypb"
)

// A court asks by way of an officer: for files by their digests, for a record, for its bytes.
func TestVerificationThroughAnOfficer(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	id := c.Accepted(t, "deed", "plan")
	c.Register(t)
	c.Certify(t)
	c.Catalogued(t)
	deed, plan := c.RecordsOf(t, id)[0].GetNumber(), c.RecordsOf(t, id)[1].GetNumber()
	service, officer := verification.VerificationsServer{Service: c.Verifications}, c.Caller(t, "registrar", identity.Registrar)
	const court, purpose = "杭州市中级人民法院", "审理土地权属争议"
	ask := func(q *nodepb.Question) *nodepb.Verification {
		t.Helper()
		q.Asker, q.Purpose = court, purpose
		v, err := service.Ask(officer, &nodepb.AskRequest{Question: q})
		if err != nil {
			t.Fatal(err)
		}
		return v
	}

	first := ask(&nodepb.Question{Files: []string{fixture.SHA256("deed"), digest.OfSM3([]byte("plan")).String(), fixture.SHA256("forged")}})
	r := c.Held(t, first.GetReport())
	if got, want := servicetest.Found(r), "no: file yes "+deed+", file yes "+plan+", file no"; got != want || r.Scope != certificate.ScopeAuthority || r.ID != first.GetId() {
		t.Errorf("the report says %q about %s, ID %s; want %q", got, r.Scope, r.ID, want)
	}
	if root, err := c.Ledger.State().Root(r.LogSize); err != nil || root != r.Root || r.LogSize != c.Ledger.State().Size() {
		t.Errorf("the report rests on %d entries with root %x; the log has %d", r.LogSize, r.Root, c.Ledger.State().Size())
	}
	if commitment, err := registry.Commitment(fixture.Origin, c.RecordsOf(t, id)[0]); err != nil || r.Records[0].Commitment != commitment {
		t.Error("the report names another registration than the certificate proves")
	}
	for _, tt := range []struct {
		give *nodepb.Question
		want string
	}{
		{&nodepb.Question{Files: []string{fixture.SHA256("deed")}}, "yes: file yes " + deed},
		{&nodepb.Question{Number: deed, Files: []string{fixture.SHA256("deed"), fixture.SHA256("plan")}}, "no: record yes " + deed + ", file yes " + deed + ", file no"},
		{&nodepb.Question{Number: deed, Read: true}, "yes: record yes " + deed + ", content yes " + deed},
		{&nodepb.Question{Number: registry.Number{Authority: "330000", Year: 2026, Serial: 99}.String()}, "no: record no"},
	} {
		if got := servicetest.Found(c.Held(t, ask(tt.give).GetReport())); got != tt.want {
			t.Errorf("asked for %v: %q; want %q", tt.give, got, tt.want)
		}
	}

	t.Run("who asked when is kept, and sealed", func(t *testing.T) {
		v, err := c.RecordsServer().Show(officer, &nodepb.ShowRecordRequest{Number: deed, Events: 10})
		if err != nil || len(v.GetEvents()) != 4 {
			t.Fatalf("events of %s = %v, %v; want the four questions that it is an answer to", deed, v.GetEvents(), err)
		}
		if e := v.GetEvents()[0]; e.GetKind() != "VERIFIED" || e.GetBy() != "registrar@330000" || !strings.Contains(e.GetNote(), court) || !strings.Contains(e.GetNote(), first.GetId()+": no") {
			t.Errorf("event %v; want the asker and what the report says", e)
		}
		list, err := service.List(officer, &nodepb.ListVerificationsRequest{Number: plan})
		if err != nil || len(list.GetVerifications()) != 1 || list.GetVerifications()[0].GetQuestion().GetPurpose() != purpose || len(list.GetVerifications()[0].GetReport()) > 0 {
			t.Errorf("who asked about %s: %v, %v; want the one question, without its report", plan, list.GetVerifications(), err)
		}
		again, err := service.Show(officer, &nodepb.ShowVerificationRequest{Id: first.GetId()})
		if err != nil || !bytes.Equal(again.GetReport(), first.GetReport()) {
			t.Errorf("asked for once more: %v; want the same report", err)
		}
		err = c.Ledger.State().Verifications("330000", nil, false, func(v *registrypb.Verification) bool {
			b := append(bytes.Clone(v.GetQuestion()), v.GetAnswer()...)
			for _, secret := range []string{court, purpose, "registrar", "sha256"} {
				if bytes.Contains(b, []byte(secret)) {
					t.Errorf("the registry shows %q to everybody", secret)
				}
			}
			return true
		})
		if err != nil {
			t.Error(err)
		}
		if strings.Contains(string(first.GetReport()), court) {
			t.Error("the report names who asked")
		}
	})

	t.Run("its registrant learns that somebody asked", func(t *testing.T) {
		v, err := c.RecordsServer().Show(c.Caller(t, "unit", identity.Registrant), &nodepb.ShowRecordRequest{Number: deed, Events: 10})
		if err != nil || len(v.GetEvents()) != 4 || v.GetEvents()[0].GetBy()+v.GetEvents()[0].GetNote() != "" {
			t.Errorf("events = %v, %v; want neither asker nor purpose", v.GetEvents(), err)
		}
	})

	t.Run("pages", func(t *testing.T) {
		var ids []string
		for q := (&nodepb.ListVerificationsRequest{Limit: 2}); ; {
			r, err := service.List(officer, q)
			if err != nil {
				t.Fatal(err)
			}
			for _, v := range r.GetVerifications() {
				ids = append(ids, v.GetId())
			}
			if q.After = r.GetNextAfter(); q.After == "" {
				break
			}
		}
		if len(ids) != 5 || ids[0] != first.GetId() {
			t.Errorf("pages list %v; want the five questions, oldest first", ids)
		}
		if r, err := service.List(officer, &nodepb.ListVerificationsRequest{SinceMillis: time.Now().Add(time.Minute).UnixMilli()}); err != nil || len(r.GetVerifications()) > 0 {
			t.Errorf("asked from tomorrow on: %v, %v", r, err)
		}
	})

	t.Run("a cancelled record", func(t *testing.T) {
		records := c.RecordsServer()
		v, err := records.PrepareCancellation(officer, &nodepb.PrepareCancellationRequest{Number: plan, Reason: "重复登记"})
		if err == nil {
			_, err = records.Cancel(c.Caller(t, "deputy", identity.Registrar), &nodepb.CancelRequest{Number: plan, Seed: v.GetRecord().GetCancellation().GetSeed()})
		}
		if err != nil {
			t.Fatal(err)
		}
		c.Catalogued(t)
		r := c.Held(t, ask(&nodepb.Question{Files: []string{fixture.SHA256("plan")}}).GetReport())
		if got := servicetest.Found(r); got != "no: file yes "+plan || r.Records[0].Standing != certificate.Cancelled || r.Records[0].EndedAt.IsZero() {
			t.Errorf("the report says %q, %+v; want that it was registered and counts no more", got, r.Records)
		}
	})

	t.Run("what cannot be read is not denied", func(t *testing.T) {
		repository := c.RecordsOf(t, id)[0].GetRepository()
		c.Repos.Forget(repository)
		if err := os.Rename(datadir.RepositoryPasswordPath(c.Config, repository), filepath.Join(t.TempDir(), "password")); err != nil {
			t.Fatal(err)
		}
		for _, tt := range []struct {
			give *nodepb.Question
			want string
		}{
			{&nodepb.Question{Files: []string{fixture.SHA256("deed"), fixture.SHA256("forged")}}, "unknown: file unknown, file unknown"},
			{&nodepb.Question{Number: deed, Files: []string{fixture.SHA256("deed")}, Read: true}, "unknown: record yes " + deed + ", file unknown, content unknown " + deed},
		} {
			if got := servicetest.Found(c.Held(t, ask(tt.give).GetReport())); got != tt.want {
				t.Errorf("asked for %v: %q; want %q", tt.give, got, tt.want)
			}
		}
	})
}

// An officer who answers a registrant's question about its own records discloses no others.
func TestAnOfficerAnswersWhatWasAsked(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	c.Config.AutomaticVerification = false
	c.RewireServices(t)
	id := c.Accepted(t, "own")
	c.Register(t)
	c.Catalogued(t)
	service, officer := verification.VerificationsServer{Service: c.Verifications}, c.Caller(t, "registrar", identity.Registrar)
	for account, want := range map[string]string{"unit": "yes: file yes " + c.RecordsOf(t, id)[0].GetNumber(), "other": "no: file no"} {
		v, err := service.Ask(c.Caller(t, account, identity.Registrant), &nodepb.AskRequest{Question: &nodepb.Question{Files: []string{fixture.SHA256("own")}}})
		if err != nil || v.GetAnsweredAtMillis() != 0 {
			t.Fatalf("%s asks: %v, %v; want it to wait", account, v, err)
		}
		if v, err = service.Decide(officer, &nodepb.DecideVerificationRequest{Id: v.GetId()}); err != nil {
			t.Fatal(err)
		}
		if r := c.Held(t, v.GetReport()); servicetest.Found(r) != want || r.Scope != certificate.ScopeAsker {
			t.Errorf("%s is told %q in the scope %s; want %q", account, servicetest.Found(r), r.Scope, want)
		}
	}
}

// One list may be readable and the other not.
func TestNoFileIsDeniedByHalf(t *testing.T) {
	t.Parallel()
	f := verification.Findings{Report: &certificate.Report{Unread: 1, Records: []certificate.ReportedRecord{{Number: "1", Standing: certificate.InForce}}, Findings: []certificate.Finding{
		{Subject: certificate.SubjectFile, More: true}, {Subject: certificate.SubjectFile, Result: certificate.Yes, Numbers: []string{"1"}},
		{Subject: certificate.SubjectRecord, Result: certificate.No},
	}}}
	f.Settle()
	if got := servicetest.Found(f.Report); !strings.HasSuffix(got, ": file unknown, file yes 1, record no") || f.Report.Findings[0].More {
		t.Errorf("with a list that cannot be read: %q", got)
	}
	f.Report.Unread = 0
	if f.Settle(); f.Report.Findings[0].Result != certificate.No {
		t.Errorf("with all lists: %q", servicetest.Found(f.Report))
	}
}

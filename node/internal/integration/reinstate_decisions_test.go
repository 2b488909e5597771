package integration

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/reinstate"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/links"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/guard"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/replication"
)

func damageFile(t *testing.T, path string) {
	t.Helper()
	must(t, datadir.WriteFile(path, []byte(`{"paused":fal`)))
}

func wantAlarmAbout(t *testing.T, c *servicetest.Centre, path string) {
	t.Helper()
	if texts := fixture.AlarmTexts(c.Alarms); !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, path) }) {
		t.Errorf("alarms %q; want one about %s", texts, path)
	}
}

func scanLimits(t *testing.T, c *servicetest.Centre) string {
	t.Helper()
	exported, err := search.ScanDecision{Service: c.Search}.Export()
	must(t, err)
	return string(exported)
}

func pausedCentres(c *servicetest.Centre) (codes []string) {
	for _, p := range c.Links.Pauses() {
		codes = append(codes, p.Centre)
	}
	return codes
}

// restartServices has a centre read its files of decisions again.
func restartServices(t *testing.T, c *servicetest.Centre) {
	t.Helper()
	must(t, c.OpenLinks(c.Config, c.Ledger.State, c.Incidents))
	c.RewireServices(t)
}

// restrictEarly runs the job that does not wait for the records.
func (n *cityNode) restrictEarly(t *testing.T) {
	t.Helper()
	jobs := n.Jobs()
	_, err := jobs[slices.IndexFunc(jobs, func(j job.Job) bool { return j.Name == "recovery-restrictions" })].Run(t.Context())
	must(t, err)
}

func TestEveryDecisionFromTheProfileHasItsWay(t *testing.T) {
	t.Parallel()
	carried := servicetest.NewCentre(t).CarriedDecisions()
	ownField := []datadir.Store{datadir.ImportStates, datadir.ConversionRun, datadir.Proposals}
	for _, d := range datadir.Declarations() {
		if travels := carried[d.Store] != nil || slices.Contains(ownField, d.Store); travels != (d.Recovery == datadir.FromProfile) {
			t.Errorf("a recovery has %s %q, and the profile carries it: %t", d.Store, d.Recovery, travels)
		}
	}
}

func TestRestrictionsHoldOnceTheKeysAreBack(t *testing.T) {
	t.Parallel()
	c, lost, operator := escrowedCity(t, "automatic_verification: false\ndisposal_wait: 2160h\nkeep_converted: 1h\nunits_view_own: true\n")
	officer := c.Caller(t, "registrar", identity.Registrar)
	ocr := search.FullTextServer{Service: c.Search}
	must(t, errorOf(ocr.Limit(officer, &nodepb.FullTextLimits{Hours: "20-6"})), errorOf(ocr.Pause(officer, nil)))
	must(t, c.Links.Pause(links.Pause{Centre: "330300", By: "li"}))
	before := scanLimits(t, c)
	lost.Changed(nodepb.FullText_Pause_FullMethodName)

	// The city's decisions are in the founder's files, whose services it shares.
	for store := range c.CarriedDecisions() {
		must(t, os.RemoveAll(store.Path(c.Config)))
	}
	restartServices(t, c)
	n := enrolCity(t, c, lost.id, "")
	must(t, n.keys.AddRecovered(lost.keys.SealingSecrets()))
	n.restrictEarly(t)

	if got := scanLimits(t, c); got != before || !slices.Equal(pausedCentres(c), []string{"330300"}) {
		t.Errorf("OCR %s, paused %v; want %s and 330300", got, pausedCentres(c), before)
	}
	now := n.settings.Config.Current()
	if now.AutomaticVerification || now.DisposalWait != 2160*time.Hour || now.KeepConverted == time.Hour || now.UnitsViewOwn {
		t.Errorf("the configuration is\n%s\nwant the two stricter settings in force, and neither permission", settingsText(t, n.settings))
	}

	must(t, c.Links.Resume("330300"), n.Restore(t.Context()))
	if got := pausedCentres(c); len(got) > 0 {
		t.Errorf("%v is paused again, though it was resumed during the recovery", got)
	}
	if got := n.proposed(t, operator); got != "setting:keep_converted setting:units_view_own" {
		t.Errorf("%q is proposed; want the two permissions", got)
	}
	if v, err := n.Show(operator, nil); err != nil || !slices.Contains(v.GetGone(), "orders") || !slices.Contains(v.GetGone(), "reviews") {
		t.Errorf("gone: %q, %v; want the local stores", v.GetGone(), err)
	}
}

func TestStricterSettingsHoldWithAFileThatCannotBeWritten(t *testing.T) {
	t.Parallel()
	c, lost, operator := escrowedCity(t, "automatic_verification: false\n")
	lost.Changed(nodepb.Settings_Change_FullMethodName)

	n := enrolCity(t, c, lost.id, "")
	file := n.settings.Config.File()
	must(t, os.Rename(file, file+".managed"), os.Symlink(file+".managed", file)) // the node leaves a link alone
	must(t, n.keys.AddRecovered(lost.keys.SealingSecrets()), n.Restore(t.Context()))
	if got := n.proposed(t, operator); n.settings.Config.Current().AutomaticVerification || got != "setting:automatic_verification" {
		t.Errorf("%q is proposed; want automatic verification off, and proposed", got)
	}

	n.settings.Config.Reload(n.settings.Config) // as a start reads it
	must(t, errorOf(reinstate.Open(n.config)))
	if n.settings.Config.Current().AutomaticVerification {
		t.Error("automatic verification is on after a restart")
	}
}

func TestNothingIsInspectedLessStrictlyThanBeforeTheLoss(t *testing.T) {
	t.Parallel()
	c, lost, operator := escrowedCity(t, "inspection: {clamd: '127.0.0.1:1'}\n")
	lost.Changed(nodepb.Settings_Change_FullMethodName)
	must(t, lost.InspectionWaits())

	n := enrolCity(t, c, lost.id, "")
	c.Reinstate = n.Service // the founder's pipeline stands for the city's
	id := c.Received(t, "正文")
	want := func(when string, phase intake.Phase, why string) {
		t.Helper()
		must(t, c.Pipeline.Inspect(t.Context(), id))
		if got := c.Pipeline.LastError(id); !strings.Contains(got, why) || len(c.Pipeline.Stuck()) > 0 {
			t.Errorf("%s it waits for %q; want %q, and nothing stuck", when, got, why)
		}
		if got := c.State(t, id).Phase; got != phase {
			t.Errorf("%s the submission is %s; want %s", when, got, phase)
		}
	}

	want("without the keys", intake.Received, "settings are back")
	must(t, n.keys.AddRecovered(lost.keys.SealingSecrets()))
	want("with the keys", intake.Received, "settings are back")
	must(t, n.Restore(t.Context()))
	want("while the proposal is open", intake.Received, "accept or decline")
	must(t, errorOf(n.Decide(operator, &nodepb.DecideProposalsRequest{Decline: []string{"setting:inspection"}})))
	want("once it is declined", intake.Inspected, "")
}

func TestPolicyReturnsOnlyAsAProposal(t *testing.T) {
	t.Parallel()
	c, n, operator := escrowedCity(t, "")
	secrets := n.keys.SealingSecrets()
	inForce := func() *approval.Policy {
		keys, err := n.keys.Deciding()
		must(t, err)
		p, err := approval.Load(n.config.Node, keys...)
		must(t, err)
		return p
	}
	lose := func(validUntil time.Time) {
		must(t, n.config.SignPolicy(approval.Policy{Name: "日常", Registrant: "*", Results: []string{"PASS"}, ExceptBatch: "人工", ValidUntil: validUntil}))
		n.Changed(nodepb.Network_AutoApprove_FullMethodName)
		n = enrolCity(t, c, n.id, "")
		must(t, n.keys.AddRecovered(secrets), n.Restore(t.Context()))
	}

	until := time.Now().Add(time.Hour).Truncate(time.Second)
	lose(until)
	if got := n.proposed(t, operator); got != "policy:auto-approval" || inForce() != nil {
		t.Fatalf("%q is proposed, and %v in force; want only the proposal", got, inForce())
	}
	must(t, errorOf(n.Decide(operator, &nodepb.DecideProposalsRequest{Accept: []string{"policy:auto-approval"}})))
	if p := inForce(); p == nil || fmt.Sprint(p.Name, p.Registrant, p.Results, p.ExceptBatch) != "日常*[PASS]人工" || !p.ValidUntil.Equal(until) {
		t.Errorf("in force: %+v; want the lost node's terms", p)
	}

	lose(time.Now().Add(-time.Second))
	if got := n.proposed(t, operator); got != "" {
		t.Errorf("%q is proposed, though the policy has ended", got)
	}
}

func TestDamagedDecisionsStayClosed(t *testing.T) {
	t.Parallel()
	c, _, _ := escrowedCity(t, "")
	watched := []datadir.Store{datadir.ScanSettings, datadir.PausedLinks, datadir.DriveWaits, datadir.ConversionRun, datadir.Proposals}
	for _, store := range watched {
		damageFile(t, store.Path(c.Config))
	}
	restartServices(t, c)

	if got := scanLimits(t, c); !strings.Contains(got, `"paused":true`) || !slices.Equal(pausedCentres(c), []string{"330100"}) {
		t.Errorf("OCR %s, paused %v; want OCR and every link paused", got, pausedCentres(c))
	}
	for _, store := range watched {
		wantAlarmAbout(t, c, store.Path(c.Config))
	}
}

func TestMissingDecisionsComeFromTheOwnProfile(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	reportLevel(t, c)
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutEscrow{PutEscrow: &registrypb.PutEscrow{
		Code: "330000", Bundle: []byte{1}, Threshold: 2, Shares: 3,
	}}})
	officer := c.Caller(t, "registrar", identity.Registrar)
	must(t, errorOf(search.FullTextServer{Service: c.Search}.Limit(officer, &nodepb.FullTextLimits{Hours: "20-6"})))
	must(t, c.Links.Pause(links.Pause{Centre: "330300"}), c.Links.Pause(links.Pause{Centre: "330400"}))
	c.Reinstate.Changed(nodepb.Transport_Pause_FullMethodName)

	must(t, c.Links.Resume("330400")) // the profile has not followed yet
	restartServices(t, c)
	if got := pausedCentres(c); !slices.Equal(got, []string{"330300"}) || len(fixture.AlarmTexts(c.Alarms)) > 0 {
		t.Errorf("paused %v, alarms %q; want sound files to count, and no alarm", got, fixture.AlarmTexts(c.Alarms))
	}

	must(t, os.Remove(datadir.PausedLinks.Path(c.Config)))
	damageFile(t, datadir.ScanSettings.Path(c.Config))
	restartServices(t, c)
	if got := scanLimits(t, c); !strings.HasPrefix(got, `{"paused":true,"hours":"20-6"`) || len(pausedCentres(c)) != 2 {
		t.Errorf("OCR %s, paused %v; want OCR paused with its hours, and the profile's links", got, pausedCentres(c))
	}
	wantAlarmAbout(t, c, datadir.PausedLinks.Path(c.Config))
}

func TestGuardIsOnUnlessOfficersHaveTurnedItOff(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		before []bool // the officers' steps: on or off
		want   bool
	}{
		"nobody has decided":    {nil, true},
		"turned on and off":     {[]bool{true, false}, false},
		"off before it went on": {[]bool{false}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := servicetest.NewCentre(t)
			reportLevel(t, c)
			server, officer := guard.Server{Service: c.Guard}, c.Caller(t, "registrar", identity.Registrar)
			for _, on := range tt.before {
				if on {
					must(t, errorOf(server.TurnOn(officer, nil)))
				} else {
					must(t, errorOf(server.TurnOff(officer, nil)))
				}
			}
			for range 2 {
				must(t, errorOf(c.Guard.Job().Run(t.Context())))
			}

			g, err := c.Ledger.State().Guard("330000")
			if steps := max(len(tt.before), 1); err != nil || registry.Guarded(g) != tt.want || int(g.GetLast()[0].GetNumber()) != steps {
				t.Errorf("the guard is %v, %v; want it on: %t, after %d steps", g, err, tt.want, steps)
			}
		})
	}
}

func TestRecoveredHolderWaitsOnlyForWhatDrivesBring(t *testing.T) {
	t.Parallel()
	h, _ := newSeeded(t, 1)
	h.run(t)
	h.reaches(t, replication.StateKept, 1)
	h.stop()
	h.owner.RegisteredRecords(t, "by drive")
	must(t, errorOf(h.owner.Offline.SeedingsServer().Announce(h.owner.ctx, &nodepb.AnnounceDrivesRequest{Holder: seededCode})))
	exported, err := offsite.WaitDecision{Service: h.node.Load().Offsite}.Export()
	must(t, err)

	must(t, os.Remove(datadir.DriveWaits.Path(h.cfg)))
	h.restart(t)
	holder := h.node.Load().Offsite
	must(t, errorOf(offsite.WaitDecision{Service: holder}.Reinstate(exported)))
	if first, second := holder.Awaited(fixture.Owned, 1), holder.Awaited(fixture.Owned, 2); first || !second {
		t.Errorf("awaited: %t and %t; want only the backup that the lost node had not confirmed", first, second)
	}
}

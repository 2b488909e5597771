package integration

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/reinstate"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/people/settings"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// cityNode is one enrolment of centre 330100, with its own keys, accounts and configuration file. It shares the registry of the founder,
// which holds the CA and so cannot be replaced itself.
type cityNode struct {
	reinstate.Server
	id       string
	keys     *keyring.Keys
	accounts *account.Store
	settings *settings.Server
	config   reinstate.Config
}

// enrolCity enrols the city with some more lines in its configuration, in the place of the node with the ID replaces, if any.
func enrolCity(t *testing.T, c *servicetest.Centre, replaces, lines string) *cityNode {
	t.Helper()
	n := &cityNode{}
	n.settings, _, _ = openSettings(t, settingsFile+lines)
	n.settings.Config = n.settings.Config.Reloadable()
	cfg := n.settings.Config
	n.keys = loadKeys(t, cfg, nil)
	signing, err := n.keys.Signing()
	must(t, err)
	n.accounts, err = account.Open(cfg.Path("accounts.json"), account.Policy(cfg.Accounts))
	must(t, err)

	m := fixture.MemberOf(t, cfg.Centre)
	m.Voter, m.AuthorityVkey, m.CosignerVkey = false, signing.VKey, signing.Cosigner.VKey()
	m.ReceiptKey, m.SealingRecipient = signing.Receipt.Public().(ed25519.PublicKey), n.keys.Own().Recipient().String()
	token := digest.Of([]byte(rand.Text())).Bytes()
	invitation := &registrypb.InviteMember{TokenSha256: token, Code: cfg.Centre, Replaces: replaces, ExpiresAtMillis: 4_000_000_000_000}
	enrolment := &registrypb.EnrolMember{TokenSha256: token, Member: m}
	invitation.Signature, err = c.HeldCA(t).Sign(registry.InvitationStatement(fixture.Origin, invitation))
	must(t, err)
	enrolment.Signature, err = c.HeldCA(t).Sign(registry.EnrolmentStatement(fixture.Origin, enrolment))
	must(t, err)
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_InviteMember{InviteMember: invitation}})
	n.id = c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_EnrolMember{EnrolMember: enrolment}}).GetMember()

	n.config = reinstate.Config{
		Node: cfg, ServerID: n.id, Log: c.Log, Keys: n.keys, Accounts: n.accounts, Ledger: c.Ledger, Repositories: c.Repos,
		Volumes: c.Volumes, Pipeline: c.Pipeline, Ingest: c.Ingest, Conversion: c.Conversion, Imports: c.Imports, Settings: n.settings,
		Restricted: c.Rollback.Restricted, Audit: c.Oversight.Note, Incidents: c.Incidents, Decisions: c.CarriedDecisions(),
		Remains: c.Remains, SignPolicy: func(a approval.Policy) error { return approval.Put(cfg, signing, a) },
	}
	n.Service, err = reinstate.Open(n.config)
	must(t, err)
	return n
}

func (n *cityNode) proposed(t *testing.T, ctx context.Context) string {
	t.Helper()
	v, err := n.Show(ctx, nil)
	must(t, err)
	var ids []string
	for _, p := range v.GetProposals() {
		ids = append(ids, p.GetId())
	}
	return strings.Join(ids, " ")
}

func TestSettingsAndOfficersComeBackAsProposals(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	reportLevel(t, c)
	as := func(role identity.Role) context.Context {
		subject := identity.Subject{Network: "test", Code: "330100", Serial: 1, Account: "a", Roles: []identity.Role{role}}
		return rpc.WithCaller(t.Context(), identity.Peer{Subject: subject, Verified: true})
	}
	operator := as(identity.Operator)
	lost := enrolCity(t, c, "", "  rules: [{name: robot, webhook: 'https://robot.example.org/secret'}]\nlook_back_years: 7\n")
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutEscrow{PutEscrow: &registrypb.PutEscrow{
		Code: "330100", Bundle: []byte{1}, Threshold: 2, Shares: 3,
	}}})
	for _, name := range []string{"stays", "leaves", "declined"} {
		must(t, errorOf(lost.accounts.Assign(account.Assignment{Name: name, Role: identity.Registrar}, time.Now())))
	}
	must(t, lost.accounts.Limit("stays", identity.Limits{PublicOnly: true}))
	lost.Changed(nodepb.Accounts_Add_FullMethodName)
	must(t, lost.accounts.CloseAccount("leaves"))
	lost.Changed(nodepb.Accounts_Close_FullMethodName)

	n := lost
	for loss := range 2 { // the second comes before anything is decided, and only the first node's key is in escrow
		n = enrolCity(t, c, n.id, "")
		n.Changed(nodepb.Accounts_Add_FullMethodName) // must not hide the lost node's profile
		must(t, n.keys.AddRecovered(lost.keys.SealingSecrets()), n.Restore(t.Context()))
		got := strings.Fields(n.proposed(t, operator))
		if slices.Sort(got); fmt.Sprint(got) != "[officer:declined officer:stays recipient:robot setting:look_back_years]" {
			t.Fatalf("after loss %d the proposals are %v", loss+1, got)
		}
		n.Changed(nodepb.Backups_Recover_FullMethodName)
	}
	if got := n.proposed(t, as(identity.Registrant)); got != "" {
		t.Errorf("a unit sees %s", got)
	}
	if due, err := n.Due(operator); err != nil || len(due) != 1 || due[0].GetCount() != 4 {
		t.Errorf("Due = %v, %v; want a reminder of four proposals", due, err)
	}

	accept := func(ctx context.Context, ids ...string) error {
		return errorOf(n.Decide(ctx, &nodepb.DecideProposalsRequest{Accept: ids}))
	}
	wantErrors(t, []refusal{
		{"nothing", accept(operator), rpc.ErrInvalid},
		{"an officer who had left", accept(operator, "officer:stays", "officer:leaves"), rpc.ErrInvalid},
		{"one proposal twice", accept(operator, "officer:stays", "officer:stays"), rpc.ErrInvalid},
		{"a value without its secret", accept(operator, "officer:stays", "recipient:robot"), rpc.ErrState},
		{"an officer of another centre", accept(officerOf(t, "330000"), "officer:stays"), rpc.ErrDenied},
	})
	if all := n.accounts.List(); len(all) > 0 {
		t.Errorf("refused requests have made the accounts %v", all)
	}

	must(t, errorOf(n.Decide(operator, &nodepb.DecideProposalsRequest{
		Accept: []string{"officer:stays", "setting:look_back_years"}, Decline: []string{"officer:declined", "recipient:robot"},
	})))
	if all := n.accounts.List(); len(all) != 1 || all[0].Name != "stays" || all[0].Role != identity.Registrar || !all[0].Limits.PublicOnly {
		t.Errorf("the accounts are %+v; want one officer back, with role and limits", all)
	}
	text, left := settingsText(t, n.settings), n.proposed(t, operator)
	if !strings.Contains(text, "look_back_years: 7") || strings.Contains(text, "robot") || left != "" {
		t.Errorf("%q is still proposed, and the configuration is:\n%s", left, text)
	}
}

func TestPeopleOfASmallArchiveComeBackWithAllTheirRoles(t *testing.T) {
	t.Parallel()
	c, lost, operator := escrowedCity(t, "")
	roles := []identity.Role{identity.Security, identity.Registrar, identity.Custodian}
	must(t, lost.accounts.SetStaffing(account.Small))
	for name, fullName := range map[string]string{"li": "李明", "zhang": "张敏"} {
		must(t, errorOf(lost.accounts.Assign(account.Assignment{Name: name, FullName: fullName, Role: roles[0]}, time.Now())))
		must(t, lost.accounts.SetRoles(name, roles))
	}
	lost.Changed(nodepb.Staffing_SetRoles_FullMethodName)

	n := enrolCity(t, c, lost.id, "")
	must(t, n.keys.AddRecovered(lost.keys.SealingSecrets()), n.Restore(t.Context()))
	accept := func(id string) error {
		return errorOf(n.Decide(operator, &nodepb.DecideProposalsRequest{Accept: []string{id}}))
	}
	wantErrors(t, []refusal{{"several roles under full separation", accept("officer:li"), rpc.ErrState}})
	again := account.Assignment{Name: "zhangmin", FullName: "张敏", Role: identity.Operator}
	must(t, n.accounts.SetStaffing(account.Small), n.accounts.AssignFirst(again, account.NewLinkSecret(), time.Now()), accept("officer:li"))
	wantErrors(t, []refusal{{"a second account of one person", accept("officer:zhang"), rpc.ErrState}})
	if left := n.proposed(t, operator); left != "" {
		t.Errorf("%s is proposed, though everybody has an account", left)
	}
	if li, _ := n.accounts.Get("li"); !slices.Equal(li.Roles(), roles) {
		t.Errorf("Li is back as %v; want %v", li.Roles(), roles)
	}
}

// escrowedCity enrols a city that registers its profile. It also returns the context of its operator.
func escrowedCity(t *testing.T, lines string) (*servicetest.Centre, *cityNode, context.Context) {
	t.Helper()
	c := servicetest.NewCentre(t)
	reportLevel(t, c)
	n := enrolCity(t, c, "", lines)
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutEscrow{PutEscrow: &registrypb.PutEscrow{
		Code: "330100", Bundle: []byte{1}, Threshold: 2, Shares: 3,
	}}})

	subject := identity.Subject{Network: "test", Code: "330100", Serial: 1, Account: "a", Roles: []identity.Role{identity.Operator}}
	return c, n, rpc.WithCaller(t.Context(), identity.Peer{Subject: subject, Verified: true})
}

func (n *cityNode) assign(t *testing.T, name, fullName string) {
	t.Helper()
	must(t, errorOf(n.accounts.Assign(account.Assignment{Name: name, FullName: fullName, Role: identity.Registrar, Replace: true}, time.Now())))
}

func (n *cityNode) wantFormerNames(t *testing.T, name string, want ...string) {
	t.Helper()
	former, err := n.FormerNames([]string{name + "@330100"})
	var got []string
	for _, f := range former {
		got = append(got, f.GetName())
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("former names of %s = %q, %v; want %q", name, got, err, want)
	}
}

func TestNamesOutliveTwoLosses(t *testing.T) {
	t.Parallel()
	c, first, _ := escrowedCity(t, "")
	first.assign(t, "staff2", "张敏")
	first.assign(t, "staff2", "李明")
	first.assign(t, "wangfang", "王芳")
	must(t, first.accounts.CloseAccount("staff2"))
	first.Changed(nodepb.Accounts_Close_FullMethodName)
	first.wantFormerNames(t, "staff2", "张敏")

	second := enrolCity(t, c, first.id, "")
	second.assign(t, "staff2", "王芳")
	second.wantFormerNames(t, "staff2", "")
	must(t, second.keys.AddRecovered(first.keys.SealingSecrets()))
	if got := second.FormerOfficers(); len(got) != 1 || got[0].Name != "wangfang" || got[0].FullName != "王芳" {
		t.Errorf("before the records are back, the former officers are %+v", got)
	}
	must(t, second.Restore(t.Context()))
	second.Changed(nodepb.Backups_Recover_FullMethodName)

	third := enrolCity(t, c, second.id, "")
	must(t, third.keys.AddRecovered(first.keys.SealingSecrets()))
	third.wantFormerNames(t, "staff2", "张敏", "李明", "王芳")
	third.wantFormerNames(t, "newcomer")
}

func TestWhoMayFinishAStepOfALostServer(t *testing.T) {
	t.Parallel()
	c, lost, _ := escrowedCity(t, "")
	for name, fullName := range map[string]string{"zhang": "张敏", "namesake": "张敏2", "first": "", "second": "", "gone": ""} {
		lost.assign(t, name, fullName)
	}
	lost.Changed(nodepb.Accounts_Add_FullMethodName)
	before := c.Ledger.State().NowMillis()
	fixture.Until(t, "the next millisecond", func() bool { return time.Now().UnixMilli() > before })

	n := enrolCity(t, c, lost.id, "")
	must(t, n.keys.AddRecovered(lost.keys.SealingSecrets()))
	for name, fullName := range map[string]string{"renamed": "张 敏", "namesake": "张敏2", "hired": "王芳", "first": "", "second": "", "third": ""} {
		n.assign(t, name, fullName)
	}
	wantErrors(t, []refusal{
		{"she herself", n.CheckColleague("renamed", "zhang@330100", before), rpc.ErrState},
		{"a namesake who has kept her account", n.CheckColleague("namesake", "zhang@330100", before), nil},
		{"a new colleague", n.CheckColleague("hired", "zhang@330100", before), nil},
		{"without full names, two kept accounts", n.CheckColleague("second", "first@330100", before), nil},
		{"without full names, a new account", n.CheckColleague("third", "first@330100", before), rpc.ErrState},
		{"without full names, the first account is gone", n.CheckColleague("second", "gone@330100", before), rpc.ErrState},
		{"a step on this server", n.CheckColleague("third", "first@330100", c.Ledger.State().NowMillis()), nil},
		{"a unit's request", n.CheckColleague("third", "330100/unit", before), nil},
	})
}

func TestProfileOfRelease04NamesOnlyActiveAccounts(t *testing.T) {
	t.Parallel()
	c, lost, _ := escrowedCity(t, "")
	const text = `{"proposals":[{"kind":"officer","name":"wangfang","value":"王芳","role":"registrar"}]}`
	signing, errKeys := lost.keys.Signing()
	code, serial, errID := registry.ParseServerID(lost.id)
	must(t, errKeys, errID)
	sealed, err := lost.keys.SealForRecovery(c.Ledger.State(), append(ed25519.Sign(signing.Receipt, []byte("dengbei/profile/v1\n"+text)), text...))
	must(t, err)
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutProfile{PutProfile: &registrypb.Profile{Code: code, Serial: serial, Sealed: sealed}}})

	n := enrolCity(t, c, lost.id, "")
	n.assign(t, "staff2", "王芳")
	must(t, n.keys.AddRecovered(lost.keys.SealingSecrets()))
	n.wantFormerNames(t, "wangfang", "王芳")
	n.wantFormerNames(t, "staff2", "")
}

func TestLocationComesBackUnlessAnotherWasGiven(t *testing.T) {
	t.Parallel()
	c, lost, _ := escrowedCity(t, "")
	must(t, lost.settings.PutPlace(119.5, 29.5, "钱塘江"))
	lost.Changed(nodepb.Settings_Change_FullMethodName)

	n := lost
	for given, want := range map[float64]string{0: "119.5 29.5 钱塘江", 31: "31 31 "} {
		n = enrolCity(t, c, n.id, "")
		must(t, n.settings.PutPlace(given, given, ""), n.keys.AddRecovered(lost.keys.SealingSecrets()), n.Restore(t.Context()))
		now := n.settings.Config.Current()
		if got := fmt.Sprintf("%v %v %s", now.Longitude, now.Latitude, now.HazardZone); got != want {
			t.Errorf("a machine at %v is at %q; want %q", given, got, want)
		}
	}
}

func TestAMachineThatChecksLessSaysSo(t *testing.T) {
	t.Parallel()
	program, err := os.Executable() // is never run
	must(t, err)
	strict := fmt.Sprintf("viewer: {tesseract: %q}\ninspection: {ocr_every_page: true}\n", program)
	c, n, operator := escrowedCity(t, strict)
	n.Changed(nodepb.Settings_Change_FullMethodName)
	secrets := n.keys.SealingSecrets()
	wantAlarms := func(want ...string) {
		t.Helper()
		if got := n.Alarms(); !slices.EqualFunc(got, want, func(err error, text string) bool { return strings.Contains(err.Error(), text) }) {
			t.Errorf("alarms %q; want %q", got, want)
		}
	}

	n = enrolCity(t, c, n.id, strict)
	must(t, n.keys.AddRecovered(secrets), n.Restore(t.Context()))
	wantAlarms()

	n = enrolCity(t, c, n.id, "")
	must(t, n.keys.AddRecovered(secrets), n.Restore(t.Context()))
	wantAlarms("Tesseract", "less strict")

	missing := []string{"program:Tesseract"}
	wantErrors(t, []refusal{{"accepting a program", errorOf(n.Decide(operator, &nodepb.DecideProposalsRequest{Accept: missing})), rpc.ErrState}})
	must(t, errorOf(n.Decide(operator, &nodepb.DecideProposalsRequest{Accept: []string{"setting:inspection"}, Decline: missing})))
	wantAlarms("restarted")
}

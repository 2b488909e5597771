package integration

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/account"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/reinstate"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/people/settings"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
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
}

// enrolCity enrols the city with some more lines in its configuration, in the place of the node with the ID replaces, if any.
func enrolCity(t *testing.T, c *servicetest.Centre, replaces, lines string) *cityNode {
	t.Helper()
	n := &cityNode{}
	n.settings, _, _ = openSettings(t, settingsFile+lines)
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

	n.Service, err = reinstate.Open(reinstate.Config{
		Node: cfg, ServerID: n.id, Log: c.Log, Keys: n.keys, Accounts: n.accounts, Ledger: c.Ledger, Repositories: c.Repos,
		Volumes: c.Volumes, Pipeline: c.Pipeline, Ingest: c.Ingest, Conversion: c.Conversion, Imports: c.Imports, Settings: n.settings,
		Restricted: c.Rollback.Restricted, Audit: c.Oversight.Note,
	})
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
	c := servicetest.NewCentre(t)
	reportLevel(t, c)
	subject := identity.Subject{Network: "test", Code: "330100", Serial: 1, Account: "a", Roles: []identity.Role{identity.Operator}}
	operator, lost := rpc.WithCaller(t.Context(), identity.Peer{Subject: subject, Verified: true}), enrolCity(t, c, "", "")
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutEscrow{PutEscrow: &registrypb.PutEscrow{
		Code: "330100", Bundle: []byte{1}, Threshold: 2, Shares: 3,
	}}})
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
	if li, _ := n.accounts.Get("li"); !slices.Equal(li.Roles(), roles) {
		t.Errorf("Li is back as %v; want %v", li.Roles(), roles)
	}
}

//go:build e2e && linux

package simulation

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/staff"
	"dengbei/node/rpc"
)

// person runs commands at a centre: an officer, or a unit's clerk.
type person struct {
	w      *world
	centre *centre
	target rpc.Target
	issued time.Time // the credential

	password string // empty for a clerk
	signedIn time.Time
}

// newPerson returns somebody whose credential is about to be written to target.CredentialDir.
func (w *world) newPerson(c *centre) *person {
	return &person{w: w, centre: c, issued: today(), target: rpc.Target{CredentialDir: w.path("credential"), Name: cli.ClientName}}
}

// firstOfficers notes the initial accounts of a centre, which have just signed in.
func (w *world) firstOfficers(c *centre) {
	w.machines++
	c.enrolled, c.small = w.machines, false

	officer := func(role identity.Role) *person {
		return &person{w: w, centre: c, target: staff.Target(c.Config, role), password: c.Password, signedIn: today()}
	}
	c.operator, c.security, c.auditor = officer(identity.Operator), officer(identity.Security), officer(identity.Auditor)
	c.registrar, c.custodian = officer(identity.Registrar), officer(identity.Custodian)

	if w.layout.small && c.hasUnits() {
		w.awaitReplica(c) // until then a new machine refuses changes
		w.reduceStaff(c)
	}
}

// reduceStaff leaves two people, with the roles that the set-up proposes for them.
func (w *world) reduceStaff(c *centre) {
	c.security.do("account staffing small")
	c.security.do("account roles registrar registrar custodian operator security")
	c.security.do("account roles operator operator registrar custodian security auditor")

	c.security, c.small = c.registrar, true
	c.auditor, c.custodian, c.deputy = c.operator, c.operator, c.operator
	for _, account := range []string{"security", "auditor", "custodian"} {
		c.operator.do("account close", account)
	}
}

// node is the target at the centre's present address.
func (p *person) node() rpc.Target {
	t := p.target
	t.Address = p.centre.Config.Peer.Listen
	return t
}

// officers may name one person several times.
func (c *centre) officers() []*person {
	return []*person{c.operator, c.security, c.auditor, c.registrar, c.custodian, cmp.Or(c.deputy, c.operator)}
}

// endSessions has the centre's officers sign in again.
func (c *centre) endSessions() {
	for _, p := range c.officers() {
		p.signedIn = time.Time{}
	}
}

// signIn opens a session before the last one can end, with a new password if the node asks for one.
func (p *person) signIn() {
	if p.password == "" || today().Sub(p.signedIn) < 100*time.Minute {
		return
	}
	ctx, cancel := context.WithTimeout(p.w.ctx, *patience)
	defer cancel()
	request := &nodepb.SignInRequest{Password: p.password}
	_, err := p.node().SignIn(ctx, request)
	if rpc.Reason(err) == "NEW_PASSWORD" {
		request.NewPassword = staff.NewPassword()
		_, err = p.node().SignIn(ctx, request)
	}
	expect(err == nil, "officers can sign in", "%s at %s: %v", p.target.Name, p.centre.Code, err)
	p.password, p.signedIn = cmp.Or(request.GetNewPassword(), p.password), today()
}

func (w *world) command(input string, args ...string) ([]byte, error) {
	return w.commandOver(nil, input, args)
}

// commandOver runs a command over an open connection. With nil the command makes its own.
func (w *world) commandOver(client *rpc.Client, input string, args []string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(w.ctx, 2**patience)
	defer cancel()
	var out bytes.Buffer
	console := &term.Console{In: strings.NewReader(input), Out: &out, Err: io.Discard, Env: func(string) string { return "" }}
	err := execute(ctx, append(args, "--json"), &cli.App{Console: console, Client: client})
	return out.Bytes(), err
}

var awaitsReview = regexp.MustCompile("have the role (.+) run `dengbei review approve ([0-9a-f]+)")

// try runs a command. A second officer approves where the answer asks for one.
func (p *person) try(command string, args ...string) ([]byte, error) {
	out, err := p.alone(command, args)
	review := awaitsReview.FindStringSubmatch(fmt.Sprint(err))
	if review == nil {
		return out, err
	}
	second := p.centre.deputy
	for _, o := range []*person{p.centre.operator, p.centre.security, p.centre.registrar, p.centre.custodian} {
		if o != p && (p.centre.small || strings.Contains(review[1], o.target.Name)) {
			second = o
		}
	}
	if out, err := second.alone("review approve", review[2:]); err != nil {
		return out, err
	}
	return p.alone(command, args)
}

// alone runs a command, and repeats it during an election.
func (p *person) alone(command string, args []string) ([]byte, error) {
	p.signIn()
	line := slices.Concat(strings.Fields(command), args, []string{"--config", p.centre.File, "--credential", p.target.CredentialDir, "--as", p.target.Name})
	for end := realTime() + *patience; ; time.Sleep(200 * time.Millisecond) {
		out, err := p.w.commandOver(p.connect(), "", line)
		if rpc.Reason(err) != "NO_LEADER" || realTime() > end {
			return out, err
		}
	}
}

// do runs a command that must succeed, and returns its JSON.
func (p *person) do(command string, args ...string) []byte {
	out, err := p.try(command, args...)
	expect(err == nil, "`"+command+"` succeeds", "%s at %s, %v: %v\n%.1500s", p.target.Name, p.centre.Code, args, err, out)
	return out
}

func decode[T any](out []byte) (v T) {
	must(json.NewDecoder(bytes.NewReader(out)).Decode(&v))
	return v
}

func idOf(out []byte) string { return decode[struct{ ID string }](out).ID }

// ask calls a node for what no command prints.
func ask[T any](p *person, call func(context.Context, *rpc.Client) (T, error)) T {
	p.signIn()
	ctx, cancel := context.WithTimeout(p.w.ctx, *patience)
	defer cancel()
	client := p.connect()
	expect(client != nil, "officers' credentials are valid", "%s at %s", p.target.Name, p.centre.Code)
	reply, err := call(ctx, client)
	expect(err == nil, "nodes answer", "%s: %v", p.centre.Code, err)
	return reply
}

// callByTwo has the operator call a method that only the console offers, and the registrar approve.
func (c *centre) callByTwo(method string, request, reply proto.Message) {
	call := func() error {
		c.operator.signIn()
		return c.operator.connect().Conn().Invoke(c.operator.w.ctx, method, request, reply)
	}

	err := call()
	if review := awaitsReview.FindStringSubmatch(fmt.Sprint(err)); review != nil {
		c.registrar.do("review approve", review[2])
		err = call()
	}
	expect(err == nil, method+" succeeds", "at %s: %v", c.Code, err)
}

func (c *centre) status() *nodepb.StatusReply {
	return ask(c.operator, func(ctx context.Context, client *rpc.Client) (*nodepb.StatusReply, error) {
		return client.Network.Status(ctx, &nodepb.StatusRequest{})
	})
}

// healthOf returns what the centre's leader knows of a member.
func (c *centre) healthOf(serverID string) *nodepb.MemberHealth {
	members := ask(c.operator, func(ctx context.Context, client *rpc.Client) (*nodepb.HealthReply, error) {
		return client.Network.Health(ctx, &nodepb.HealthRequest{})
	}).GetMembers()
	i := slices.IndexFunc(members, func(m *nodepb.MemberHealth) bool { return m.GetServerId() == serverID })
	expect(i >= 0, "the leader knows every member", "%s", serverID)
	return members[i]
}

package integration

import (
	"context"
	"errors"
	"strings"
	"testing"

	"google.golang.org/grpc/status"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

func TestMain(m *testing.M) { fixture.Main(m) }

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// testCentre is a centre with the helpers of these tests.
type testCentre struct{ *servicetest.Centre }

func newTestCentre(t testing.TB, change ...func(*config.Config)) *testCentre {
	t.Helper()
	return &testCentre{servicetest.NewCentre(t, change...)}
}

// errorOf drops the reply of a call.
func errorOf[R any](_ R, err error) error { return err }

// refusal is the outcome of a call that must fail.
type refusal struct {
	name      string
	got, want error
}

func wantErrors(t *testing.T, all []refusal) {
	t.Helper()
	for _, r := range all {
		if !errors.Is(r.got, r.want) {
			t.Errorf("%s: %v; want %v", r.name, r.got, r.want)
		}
	}
}

// wantSaid checks that a call has failed, and that a client is told these texts.
func wantSaid(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if answer := status.Convert(rpc.ToStatus(err)).Message(); !strings.Contains(answer, text) {
			t.Errorf("the answer %q does not say %q", answer, text)
		}
	}
}

// reportLevel raises the network to this build's format level, as a running node does.
func reportLevel(t *testing.T, c *servicetest.Centre) {
	t.Helper()
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_ReportLevel{ReportLevel: &registrypb.ReportLevel{
		Code: "330000", Serial: 1, Level: cluster.BuildLevel(c.Config),
	}}})
}

// officerOf is a custodian of another centre.
func officerOf(t *testing.T, code string) context.Context {
	return rpc.WithCaller(t.Context(), identity.Peer{Verified: true, Subject: identity.Subject{
		Network: "test", Code: code, Serial: 1, Account: "li", Roles: []identity.Role{identity.Custodian},
	}})
}

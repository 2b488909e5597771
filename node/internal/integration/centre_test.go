package integration

import (
	"errors"
	"testing"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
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

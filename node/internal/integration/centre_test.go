package integration

import (
	"errors"
	"testing"

	"dengbei/node/config"
	"dengbei/node/internal/conversion"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/render"
	"dengbei/node/internal/viewer"
)

func TestMain(m *testing.M) { fixture.Main(m) }

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// testCentre is a centre with a renderer and what depends on it.
type testCentre struct {
	*servicetest.Centre
	viewer     *viewer.Server
	conversion *conversion.Service
	reopen     func() // the conversion service, as after a restart
}

func newTestCentre(t testing.TB, change ...func(*config.Config)) *testCentre {
	t.Helper()
	c := &testCentre{Centre: servicetest.NewCentre(t, change...)}
	audit := c.OpenAuditLog(t)
	renderer := render.New(render.Config(c.Config.Viewer))
	fixture.CloseWith(t)(renderer.Close)
	c.viewer = viewer.New(viewer.Config{
		Node: c.Config, Quarantine: c.Quarantine, Repositories: c.Repos, Renderer: renderer, Records: c.Records, Retrieval: c.Retrieval,
		Ingest: c.Ingest, Lists: c.Lists, Audit: audit,
	})
	c.reopen = func() {
		var err error
		c.conversion, err = conversion.Open(conversion.Config{
			Node: c.Config, Log: c.Log, Ledger: c.Ledger, Repositories: c.Repos, Catalogue: c.Catalogue, Lists: c.Lists, Records: c.Records,
			Renderer: renderer, Quarantine: c.Quarantine, Pipeline: c.Pipeline, Ingest: c.Ingest, Audit: audit,
			Outbox: c.Outbox, Keys: c.Keys, Incidents: c.Incidents,
		})
		fixture.Must(t, err)
	}
	c.reopen()
	return c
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

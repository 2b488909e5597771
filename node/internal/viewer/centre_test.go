package viewer_test

import (
	"testing"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/render"
	"dengbei/node/internal/viewer"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// testCentre is a centre with a renderer and what depends on it.
type testCentre struct {
	*servicetest.Centre
	viewer *viewer.Server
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
	return c
}

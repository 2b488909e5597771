package integration

import (
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/registry/inspection/transfer"
	"dengbei/registry/intake"
)

func TestAnOldCatalogueIsWorkedOutOnce(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	files := func(prefix string) map[string]string {
		return bagOf(map[string]string{
			"AJ.csv": "档号,题名,保管期限\n" + prefix + "-1,甲卷,永久\n", "卷内目录.csv": "档号,题名,年度\n" + prefix + "-1-1,通知,1980\n", prefix + "-1-1.txt": prefix,
		})
	}
	old := c.Listed("bagit", files("A"), // with the slip of release 0.5
		intake.Element{Name: "Source-Organization", Value: "某局"}, intake.Element{Name: "Bagging-Date", Value: "2026-01-05"},
		intake.Element{Name: transfer.Count, Value: "1"}, intake.Element{Name: transfer.FromUnit, Value: "某局"})
	c.Listed("bagit", files("B"))

	findings := func() []string {
		all, err := filepath.Glob(datadir.OldCatalogues.Path(c.Config, "*-*.*.json"))
		must(t, err)
		return all
	}
	runJob := func() {
		for range 2 { // the second run tries the unread records
			must(t, errorOf(c.Lister.ReadOldCatalogues(t.Context())))
		}
	}

	// Nothing can be parsed of a destroyed record, so only a stored finding can answer for it.
	destroyed := proto.CloneOf(old)
	destroyed.DestroyedAtMillis = 1
	wantKnown := func(when string, known bool) {
		t.Helper()
		isClosed, err := c.Lists.ClosedByInheritance(t.Context(), destroyed)
		must(t, err)
		wantEqual(t, "it counts as restricted "+when, isClosed != nil, !known)
		mayBeLonger, _ := c.Lists.HasInheritedTerms(t.Context(), destroyed)
		wantEqual(t, "it counts as not due "+when, mayBeLonger, !known)
		_, err = c.Lists.HasTermCodes(t.Context(), destroyed)
		wantEqual(t, "its codes are known "+when, err == nil, known)
	}

	must(t, os.RemoveAll(datadir.OldCatalogues.Path(c.Config))) // as after a recovery
	wantKnown("before the job", false)
	runJob()
	wantEqual(t, "findings, of which a new record needs none", len(findings()), 2)
	wantKnown("after the job", true)

	for _, damage := range []string{"", "{}", `{"name": "`} {
		for _, file := range findings() {
			must(t, os.WriteFile(file, []byte(damage), 0o600))
		}
		wantKnown("with the content "+damage, false)
		must(t, errorOf(c.Lists.FindCurrent(t.Context(), old, 1)), errorOf(c.Lists.HasTermCodes(t.Context(), old)))
		wantKnown("once it was read again", true)
	}

	c.FinishPurge(t, c.Block(t, old.GetNumber()))
	must(t, errorOf(c.Purge.Jobs()[1].Run(t.Context()))) // which erases this centre's files
	runJob()
	if left, _ := filepath.Glob(datadir.OldCatalogues.Path(c.Config, "*.volumes.json")); len(left) > 0 {
		t.Errorf("the purge has left %q", left)
	}
}

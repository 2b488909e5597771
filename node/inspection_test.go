package node

import (
	"os"
	"path/filepath"
	"testing"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/inspection"
	"dengbei/node/nodepb"
)

func TestAUnitIsToldItsColumns(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "columns.txt")
	if err := os.WriteFile(file, []byte("事由=题名\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := newTestCentre(t, func(c *config.Config) {
		c.Inspection.Units = []config.UnitScheme{{Registrant: "330000/unit", Columns: file}}
	})
	for account, want := range map[string]string{"unit": "题名", "other": ""} {
		me, err := accountsService{n: c.Node}.Me(c.Caller(t, account, identity.Registrant), &nodepb.MeRequest{WithColumns: true})
		if err != nil || me.GetColumns()["事由"] != want {
			t.Errorf("%s is told %v, %v", account, me.GetColumns(), err)
		}
	}
	if err := os.WriteFile(file, []byte("事由\n"), 0o600); err != nil || inspection.Check(c.cfg.Inspection) == nil {
		t.Errorf("a file that is no mapping is taken; %v", err)
	}
}

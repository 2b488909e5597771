package inspection

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"dengbei/node/config"
	"dengbei/node/internal/holdings/clamd"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/timestamp/timestamptest"
)

func TestInspectionOf(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		p := filepath.Join(dir, name)
		if err := os.WriteFile(p, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return p
	}
	own := write("yj.yaml", "link: YJ\nversion: own\nblocking: [4-2]\n")
	broken := write("broken.yaml", "link: YJ\n")
	unit := write("unit.yaml", "name: unit\nversion: \"1\"\napproval: 档案局\n")
	authority, err := timestamptest.New("Root", timestamptest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	roots := write("roots.pem", "\uFEFF"+string(authority.Roots))
	for name, row := range map[string]struct {
		c       config.Inspection
		version string // of the scheme
		want    error
	}{
		"nothing":                     {config.Inspection{}, "1", nil},
		"a link":                      {config.Inspection{Scheme: fournature.Preservation}, "1", nil},
		"all of it":                   {config.Inspection{Scheme: own, MetadataScheme: unit, Clamd: "/run/clamd.ctl"}, "own", nil},
		"a scheme that is none":       {config.Inspection{Scheme: broken}, "", fournature.ErrScheme},
		"a scheme that is not there":  {config.Inspection{Scheme: filepath.Join(dir, "x")}, "", os.ErrNotExist},
		"metadata scheme of no kind":  {config.Inspection{MetadataScheme: own}, "", fournature.ErrMetadataScheme},
		"a scanner somewhere else":    {config.Inspection{Clamd: "192.0.2.1:3310"}, "", clamd.ErrAddress},
		"roots saved by Notepad":      {config.Inspection{SignatureRoots: roots}, "1", nil},
		"roots that are not there":    {config.Inspection{SignatureRoots: filepath.Join(dir, "x")}, "", os.ErrNotExist},
		"a scheme where roots belong": {config.Inspection{SignatureRoots: own}, "", errNoRoots},
	} {
		scheme, o, err := Of(row.c)
		if !errors.Is(err, row.want) || err == nil && (scheme.Version != row.version || (o.Scanner != nil) != (row.c.Clamd != "") || (o.Metadata != nil) != (row.c.MetadataScheme != "")) {
			t.Errorf("%s: InspectionOf = %s, %+v, %v; want %s, %v", name, scheme.Version, o, err, row.version, row.want)
		}
	}
}

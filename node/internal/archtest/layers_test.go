package archtest

import (
	"go/ast"
	"path"
	"slices"
	"strings"
	"testing"
)

// group is a folder of node/internal with its packages, from the bottom up. The package "." is the folder itself.
type group struct {
	folder   string
	packages []string
}

// nodeGroups returns the groups from the bottom up, as in docs/architecture.md.
func nodeGroups() []group {
	return []group{
		{"host", []string{"tick", "declaration", "areacode", "incident", "job", "datadisk", "datadir", "throughput", "call", "reserve",
			"programs", "forwarded", "webcert", "cafile", "oversight", "syslog", "heap", "links", "notify", "tracing"}},
		{"render", []string{"."}},
		{"trust", []string{"vouch", "signer", "keyring", "approval", "ledger", "chain", "replica"}},
		{"store", []string{"assignment", "volumes", "objectstore", "filestore", "fetch", "snapshotpath", "storedbag", "earlyread", "orderhandoff", "storage", "loss", "payload", "guard"}},
		{"network", []string{"gossip", "witness", "relay", "reach", "corroboration", "checkpoint", "cluster", "upgrade", "witnessing", "integrity", "offsite", "region"}},
		{"holdings", []string{"clamd", "inspection", "scheduling", "visibility", "recordinfo", "suspect", "certificates", "pagemerge", "itemlist", "filelist", "records", "scantext", "itemindex", "search"}},
		{"people", []string{"sso", "features", "staffing", "superior", "browserkey", "units", "matters", "succession", "dualcontrol", "successor", "settings"}},
		{"accession", []string{"pagecount", "importfolder", "importplan", "importreport", "exclusion", "leftover", "continuity", "amendment", "series", "ingest", "conversion", "rescan", "remainder", "importer"}},
		{"access", []string{"dispatch", "verification", "papercheck", "retrieval", "viewer"}},
		{"custody", []string{"remains", "whereabouts", "preservation", "transfer", "opening", "correction", "purge"}},
		{"disaster", []string{"snapshot", "replacement", "recovery", "offline", "readiness", "rollback", "reinstate", "reseal", "decisions"}},
		{"admin", []string{"metrics", "setup", "centres", "dossier", "move", "migration"}},
		{"wiring", []string{"base", "."}},

		// Only tests use these.
		{"fixture", []string{".", "storagetest", "servicetest"}},
		{"integration", []string{"."}},
		{"archtest", []string{"."}},
	}
}

// nodeLayers returns the packages of all groups in order. Each imports only those before it, so imports between groups point one way.
func nodeLayers() []string {
	var layers []string
	for _, g := range nodeGroups() {
		for _, name := range g.packages {
			layers = append(layers, path.Join(g.folder, name))
		}
	}
	return layers
}

// nodeArrows returns the rows of [arrows] for nodeLayers.
func nodeArrows() map[string][]string {
	allowed := []string{
		"chunkstore", "chunkstore/...", "registry", "registry/...", "replication", "replication/...",
		"node/config", "node/consensus", "node/durable", "node/identity", "node/logbook", "node/nodepb", "node/rpc", "node/use",
		"node/officer/access", "node/officer/account", "node/officer/escrow", "node/officer/review", "node/status/alarm", "node/status/cadence", "node/client/coverage",
		"node/client/handover", "node/client/sheet", "docs/formats", // some papers are printed by the node
	}
	table := map[string][]string{}
	for _, layer := range nodeLayers() {
		name := "node/internal/" + layer
		table[name] = slices.Clone(allowed)
		allowed = append(allowed, name)
	}
	table["node/internal/host/declaration"] = []string{"node/nodepb", "registry/text/locale"}                 // clients link it
	table["node/internal/host/areacode"] = []string{"registry", "registry/registrypb", "registry/text/typed"} // the console links it
	table["node/internal/host/datadisk"] = []string{"node/durable"}                                           // the configuration links it
	// Registration must not depend on the derived catalogue and index.
	const ingest = "node/internal/accession/ingest"
	derived := []string{"records", "itemindex", "search"}
	table[ingest] = slices.DeleteFunc(table[ingest], func(name string) bool { return slices.Contains(derived, path.Base(name)) })
	// The parts of the render worker read files and know nothing of the node.
	const render = "node/internal/render"
	table[render] = []string{render + "/document", render + "/sandbox", render + "/textdiff", "registry/certificatepdf", "registry/inspection/delivery"}
	table[render+"/document"] = []string{render + "/fonts", render + "/ofd", render + "/office", render + "/textdiff", render + "/tiff", "registry/...",
		render + "/pdffonts", render + "/jpegheader", render + "/pagetext"}
	table["node/internal/accession/pagecount"] = []string{render + "/tiff"}
	table[render+"/sandbox"] = nil
	table[render+"/pdffonts"] = nil
	table[render+"/jpegheader"] = nil
	table[render+"/pagetext"] = nil
	table[render+"/tiff"] = []string{render + "/jpegheader"}
	table[render+"/ofd"] = []string{render + "/fonts", render + "/jpegheader", render + "/pagetext", "registry/..."}
	table[render+"/office"] = []string{render + "/jpegheader", render + "/numfmt", render + "/textdiff", "registry/inspection/delivery"}
	table[render+"/textdiff"] = []string{render + "/numfmt"}
	table[render+"/numfmt"] = nil
	table[render+"/fonts"] = []string{"registry/certificatepdf"}
	return table
}

// checkLocks returns a sentence for each lock that a package in node/internal gives to others: as an exported or embedded field, or as the
// unlock function that an exported function returns.
func checkLocks(s source) []string {
	if !strings.HasPrefix(s.path, "node/internal/") {
		return nil
	}
	var out []string
	breach := func(n ast.Node) {
		out = append(out, s.fset.Position(n.Pos()).String()+" lets a lock leave its package: take a function and call it under the lock")
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.StructType:
			for _, f := range n.Fields.List {
				exported := len(f.Names) == 0 || slices.ContainsFunc(f.Names, (*ast.Ident).IsExported)
				if exported && selects(f.Type, "Mutex", "RWMutex") {
					breach(f)
				}
			}
		case *ast.FuncDecl:
			if !n.Name.IsExported() {
				return true
			}
			ast.Inspect(n, func(n ast.Node) bool {
				if r, ok := n.(*ast.ReturnStmt); ok && slices.ContainsFunc(r.Results, func(e ast.Expr) bool { return selects(e, "Unlock", "RUnlock") }) {
					breach(r)
				}
				return true
			})
		}
		return true
	})
	return out
}

// selects reports whether e is x.name or *x.name for one of the names.
func selects(e ast.Expr, names ...string) bool {
	if star, ok := e.(*ast.StarExpr); ok {
		e = star.X
	}
	sel, ok := e.(*ast.SelectorExpr)
	return ok && slices.Contains(names, sel.Sel.Name)
}

func TestNoLockLeavesItsPackage(t *testing.T) {
	for _, s := range sources(t) {
		for _, breach := range checkLocks(s) {
			t.Error(breach)
		}
	}
	for text, want := range map[string]int{
		`type T struct{ mu sync.Mutex }`:                 0,
		`type T struct{ Mu *sync.Mutex }`:                1,
		`type T struct{ sync.RWMutex }`:                  1,
		`func (t T) pause() func() { return mu.Unlock }`: 0,
		`func (t T) Pause() func() { return mu.Unlock }`: 1,
	} {
		if got := checkLocks(parse(t, "node/internal/store/storage/x.go", "package p; "+text)); len(got) != want {
			t.Errorf("checkLocks(%s) = %q; want %d", text, got, want)
		}
	}
}

// The two packages that only wire stay small. All others are split by job, not by size.
func TestPackagesStaySmall(t *testing.T) {
	lines := map[string]int{}
	for _, s := range sources(t) {
		if !strings.Contains(s.path, ".pb.") {
			lines[path.Dir(s.path)] += s.fset.File(s.file.Pos()).LineCount()
		}
	}
	for name, limit := range map[string]int{"node": 5000, "cmd/dengbei": 1500} {
		if got := lines[name]; got > limit {
			t.Errorf("package %s has %d lines outside tests; at most %d: split it", name, got, limit)
		}
	}
}

package archtest

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// releaseNames are what code needs to find out which release another program runs.
var releaseNames = []string{
	"AdmitLevel", "HeldUpBy", "GetBuildLevel", "registry.LevelOf", "registry.MinLevel", "registry.ErrLevel", "registrypb.ErrLevel",
	"registry.ErrUnknownKind", "codes.Unimplemented",
}

// levelGate has the files and folders that may use them, and what each does with them.
func levelGate() map[string]string {
	return map[string]string{
		"registry/":                                   "admits commands by their level",
		"node/internal/trust/ledger/":                 "keeps commands waiting, and raises the log",
		"node/internal/network/upgrade/":              "refuses programs that are too old",
		"node/internal/network/cluster/vote.go":       "reports this node's own level",
		"node/internal/network/cluster/invitation.go": "refuses to enrol a program that is too old",
		"node/internal/network/cluster/health.go":     "shows the levels",
		"node/internal/trust/replica/":                "names the builds whose states differ",
		"node/client/doctor/network.go":               "shows the levels",
		"node/rpc/status.go":                          "gives errors their codes",
		"cmd/dengbei/internal/cli/hint.go":            "explains a method that the node lacks",
		"replication/worker.go":                       "does not ask a source again that cannot answer",
	}
}

// releaseProbes returns where a file uses one of [releaseNames].
func releaseProbes(s source) (positions []string) {
	ast.Inspect(s.file, func(n ast.Node) bool {
		if sel, ok := n.(*ast.SelectorExpr); ok {
			if name := sel.Sel.Name; slices.Contains(releaseNames, name) || slices.Contains(releaseNames, endName(sel.X)+"."+name) {
				positions = append(positions, s.fset.Position(n.Pos()).String())
			}
		}
		return true
	})
	return positions
}

func TestOnlyTheGateAsksForARelease(t *testing.T) {
	gate := levelGate()
	unused := levelGate()
	for _, s := range sources(t) {
		probes := releaseProbes(s)
		if len(probes) == 0 || strings.HasSuffix(s.path, "_test.go") || strings.HasSuffix(s.path, ".pb.go") {
			continue
		}

		inGate := false
		for place := range gate {
			if strings.HasPrefix(s.path, place) {
				inGate = true
				delete(unused, place)
			}
		}
		if !inGate {
			t.Errorf("%s: propose the command and let it wait at the gate, with no second path", strings.Join(probes, ", "))
		}
	}
	for place := range unused {
		t.Errorf("%s needs no exception", place)
	}

	probing := parse(t, "node/x.go", "package p; func f() bool { return l.State().AdmitLevel(c) == nil || code == codes.Unimplemented }")
	if got := releaseProbes(probing); len(got) != 2 {
		t.Errorf("probes are found at %v; want both", got)
	}
}

package archtest

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "dengbei"

// arrows is every import inside the module that is allowed, tests apart. A new package needs a row, one sentence in its package
// comment and a reason in the commit; a new arrow must point down and needs a reason too. A row may end in "/..." for all below; an
// allowed name may too.
//
// registry, chunkstore and replication never meet but in chunkstore/digest and node/durable: TestTreesNeverMeet holds that, whatever stands here.
func arrows() map[string][]string {
	table := map[string][]string{
		"chunkstore":            {"chunkstore/digest", "chunkstore/internal/atomicfile"},
		"chunkstore/digest":     {},
		"chunkstore/repository": {"chunkstore", "chunkstore/digest", "chunkstore/internal/atomicfile"},
		"chunkstore/boundary":   {},
		"chunkstore/pattern":    {},
		"chunkstore/archive":    {"chunkstore", "chunkstore/boundary", "chunkstore/digest", "chunkstore/repository", "chunkstore/pattern"},
		"chunkstore/restore":    {"chunkstore", "chunkstore/digest", "chunkstore/repository", "chunkstore/pattern"},
		"chunkstore/check":      {"chunkstore", "chunkstore/digest", "chunkstore/internal/atomicfile", "chunkstore/repository"},
		"chunkstore/browse":     {"chunkstore", "chunkstore/digest", "chunkstore/repository", "chunkstore/pattern"},
		"chunkstore/retention":  {"chunkstore", "chunkstore/digest", "chunkstore/repository"},
		"chunkstore/prune":      {"chunkstore", "chunkstore/digest", "chunkstore/repository"},
		"chunkstore/removal":    {"chunkstore", "chunkstore/digest", "chunkstore/prune", "chunkstore/repository"}, // prune works on its view
		"chunkstore/repair":     {"chunkstore", "chunkstore/digest", "chunkstore/repository"},
		"chunkstore/transcribe": {"chunkstore", "chunkstore/digest", "chunkstore/repository"},
		"chunkstore/restserver": {"chunkstore", "chunkstore/digest", "chunkstore/repository"},
		"chunkstore/chunktest":  {"chunkstore", "chunkstore/digest", "chunkstore/repository"},

		"chunkstore/chunktest/ramdisk": {},

		"chunkstore/internal/atomicfile": {},

		"registry":                       {"registry/internal/division", "registry/internal/durable", "chunkstore/digest", "registry/life", "registry/registrypb", "registry/tlog"},
		"registry/life":                  {},
		"registry/registrypb":            {"registry/life"},
		"registry/tlog":                  {"chunkstore/digest"},
		"registry/item":                  {"registry/tlog"},
		"registry/certificate":           {"registry/papers/page", "registry/internal/cms", "registry/text/typed", "registry/item", "registry/restored", "registry/text/locale", "chunkstore/digest", "registry/timestamp", "registry/tlog"},
		"registry/papers/appraisal":      {"registry/papers/page", "registry/item", "registry/text/typed", "registry/internal/table", "registry/text/locale"}, // what people write down, whatever a registry is
		"registry/papers/annual":         {"registry/text/typed"},                                                                                             // a form that people fill in, whatever a registry is
		"registry/intake":                {"registry/text/typed", "registry/internal/durable", "chunkstore/digest", "registry/life", "registry/restored"},
		"registry/inspection/delivery":   {"registry/item", "registry/text/typed", "registry/internal/table", "registry/text/locale", "chunkstore/digest", "registry/intake", "registry/internal/plainxml", "registry/inspection/transfer", "registry/internal/dump", "registry/internal/unpack", "registry/internal/email", "registry/internal/secrecy"},
		"registry/internal/plainxml":     {},
		"registry/inspection/transfer":   {}, // names that whoever packs and whoever reads share
		"registry/inspection/fournature": {"registry/text/typed", "registry/text/locale", "chunkstore/digest", "registry/intake", "registry/inspection/structure", "registry/internal/litter", "registry/internal/unpack", "registry/internal/secrecy"},
		"registry/inspection/structure":  {"registry/internal/cms", "registry/internal/litter", "registry/internal/plainxml", "registry/timestamp", "registry/text/typed", "registry/internal/email", "registry/internal/secrecy", "registry/internal/table", "registry/internal/unpack"},
		"registry/papers/page":           {"registry/text/locale"}, // how paper looks, whatever stands on it
		"registry/papers/drill":          {"chunkstore/digest", "registry/internal/envelope", "registry/papers/page", "registry/tlog"},
		"registry/papers/reconciliation": {"chunkstore/digest", "registry/internal/envelope", "registry/papers/page", "registry/tlog"},
		"registry/internal/envelope":     {"registry/tlog"},
		"registry/papers/supervision":    {"registry/internal/division", "registry/papers/page", "registry/tlog"},
		"registry/papers/plan":           {"registry", "registry/papers/page", "registry/registrypb"},
		"registry/text/divisionlist":     {"registry", "registry/internal/table", "registry/registrypb", "registry/text/typed"},
		"registry/certificatepdf":        {"registry/certificate"},
		"registry/papers/form":           {"registry/papers/page", "registry/text/locale", "chunkstore/digest", "registry/inspection/fournature"},                                                            // prints what an inspection has found
		"registry/inspection/reading":    {"registry/text/typed", "registry/inspection/delivery", "registry/inspection/fournature", "registry/intake", "registry/internal/dump", "registry/internal/litter"}, // brings the two together
		"registry/catalogue":             {"chunkstore/digest", "registry", "registry/internal/checkeddb", "registry/internal/pagesum", "registry/registrypb", "registry/tlog"},

		"registry/restored":            {}, // names that a restore writes and the verifier reads
		"registry/text/typed":          {}, // values as people type them, so that all readers agree
		"registry/internal/dump":       {"registry/internal/unpack"},
		"registry/internal/email":      {"registry/internal/unpack", "registry/text/typed"},
		"registry/internal/secrecy":    {"registry/internal/table", "registry/text/typed"},
		"registry/internal/table":      {"registry/internal/unpack", "registry/text/typed"},
		"registry/text/locale":         {},
		"registry/internal/division":   {"registry/registrypb"},
		"registry/internal/cms":        {},
		"registry/internal/litter":     {"registry/intake"},
		"registry/internal/durable":    {},
		"registry/internal/checkeddb":  {"registry/internal/pagesum"},
		"registry/internal/pagesum":    {},
		"registry/internal/unpack":     {},
		"replication/internal/durable": {},

		"registry/internal/corpus":                    {"registry/inspection/structure/structuretest"},
		"registry/internal/integration":               {},
		"registry/inspection/structure/structuretest": {"registry/timestamp", "registry/timestamp/timestamptest"},
		"registry/timestamp":                          {"registry/text/typed"}, // RFC 3161 is nobody's but its own
		"registry/timestamp/timestamptest":            {},

		"replication":                 {"replication/internal/durable", "chunkstore/digest", "replication/manifest", "replication/replicationpb"},
		"replication/manifest":        {"chunkstore/digest"},
		"replication/carrier":         {"replication/internal/durable", "chunkstore/digest", "replication/manifest"},
		"replication/placement":       {}, // it decides from what it is told, and reads nothing
		"replication/replicationpb":   {},
		"replication/replicationtest": {"chunkstore/digest", "replication", "replication/manifest"},

		"node/officer/escrow":           {"node/durable", "node/identity", "registry/text/typed"}, // the keys that people keep, on a node or without one
		"node/internal/holdings/clamd":  {"registry/inspection/fournature"},                       // a scanner for it
		"node/durable":                  {},
		"node/internal/network/witness": {"node/durable", "registry/tlog"}, // it holds a key and promises of its own
		"node/logbook":                  {"node/durable", "registry/tlog"}, // the hash over its heads is the registry's
		"node/consensus":                {"chunkstore/digest", "node/durable", "node/consensus/logstore", "node/internal/host/tick"},
		"node/internal/network/gossip":  {"chunkstore/digest", "node/identity"},
		"node/identity":                 {"chunkstore/digest", "node/durable", "registry/text/typed"},
		"node/internal/host/links":      {"node/config", "node/durable", "replication"}, // paces what flows for it
		"node/internal/archtest":        {},
		"node/internal/trust/vouch":     {"node/logbook", "node/internal/host/tick"},
		"node/internal/host/oversight":  {"node/internal/host/forwarded", "node/internal/host/tick", "node/identity", "node/internal/host/declaration", "node/logbook", "node/nodepb", "node/rpc"}, // it sees every call
		"node/nodepb":                   {"registry/registrypb"},                                                                                                                                   // the API shows the durable messages as they are
		"node/officer/access":           {"node/identity", "node/internal/host/declaration", "node/nodepb"},                                                                                        // some requests need a second person, and others of the same method do not
		"node/client/gateway":           {"node/officer/access", "node/identity", "node/nodepb", "node/rpc"},
		"node/officer/account":          {"node/durable", "node/identity"},
		"node/officer/review":           {"node/durable", "node/identity"},
		"node/officer/staff":            {"node/officer/account", "node/config", "node/identity", "node/nodepb", "node/rpc"},
		"node/internal/access/dispatch": {"chunkstore/digest"},                                             // what it gives out comes through an interface
		"node/use":                      {"chunkstore/digest", "node/nodepb", "registry", "registry/item"}, // what a unit signs and a node checks

		"node/consensus/logstore": {"node/durable"},

		"node/status/alarm":             {"node/durable", "registry/papers/page"},
		"node/config":                   {"registry/text/typed", "node/status/alarm", "node/status/message", "node/internal/host/datadisk", "registry/text/locale", "registry/papers/page"}, // rules name their words
		"node/internal/host/notify":     {"node/status/alarm", "node/config", "node/durable", "node/identity", "node/internal/host/cafile", "registry/papers/page", "registry/text/typed"},
		"node/internal/admin/metrics":   {"node/officer/access", "node/status/alarm", "node/nodepb", "node/rpc", "node/version"},
		"node/internal/admin/profiling": {"node/nodepb", "node/rpc"},
		"node/client/doctor": {"node/status/alarm", "node/config", "node/identity", "node/nodepb", "node/rpc", "node/version", "registry",
			"node/internal/render"},
		"node/internal/host/tracing": {"node/config", "node/version"},
		"node/version":               {},
		"node/status/message":        {"registry/life", "registry/text/locale"},
		"node/status/cadence":        {},
		"node/client/sheet":          {"node/use", "node/logbook", "registry/text/typed", "node/nodepb", "node/rpc", "registry", "registry/inspection/delivery"},
		"node/client/coverage":       {"node/nodepb", "node/status/message"},
		"node/client/handover": {
			"chunkstore/digest", "node/nodepb", "registry", "registry/certificate", "registry/papers/form", "registry/inspection/fournature", "registry/inspection/transfer",
			"registry/papers/appraisal", "registry/papers/page", "registry/item", "node/rpc", "node/internal/host/beijing",
		},
		"node/recipient": {"registry/inspection/delivery", "registry/restored", "chunkstore/digest", "node/durable", "node/nodepb", "registry", "registry/intake", "registry/item"},
		"node/console": { // a client like the command line: it shows what these have
			"node/rpc", "node/officer/access", "node/status/alarm", "node/config", "node/client/gateway", "node/identity", "node/logbook", "node/nodepb", "node/recipient",
			"node/client/coverage", "node/client/handover", "node/officer/review", "node/client/sheet", "node/use", "chunkstore/digest", "registry", "registry/...",
			"node/console/internal/...", "node/internal/people/browserkey", "node/internal/host/declaration",
		},
		"node/console/internal/auditlog": {
			"node/officer/access", "node/identity", "node/internal/host/declaration", "node/logbook", "node/nodepb", "node/rpc", "registry", "registry/...",
		},
		"node/console/internal/handin":    {"chunkstore/digest", "registry/..."},
		"node/console/internal/copies":    {"node/console/internal/picture", "node/console/internal/routine", "node/console/internal/verdict", "node/nodepb", "registry/..."},
		"node/console/internal/questions": {"node/nodepb", "registry/..."},
		"node/console/internal/imports":   {"node/console/internal/routine", "node/nodepb", "node/rpc", "node/client/sheet", "registry/..."},
		"node/console/internal/later":     {"node/nodepb", "node/console/internal/widget"},
		"node/console/internal/menu":      {},
		"node/console/internal/counter":   {"node/nodepb"},
		"node/console/internal/picture":   {"registry"},
		"node/console/internal/tasks":     {"node/status/alarm"},
		"node/console/internal/verdict":   {"node/status/alarm", "node/console/internal/widget", "node/nodepb", "registry/papers/page"},
		"node/console/internal/widget":    {"registry/text/typed"},
		"node/console/internal/offered":   {"node/console/internal/widget", "node/nodepb", "registry", "registry/..."},
		"node/console/internal/sharefile": {"node/officer/escrow", "node/identity", "registry/text/typed"},
		"node/console/internal/unitkeys":  {"registry/intake", "node/identity", "node/console/internal/widget"},
		"node/console/internal/routine": {
			"chunkstore/digest", // of a new scan's files
			"node/console/internal/later", "node/console/internal/offered", "node/console/internal/sharefile", "node/console/internal/unitkeys",
			"node/officer/account", // for its test of similar names
			"node/officer/review",  // to recognise a request that waits
			"node/config", "node/rpc", "node/officer/access", "node/officer/escrow", "node/client/handover", "node/identity", "node/nodepb", "node/recipient", "node/client/sheet", "registry", "registry/...", "replication/carrier",
			"node/internal/host/areacode", "node/console/internal/verdict", "node/console/internal/widget",
		},
		"node/rpc": {
			"node/officer/access", "node/identity", "node/logbook", "node/nodepb", "chunkstore", "chunkstore/digest", "registry", "registry/...", "replication",
			"replication/manifest", "replication/replicationpb",
			"node/officer/account", "node/officer/review", // their errors
			"node/durable",
		},
		"node":                           {"node/...", "chunkstore", "chunkstore/...", "registry", "registry/...", "replication", "replication/..."},
		"node/client/launch":             {},
		"node/internal/store/assignment": {"registry", "registry/registrypb", "replication/placement"}, // asks the one with what the other knows

		"cmd/dengbei/term":     {},
		"cmd/dengbei/loopback": {},
		"cmd/dengbei/agent":    {"cmd/dengbei/internal/acl", "cmd/dengbei/internal/cases", "registry/item", "cmd/dengbei/term", "node/durable", "node/status/cadence", "registry/inspection/delivery", "registry/intake", "registry/text/typed"}, // it hands in through an interface
		"cmd/dengbei/repo":     {"registry/intake", "registry/text/typed", "node/durable", "cmd/dengbei/term", "chunkstore", "chunkstore/..."},                                                                                                   // works without any node
		// The office's side: no node, no network.
		"cmd/dengbei/packing":            {"registry/text/typed", "registry/text/locale", "chunkstore/digest", "node/durable", "registry/inspection/delivery", "registry/papers/form", "registry/inspection/fournature", "registry/intake", "registry/inspection/reading", "registry/inspection/transfer"},
		"cmd/dengbei/clerk":              {"registry/text/locale", "cmd/dengbei/loopback", "cmd/dengbei/packing", "cmd/dengbei/term", "node/durable", "registry/inspection/delivery", "registry/papers/form"},
		"cmd/dengbei-signer":             {"registry/text/typed"},
		"cmd/dengbei-ocr":                {"cmd/dengbei-ocr/internal/fuse", "cmd/dengbei-ocr/internal/ppocr"},
		"cmd/dengbei-ocr/internal/fuse":  {},
		"cmd/dengbei-ocr/internal/ppocr": {},
		"cmd/dengbei-pack":               {"cmd/dengbei/clerk", "cmd/dengbei/term"},

		// The packages of the main program: each imports only those listed before it.
		"cmd/dengbei/internal/cli": {
			"cmd/dengbei/term", "node/officer/access", "node/officer/account", "node/config", "node/durable", "node/identity", "node/nodepb", "node/recipient",
			"node/officer/review", "node/rpc", "registry", "registry/certificate", "registry/tlog",
		},
		"cmd/dengbei/internal/simulation": {},
		"cmd/dengbei/internal/winservice": {},
		"cmd/dengbei/internal/acl":        {"cmd/dengbei/internal/winservice", "node/durable"},
		"cmd/dengbei/internal/clitest":    {"cmd/dengbei/internal/cli", "node/identity"},
		"cmd/dengbei/internal/upload": {
			"chunkstore/digest", "cmd/dengbei/packing", "cmd/dengbei/term", "node/identity", "node/nodepb", "node/rpc", "registry",
			"registry/inspection/delivery", "registry/intake", "registry/inspection/fournature", "registry/inspection/reading",
			"chunkstore/boundary", // a version is cut as its repository cuts
		},
		"cmd/dengbei/internal/help": {
			"cmd/dengbei/internal/cli", "cmd/dengbei/term", "node/config", "node/durable", "node/officer/review", "node/rpc", "registry/certificatepdf", "registry/text/locale",
		},
		"cmd/dengbei/internal/cases": {"node/durable", "registry/inspection/delivery", "registry/intake", "registry/text/typed"}, // it knows no centre
		"cmd/dengbei/internal/submission": {
			"cmd/dengbei/internal/acl", "cmd/dengbei/internal/cases", "cmd/dengbei/internal/help", "cmd/dengbei/internal/winservice",
			"cmd/dengbei/agent", "cmd/dengbei/internal/cli", "cmd/dengbei/internal/upload", "cmd/dengbei/term", "node/config",
			"node/client/handover", "node/nodepb", "node/rpc", "registry", "registry/...", "node/durable",
		},
		"cmd/dengbei/internal/registrant": {
			"cmd/dengbei/internal/cli", "cmd/dengbei/internal/submission", "cmd/dengbei/internal/upload", "cmd/dengbei/term", "node/identity",
			"node/nodepb", "node/rpc", "node/client/sheet", "registry", "registry/...", "node/durable",
		},
		"cmd/dengbei/internal/record": {
			"cmd/dengbei/internal/help", "chunkstore/digest", "cmd/dengbei/internal/cli", "cmd/dengbei/internal/submission", "cmd/dengbei/internal/upload",
			"cmd/dengbei/term", "node/client/coverage", "node/identity", "node/nodepb", "node/recipient", "node/rpc", "node/client/sheet", "node/use",
			"node/client/handover", "registry", "registry/...", "node/durable",
		},
		"cmd/dengbei/internal/item": {
			"chunkstore/digest", "cmd/dengbei/internal/cli", "cmd/dengbei/term", "node/durable", "node/identity", "node/nodepb", "node/recipient",
			"node/rpc", "node/client/sheet", "node/use", "registry/...",
		},
		"cmd/dengbei/internal/imports": {
			"registry/text/typed", // --leaves is read as the console reads it
			"cmd/dengbei/internal/cli", "cmd/dengbei/internal/submission", "cmd/dengbei/term", "node/nodepb", "node/rpc", "node/client/sheet",
			"registry/inspection/delivery", "registry/papers/page", "registry/papers/reconciliation",
		},
		"cmd/dengbei/internal/backup": {
			"node/recipient", "chunkstore", "cmd/dengbei/internal/cli", "cmd/dengbei/internal/record", "cmd/dengbei/internal/upload", "cmd/dengbei/term",
			"node/durable", "node/officer/escrow", "node/identity", "node/nodepb", "node/rpc", "registry", "replication/carrier", "replication/manifest",
			"registry/...", "chunkstore/...",
		},
		"cmd/dengbei/internal/admin": {
			"registry/certificate",
			"cmd/dengbei/internal/backup", "cmd/dengbei/internal/cli", "cmd/dengbei/loopback", "cmd/dengbei/term", "node", "node/officer/access",
			"node/officer/account", "node/status/alarm", "node/config", "node/console", "node/client/doctor", "node/client/gateway", "node/identity", "node/logbook",
			"node/nodepb", "node/rpc", "node/client/sheet", "registry", "registry/text/divisionlist", "registry/text/typed", "registry/registrypb",
		},
		"cmd/dengbei/internal/demo": {
			"chunkstore", "chunkstore/digest", "chunkstore/repository", "cmd/dengbei/internal/backup", "cmd/dengbei/internal/cli",
			"cmd/dengbei/internal/submission", "cmd/dengbei/internal/upload", "cmd/dengbei/loopback", "cmd/dengbei/term", "node/config",
			"node/console", "node/client/launch", "node/nodepb", "node/rpc", "node/officer/staff", "registry/certificatepdf", "registry/inspection/fournature",
			"registry/intake", "registry/text/locale", "cmd/dengbei/internal/help",
		},
		"cmd/dengbei": {
			"cmd/dengbei/...", "node", "node/officer/account", "node/identity", "node/recipient", "node/rpc", "node/version", "registry",
		},
		"cmd/dengbei-verify": {"chunkstore/digest", "registry/certificate", "registry/item", "registry/papers/reconciliation", "registry/timestamp", "registry/tlog"},

		// Outside the product: they start it, measure it or check its files, and nothing imports them.
		"deploy/...": {"deploy/bench/process", "deploy/bench/report", "deploy/e2e/network", "deploy/internal/netns", "deploy/internal/startup", "deploy/internal/synthetic", "deploy/internal/visitor", "node", "node/...", "chunkstore", "chunkstore/...", "registry", "registry/...", "replication", "replication/..."},
		"docs/...":   {},
	}
	for name, allowed := range nodeArrows() {
		if _, stricter := table[name]; !stricter {
			table[name] = allowed
		}
	}

	// These import nothing of ours, and are open to their whole tree; the last one to all trees.
	leaves := []string{"registry/internal/beijing", "registry/internal/checkbox", "registry/internal/clip", "node/internal/host/beijing", "node/internal/host/clip",
		"node/internal/host/stall", "node/internal/host/diskspace", "registry/internal/codepage",
		"node/internal/host/weburl", "node/durable"}
	for name, allowed := range table {
		table[name] = slices.Concat(allowed, leaves)
	}
	for _, leaf := range leaves {
		table[leaf] = nil
	}
	for name := range table { // any part of the node and its command line may word a message
		if below(name, "node") || strings.HasPrefix(name, "cmd/dengbei/") || name == "cmd/dengbei" {
			table[name] = append(table[name], "node/status/message")
		}
	}
	return table
}

// pkg is what `go list` says of one package, tests apart.
type pkg struct {
	ImportPath string
	Dir        string
	GoFiles    []string
	Imports    []string
	Deps       []string
}

// name returns the package's path below the module.
func (p pkg) name() string { return strings.TrimPrefix(p.ImportPath, module+"/") }

// root returns the module's directory.
func root(t *testing.T) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for {
		_, err := os.Stat(filepath.Join(dir, "go.mod"))
		if err == nil {
			return dir
		}
		up := filepath.Dir(dir)
		if !errors.Is(err, os.ErrNotExist) || up == dir {
			t.Fatalf("find go.mod above the test: %v", err)
		}
		dir = up
	}
}

// packages lists every package of the module.
func packages(t *testing.T) []pkg {
	t.Helper()
	if listed == nil {
		listed = listPackages(t)
	}
	return listed
}

// The module is listed and parsed once for all tests, which run in sequence.
var (
	listed []pkg
	parsed []source
)

func listPackages(t *testing.T) []pkg {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "list", "-json=ImportPath,Dir,GoFiles,Imports,Deps", "./...")
	cmd.Dir = root(t)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, stderr.String())
	}
	var all []pkg
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p pkg
		err := dec.Decode(&p)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("read go list: %v", err)
		}
		all = append(all, p)
	}
	if len(all) < 5 {
		t.Fatalf("go list gave %d packages: the rules would hold for nothing", len(all))
	}
	return all
}

// row returns the allowed imports of a package.
func row(table map[string][]string, name string) ([]string, bool) {
	if r, ok := table[name]; ok {
		return r, true
	}
	for pattern, r := range table {
		if matches(pattern, name) {
			return r, true
		}
	}
	return nil, false
}

func matches(pattern, name string) bool {
	tree, ok := strings.CutSuffix(pattern, "/...")
	return pattern == name || ok && strings.HasPrefix(name, tree+"/")
}

// checkArrows returns a sentence for each breach.
func checkArrows(table map[string][]string, all []pkg) []string {
	var out []string
	for _, p := range all {
		allowed, ok := row(table, p.name())
		if !ok {
			out = append(out, "package "+p.name()+" is in no row: add one to arrows in node/internal/archtest/arrows_test.go, with the arrows it "+
				"needs and the reason in the commit")
			continue
		}
		for _, i := range p.Imports {
			if !strings.HasPrefix(i, module+"/") {
				continue
			}
			target := strings.TrimPrefix(i, module+"/")
			if !slices.ContainsFunc(allowed, func(a string) bool { return matches(a, target) }) {
				out = append(out, p.name()+" imports "+target+": the arrow is not allowed; declare the small interface where it is used and "+
					"let node connect, or add the arrow to node/internal/archtest/arrows_test.go with a reason")
			}
		}
	}
	return out
}

func TestArrows(t *testing.T) {
	for _, breach := range checkArrows(arrows(), packages(t)) {
		t.Error(breach)
	}
}

// checkTrees returns a sentence for each import from one of the three trees into another.
func checkTrees(all []pkg) []string {
	tree := func(name string) string {
		top, _, _ := strings.Cut(name, "/")
		if top == "registry" || top == "chunkstore" || top == "replication" {
			return top
		}
		return ""
	}
	var out []string
	for _, p := range all {
		from := tree(p.name())
		for _, i := range p.Imports {
			target, ours := strings.CutPrefix(i, module+"/")
			if !ours || from == "" || target == "chunkstore/digest" || target == "node/durable" {
				continue
			}
			if to := tree(target); to != from {
				out = append(out, p.name()+" imports "+target+": "+from+" may import nothing of ours but itself, chunkstore/digest and node/durable")
			}
		}
	}
	return out
}

func TestTreesNeverMeet(t *testing.T) {
	for _, breach := range checkTrees(packages(t)) {
		t.Error(breach)
	}
}

// The rules must bite: each of these breaks exactly one.
func TestRulesFindBreaches(t *testing.T) {
	give := func(name string, imports ...string) []pkg {
		p := pkg{ImportPath: module + "/" + name, Imports: []string{"fmt"}}
		for _, i := range imports {
			p.Imports = append(p.Imports, module+"/"+i)
		}
		return []pkg{p}
	}
	for _, tt := range []struct {
		name          string
		give          []pkg
		arrows, trees int
	}{
		{"an allowed arrow", give("registry", "chunkstore/digest", "registry/tlog"), 0, 0},
		{"the wiring", give("node", "node/rpc", "registry/intake", "chunkstore"), 0, 0},
		{"a service to one below it", give("node/internal/accession/ingest", "node/internal/store/storage", "node/rpc"), 0, 0},
		{"a service to one above it", give("node/internal/store/storage", "node/internal/accession/ingest"), 1, 0},
		{"ingest to the query service", give("node/internal/accession/ingest", "node/internal/holdings/records"), 1, 0},
		{"a group to one above it", give("node/internal/accession/importer", "node/internal/access/viewer"), 1, 0},
		{"a service to the wiring", give("node/internal/disaster/recovery", "node"), 1, 0},
		{"a service to the fixtures of tests", give("node/internal/disaster/recovery", "node/internal/fixture"), 1, 0},
		{"an unknown package", give("registry/magic"), 1, 0},
		{"an arrow up", give("node/identity", "node/rpc"), 1, 0},
		{"registry to chunkstore", give("registry", "chunkstore/repository"), 1, 1},
		{"replication to registry", give("replication", "registry"), 1, 1},
		{"chunkstore to replication", give("chunkstore/archive", "replication/manifest"), 1, 1},
		{"chunkstore to node", give("chunkstore", "node/identity"), 1, 1},
		{"deploy, by its tree's row", give("deploy/e2e", "node/config"), 0, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := checkArrows(arrows(), tt.give); len(got) != tt.arrows {
				t.Errorf("checkArrows = %q; want %d", got, tt.arrows)
			}
			if got := checkTrees(tt.give); len(got) != tt.trees {
				t.Errorf("checkTrees = %q; want %d", got, tt.trees)
			}
		})
	}
}

package archtest

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// question is one that the code answers in one place.
type question struct {
	answer string            // what to call
	home   string            // the package that has the answer, if it is a whole one
	raw    []string          // methods and functions from which another answer could be made
	others map[string]string // files that may use them, with the other question that each asks
}

func whoHasACopy() question {
	return question{
		answer: "registry.Reader.CopyStandings",
		raw:    []string{"Receipts", "ReceiptHistory", "keyReceipt"},
		others: map[string]string{
			"registry/copy_standing.go": "the answer",
			"registry/query.go":         "the released accessors",
			"registry/revision.go":      "has a repository changed",
			"registry/loss_query.go":    "who may have files",

			"registry/apply_backup.go": "a rule under Apply",
			"registry/closure.go":      "a rule under Apply",
			"registry/event.go":        "a rule under Apply",
			"registry/guard_revert.go": "a rule under Apply",
			"registry/loss.go":         "a rule under Apply",
			"registry/surplus_copy.go": "a rule under Apply",

			"node/internal/custody/whereabouts/centres.go":    "who may have files",
			"node/internal/store/loss/holders.go":             "who may have files",
			"node/internal/store/orderhandoff/document.go":    "what has this centre signed",
			"node/internal/store/storage/holdings.go":         "what has this centre signed, and whom can it copy from",
			"node/internal/store/storage/surplus_copy.go":     "what has this machine signed before it gave its copy up",
			"node/internal/store/storage/borrowing.go":        "what has the caller signed",
			"node/internal/network/offsite/seeding_holder.go": "has a drive arrived",
			"node/internal/disaster/recovery/drill_report.go": "when was a backup first copied",
		},
	}
}

func whereIsAFile() question {
	return question{
		answer: "fetch.Fetcher",
		raw:    []string{"replication.Gather", "replication.FetchDocument"},
		others: map[string]string{
			"node/internal/store/fetch/fetch.go":       "the answer",
			"node/internal/disaster/recovery/drill.go": "does this one holder give all back",
			"deploy/bench/replication/holder.go":       "how fast is a transfer",
		},
	}
}

func whatIsAnItem() question {
	const in = "node/internal/"
	return question{
		answer: "itemlist.Current, or Lists.EachRegistered for what was certified",
		home:   in + "holdings/itemlist/",
		raw:    []string{"Lists.Each", "lists.Each", "Items.Each", "State.CorrectionsOf", "state.CorrectionsOf", "GetScanOf.GetOrdinals", "ConvertedItem"},
		others: map[string]string{
			in + "holdings/recordinfo/limits.go":     "which labels has a record; it lies below itemlist",
			in + "holdings/recordinfo/fonds.go":      "which fonds has a record",
			in + "holdings/recordinfo/kept_lists.go": "which labels had a destroyed record",

			"registry/lineage_scans.go": "whose is a scan; it lies below itemlist",
		},
	}
}

func isAnItemInForce() question {
	return question{
		answer: "registry.ItemInForce, ItemEnded or RemainingItems",
		home:   "registry/",
		raw:    []string{"ItemLeftOut", "rec.GetLeftOut", "record.GetLeftOut", "old.GetLeftOut", "Record.GetLeftOut", "GetRecord.GetLeftOut"},
		others: map[string]string{"node/console/internal/routine/disposal_items.go": "what does the due list say"},
	}
}

func doesOneSyncSuffice() question {
	return question{
		answer: "durable.TrySyncfs or durable.SyncfsSuffices",
		home:   "node/durable/",
		raw:    []string{"unix.Syncfs"},
		others: map[string]string{"deploy/bench/backup/main.go": "how long does the disk take"},
	}
}

// endName is [lastName], also for the call of a method.
func endName(x ast.Expr) string {
	if call, ok := x.(*ast.CallExpr); ok {
		x = call.Fun
	}
	return lastName(x)
}

// uses returns where a file's functions use what the answer is made from.
func (q question) uses(s source) (positions []string) {
	ast.Inspect(s.file, func(n ast.Node) bool {
		var name string
		switch n := n.(type) {
		case *ast.GenDecl:
			return n.Tok.String() != "const"
		case *ast.Ident:
			if !n.IsExported() {
				name = n.Name
			}
		case *ast.CallExpr:
			if sel, ok := n.Fun.(*ast.SelectorExpr); ok {
				name = sel.Sel.Name
				if !slices.Contains(q.raw, name) {
					name = endName(sel.X) + "." + name
				}
			}
		}
		if slices.Contains(q.raw, name) {
			positions = append(positions, s.fset.Position(n.Pos()).String())
		}
		return true
	})
	return positions
}

func TestEachQuestionHasOneAnswer(t *testing.T) {
	for _, q := range []question{whoHasACopy(), whereIsAFile(), whatIsAnItem(), isAnItemInForce(), doesOneSyncSuffice()} {
		for _, s := range sources(t) {
			switch uses := q.uses(s); {
			case q.home != "" && strings.HasPrefix(s.path, q.home):
			case len(uses) > 0 && q.others[s.path] == "":
				t.Errorf("%s: ask %s instead", strings.Join(uses, ", "), q.answer)
			case len(uses) > 0:
				delete(q.others, s.path)
			}
		}
		for path := range q.others {
			t.Errorf("%s needs no exception from %s", path, q.answer)
		}
	}

	counting := parse(t, "node/x.go", "package p; func copies() int { all, _ := state.Receipts(id); return len(all) }")
	if len(whoHasACopy().uses(counting)) != 1 {
		t.Error("a count of receipts is not noticed")
	}
}

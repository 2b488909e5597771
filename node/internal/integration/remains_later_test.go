package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/leftover"
	"dengbei/node/internal/custody/remains"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// destroyAsRelease06 has the whole record destroyed by an order without a list of submissions, and searches nothing.
func (c leftovers) destroyAsRelease06() *nodepb.Disposal {
	c.t.Helper()
	ctx := c.t.Context()
	x, r := c.DestructionOf(c.t, c.rec)
	must(c.t, errorOf(x.Prepare(ctx, r)))
	must(c.t, c.Storage.Rewrite(ctx, r.GetId(), func(w *storage.Rewriter) error {
		order, surplus, err := x.OrderFor(ctx, r, w)
		if err != nil {
			return err
		}
		return w.ReleaseAndDelete(ctx, surplus, func(m *registrypb.Manifest) error { return x.Register(ctx, order, m) })
	}))
	return &nodepb.Disposal{Id: fmt.Sprintf("%x", x.ID)}
}

// newExpired returns a centre whose record has these files, and is due as a whole.
func newExpired(t *testing.T, files map[string]string) leftovers {
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	rec := c.Listed("", files, intake.Element{Name: "年度", Value: "2001"}, intake.Element{Name: "保管期限", Value: "10年"})
	return leftovers{purging{c.Centre, t, rec}, c}
}

func (c leftovers) lastOrder() *registrypb.Release {
	orders, err := c.Ledger.State().Releases(c.rec.GetRepository())
	must(c.t, err)
	return orders[len(orders)-1]
}

func TestAnOrderOfRelease06IsSearchedOnce(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newExpired(t, map[string]string{"A.txt": "三号高地", "B.txt": "周一开会", "格式.xsd": "<schema/>"})
	own := c.returned(map[string]string{"A.txt": "三号高地"})
	mixed := c.returned(map[string]string{"抄件.txt": "三号高地", "工资.txt": "另一件档案"})
	unrelated := c.returned(map[string]string{"A.txt": "别的正文", "格式.xsd": "<schema/>"})
	c.Catalogued(t)
	d := c.destroyAsRelease06()
	if files := c.filesWith("三号高地"); len(files) != 2 || strings.Contains(c.certificate(d), "data-outcome") {
		t.Fatalf("before the search the text is in %v, and the certificate is:\n%s", files, c.certificate(d))
	}

	c.searchAgain()
	paper := c.certificate(d)
	c.wantLine(paper, "erased", receiptOf(own))
	c.wantLine(paper, "found", receiptOf(mixed))
	c.wantLine(paper, "stays", "著录信息")
	if files := c.filesWith("三号高地"); len(files) != 1 || strings.Contains(paper, receiptOf(unrelated)) || c.State(t, unrelated).Freed {
		t.Errorf("the text is in %v; want it only beside other content, and the unrelated submission left alone:\n%s", files, paper)
	}

	must(t, c.decide(mixed, "refuse"))
	c.searchAgain()
	c.wantLine(c.certificate(d), "clear", "待检区")
	applied := c.Ledger.State().Applied()
	if c.searchAgain(); c.Ledger.State().Applied() != applied {
		t.Error("the order is searched again after a start")
	}
}

func TestAnOrderWhoseFilesAreUnknownSaysSo(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newExpired(t, map[string]string{"A.txt": "三号高地"})
	returned := c.returned(map[string]string{"抄件.txt": "三号高地"})
	d := c.destroyAsRelease06() // before the catalogue has its files
	own, err := digest.FromBytes(digest.SHA256, c.rec.GetSubmission())
	must(t, err, c.Quarantine.Erase(own))

	c.searchAgain()
	c.wantLine(c.certificate(d), "unsearched", "待检区")
	if c.State(t, returned).Freed {
		t.Error("a submission is deleted on a guess")
	}
}

func TestASubmissionThatArrivesWhileAPaperIsOpenIsAppended(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	early := c.returned(withChanges(map[string]string{"D.txt": "尚未移交的一件"}))
	c.purgeFirstItem()
	job, first := c.Remains.Job(), c.show().GetSearches()[0].String()
	search := func() { must(t, errorOf(job.Run(t.Context()))) }

	late := c.waiting(servicetest.Zipped(t, map[string]string{"甲.txt": "三号高地", "乙.txt": "别的"}))
	neighbour := c.waiting(map[string]string{"B.txt": "周一开会"})
	search()
	v := c.show()
	if len(v.GetSearches()) != 2 || v.GetSearches()[0].String() != first || len(v.GetOpenPlaces()) != 2 || strings.Contains(c.report(), receiptOf(neighbour)) {
		t.Fatalf("the purge is %v; want the late submission in a second search", v)
	}
	c.wantLine(c.report(), "found", receiptOf(late))
	if _, report := c.shows(late); !report {
		t.Error("the late submission is withheld, so no two officers can answer its question")
	}

	must(t, c.decide(early, "refuse"), c.decide(late, "return"))
	search()
	must(t, c.decide(late, "refuse"))
	search()
	c.wantLine(c.report(), "erased", receiptOf(late))

	time.Sleep(2 * time.Millisecond) // papers have milliseconds
	afterwards := c.waiting(map[string]string{"再抄.txt": "三号高地"})
	search()
	c.searchAgain()
	if c.show().GetState() != "done" || strings.Contains(c.report(), receiptOf(afterwards)) {
		t.Errorf("the purge is %v; want a finished paper to stay as it is", c.show())
	}
}

func TestAPaperThatAwaitsACopyGetsLaterSubmissions(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	d := c.disposals.Destroy(servicetest.ItemID(c.rec, 1))
	job := c.remainsAt(c.ServerID, c.Quarantine, true).Job()
	must(t, errorOf(job.Run(t.Context())))

	late := c.returned(map[string]string{"抄件.txt": "三号高地"})
	must(t, errorOf(job.Run(t.Context())))
	c.wantLine(c.certificate(d), "freed", receiptOf(late))
	if files := c.filesWith("三号高地"); len(files) > 0 {
		t.Errorf("the text is in %v", files)
	}
}

func TestAPurgeIsFinishedAfterMoreSubmissionsThanItsOrderCanName(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	var last digest.Digest
	for i := range 102 {
		last = c.Submitted(t, intake.Record{Title: "布防方案等"}, map[string]string{fmt.Sprint(i, ".txt"): "三号高地"})
		must(t, c.Pipeline.SetState(last, func(s *intake.State) error {
			s.Phase, s.Reasons = intake.Refused, []intake.Reason{{Text: "重复"}}
			return nil
		}))
	}
	mixed := c.returned(map[string]string{"抄件.txt": "三号高地", "工资.txt": "另一件档案"})

	c.purgeFirstItem()
	c.wantLine(c.report(), "erased", receiptOf(last))
	if title, report := c.shows(mixed); title || report || len(c.show().GetOpenPlaces()) != 1 {
		t.Errorf("title shown: %t, report: %t; the open places are %v", title, report, c.show().GetOpenPlaces())
	}

	must(t, c.decide(mixed, "refuse"))
	c.searchAgain()
	c.wantLine(c.report(), "clear", "待检区")
	if files := slices.Concat(c.filesWith("三号高地"), c.filesWith("布防方案")); len(files) > 0 || c.show().GetState() != "done" {
		t.Errorf("the purge is %s, and has left %v", c.show().GetState(), files)
	}
}

// remainsAt returns the search of a server with some quarantine. It shares the centre's other stores.
func (c leftovers) remainsAt(server string, q *intake.Quarantine, awaitsCopies bool) *remains.Service {
	return remains.New(remains.Config{
		Node: c.Config, ServerID: server, Keys: c.Keys, Ledger: c.Ledger, Repositories: c.Repos, Lists: c.Lists, Index: c.ItemIndex,
		ScanText: c.ScanText, Quarantine: q, ForgetInPlans: c.Imports.ForgetDeleted,
		AwaitsCopies: func(context.Context, *registrypb.Release) (bool, error) { return awaitsCopies, nil },
		Leftovers: leftover.New(leftover.Config{
			Centre: c.Config.Centre, ServerID: server, Keys: c.Keys, Ledger: c.Ledger, Repositories: c.Repos, Lists: c.Lists,
			Exclusions: c.Exclusions, Quarantine: q,
		}),
	})
}

func TestANewServerNamesTheOldOneThatHadRemains(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, hadRemains := range map[string]bool{"with remains": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newLeftovers(t, threeItems())
			if hadRemains {
				c.waiting(map[string]string{"抄件.txt": "三号高地", "工资.txt": "另一件档案"})
			}
			c.purgeFirstItem()
			first := c.show().GetSearches()[0].String()

			empty, err := intake.OpenQuarantine(t.TempDir())
			must(t, err)
			defer empty.Close()
			for range 2 {
				must(t, c.remainsAt("330000-2", empty, false).Search(t.Context(), c.lastOrder()))
			}

			v, wantSearches := c.show(), 1
			if hadRemains {
				wantSearches = 2
				c.wantLine(c.report(), "former", c.ServerID)
			}
			if strings.Contains(c.report(), "请销毁其磁盘") != hadRemains {
				t.Errorf("the old server is among what people must destroy: %t", !hadRemains)
			}
			if v.GetState() != "done" || len(v.GetSearches()) != wantSearches || v.GetSearches()[0].String() != first {
				t.Errorf("the purge is %v; want it done, with %d searches", v, wantSearches)
			}
		})
	}
}

func TestAPurgeRemovesWhatAViewerOrAnOfflineSetHasLeft(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	mark, crashed := datadir.OfflineMedium.Path(c.Config), time.Now().Add(-time.Hour)
	for path, text := range map[string]string{
		datadir.ViewerWork.Path(c.Config, "worker", "document"): "三号高地", datadir.OfflineWork.Path(c.Config, "system", "state"): "三号高地", mark: "{}",
	} {
		must(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, crashed, crashed))
	}

	c.purgeFirstItem()
	c.wantLine(c.report(), "clear", "未写完的离线备份")
	if _, err := os.Stat(mark); err != nil || len(c.filesWith("三号高地")) > 0 {
		t.Errorf("the text is in %v; the mark of the unfinished medium: %v", c.filesWith("三号高地"), err)
	}
}

func TestADeletionErasesItsItemsFromThePlansOfImports(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for _, tt := range []struct {
		name, want string
		remove     func(*holdings, *registrypb.Record)
	}{
		{"purge", "planned 0/1/3/0 after_deletion:2 after_deletion:3 after_deletion:4", func(h *holdings, rec *registrypb.Record) {
			h.FinishPurge(h.t, h.Block(h.t, rec.GetNumber()))
			must(h.t, errorOf(h.Purge.Jobs()[1].Run(h.t.Context())))
		}},
		{"disposal", "planned 0/3/1/0 after_deletion:2", func(h *holdings, rec *registrypb.Record) {
			servicetest.NewItemDisposal(h.t, h.Centre).Destroy(servicetest.ItemID(rec, 1))
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			h := newHoldings(t, 4, servicetest.Waiting(0))
			h.register()
			h.changeTerms()
			h.plan("")
			unapproved := h.id
			h.plan("")
			h.start()
			h.run()
			h.awaitLists()
			if plan, err := os.ReadFile(h.Config.Path("imports", unapproved, "plan.db")); !strings.Contains(string(plan), "题名1号") {
				t.Fatalf("the other plan does not have the title: %v", err)
			}

			records := h.records()
			tt.remove(h, records[slices.IndexFunc(records, func(r *registrypb.Record) bool { return h.codesOf(r)[0] == holdingCode(1) })])
			h.wantNowhere("题名1号", holdingCode(1))
			h.id = unapproved
			h.want(tt.want)
		})
	}
}

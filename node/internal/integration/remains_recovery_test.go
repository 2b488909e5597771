package integration

import (
	"os"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// putUnreadableSearch registers a search after the last order that no key of the centre opens.
func (c leftovers) putUnreadableSearch() {
	order := c.lastOrder()
	earlier, errEarlier := c.Ledger.State().RemainsSearches(order)
	sealed, err := c.Keys.SealHidden(c.Ledger.State(), keyring.Hidden{})
	must(c.t, errEarlier, err)

	sealed[len(sealed)-1]++
	c.Propose(c.t, &registrypb.Command{Kind: &registrypb.Command_PutRemainsSearch{PutRemainsSearch: &registrypb.RemainsSearch{
		Authority: c.Config.Centre, Repository: order.GetRepository(), ManifestSequence: order.GetManifestSequence(),
		Number: uint32(len(earlier)), Sealed: sealed,
	}}})
}

// newQuarantine returns that of a recovered server, which knows some returned submissions from the audit log.
func (c leftovers) newQuarantine(returned ...digest.Digest) *intake.Quarantine {
	q, err := intake.OpenQuarantine(c.t.TempDir())
	must(c.t, err)
	c.t.Cleanup(func() { must(c.t, q.Close()) })

	at := time.UnixMilli(c.rec.GetReceivedAtMillis()).UTC()
	for _, id := range returned {
		must(c.t, q.PutHistory(intake.State{
			Summary:   intake.Summary{ID: id, Phase: intake.Returned, Registrant: "330000/unit", Authority: "330000", ReceivedAt: at, ChangedAt: at},
			DecidedBy: "registrar", Reasons: []intake.Reason{{Record: -1, Text: "不详"}},
		}))
	}
	return q
}

func TestAPurgeReportNamesTheMissingKey(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	waiting := c.waiting(map[string]string{"抄件.txt": "三号高地", "工资.txt": "另一件档案"})
	c.purgeFirstItem()
	wantOnlyTheKey := func(what string) {
		t.Helper()
		v, report := c.show(), c.report()
		if v.GetState() != "open" || len(v.GetOpenPlaces()) != 1 || v.GetOpenPlaces()[0].GetKind() != "missing_key" {
			t.Errorf("without %s the purge is %v; want it open for the key alone", what, v)
		}
		if !strings.Contains(report, "缺少密钥") || strings.Contains(report, "文件已丢失") || strings.Contains(report, "文件已无法读取") {
			t.Errorf("without %s the report must blame the key, and no files:\n%s", what, report)
		}
	}

	// The old server may have finished in the search that cannot be read, so a new one registers nothing against it.
	must(t, c.decide(waiting, "refuse"), c.Quarantine.Erase(waiting))
	c.putUnreadableSearch()
	must(t, c.remainsAt("330000-2", c.newQuarantine(), false).Search(t.Context(), c.lastOrder()))
	wantEqual(t, "a former server is named", strings.Contains(c.report(), `data-outcome="former"`), false)
	c.searchAgain()
	wantOnlyTheKey("one search")

	must(t, os.Remove(c.Config.Path("keys", "sealing.key")))
	c.ReloadKeys(t)
	wantOnlyTheKey("the order")
	wantEqual(t, "the report finds no other record", strings.Contains(c.report(), "<p>无</p>"), false)
}

func TestARecoveryBringsNoErasedSubmissionBack(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newExpired(t, map[string]string{"A.txt": "三号高地"})
	own := c.returned(map[string]string{"A.txt": "三号高地"})
	mixed := c.returned(map[string]string{"抄件.txt": "三号高地", "工资.txt": "另一件档案"})
	unrelated := c.returned(map[string]string{"B.txt": "别的正文"})
	d := c.Destroyed(t, c.rec) // before the catalogue has its files, which a rebuilt one lacks too
	must(t, c.decide(mixed, "refuse"))
	c.searchAgain()
	signed := c.certificate(d)

	q := c.newQuarantine(own, mixed, unrelated)
	recovered := c.remainsAt("330000-2", q, false)
	must(t, errorOf(recovered.Job().Run(t.Context())), recovered.EraseRestored())
	if paper := c.certificate(d); paper != signed {
		t.Errorf("the finished certificate has gained %s", fixture.AddedLines(t, signed, paper))
	}
	if left := q.List(intake.Filter{}); len(left) != 1 || left[0].ID != unrelated {
		t.Errorf("the new quarantine has %v; want only the unrelated submission", left)
	}

	c.putUnreadableSearch()
	if paper := c.certificate(d); !strings.Contains(paper, "缺少密钥") || !strings.Contains(paper, "尚有副本未确认销毁") {
		t.Errorf("with a search that cannot be opened, the certificate must be open for the key:\n%s", paper)
	}
}

func TestARecoveryListsABlockedSubmission(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	rec := c.RegisteredRecords(t, "三号高地")[0]
	id, err := digest.FromBytes(digest.SHA256, rec.GetSubmission())
	must(t, err)
	block := c.Block(t, rec.GetNumber())

	must(t, c.Quarantine.Erase(id), c.Ingest.RestoreHistory(t.Context()))
	if sub, _ := c.Quarantine.Summary(id); sub.Phase != intake.Registered || sub.Files != 1 || c.Ingest.NotBlocked(id) == nil {
		t.Errorf("the submission is %+v; want it registered, and still blocked", sub)
	}

	c.FinishPurge(t, block)
	must(t, c.Quarantine.Erase(id), c.Ingest.RestoreHistory(t.Context()))
	_, here := c.Quarantine.Summary(id)
	wantEqual(t, "it comes back after its purge", here, false)
}

package remains

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/leftover"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// What came of the search in a store. The values are public: add, never rename.
const (
	isClear    = "clear" // it was searched, and has nothing
	found      = leftover.Found
	erased     = leftover.Erased // a step has taken the record out, and nothing has searched afterwards
	unsearched = "unsearched"
	stays      = "stays"  // as it is declared
	former     = "former" // of a server that has left before its search was finished
)

// Parts of stores that a disposal leaves. Their names are public too.
const (
	descriptions = "descriptions" // of submissions without files
	entries      = "entries"      // of the items that are destroyed without their record
)

// patience is how long a first search gives the index and running work to follow an order, before it registers that they have something.
const patience = 3 * time.Second

// deletion is an order while its stores are searched.
type deletion struct {
	order       *registrypb.Release
	list        *leftover.List
	whole, cut  []*registrypb.Record     // that it takes, and that lose items
	submissions map[digest.Digest]string // outcomes of those on the list
}

// A searcher takes a deletion out of a store as far as it may, and returns the outcome.
type searcher func(context.Context, *deletion) (string, error)

// searcherOf returns how a store is searched after a purge or a disposal, or nil if it is not on the papers.
func (s *Service) searcherOf(d datadir.Declaration, purge bool) (searcher, error) {
	how := d.Disposal
	if purge {
		how = d.Purge
	}
	always := func(outcome string) searcher {
		return func(context.Context, *deletion) (string, error) { return outcome, nil }
	}

	switch {
	case d.Purge == datadir.NoContent, d.Holds == datadir.Digests, how == datadir.ByOrder:
		return nil, nil
	case d.Store == datadir.Quarantine:
		return s.searchQuarantine, nil
	case d.Store == datadir.RecognisedText:
		return s.searchText, nil
	case d.Store == datadir.ItemIndex:
		return s.searchIndex, nil
	case d.Store == datadir.ImportPlans:
		return s.searchPlans, nil
	case how == datadir.Temporary:
		return func(_ context.Context, x *deletion) (string, error) { return s.searchFiles(d, x) }, nil
	case how == datadir.Stays:
		return always(stays), nil
	case purge && (how == datadir.Erased || how == datadir.Removed): // by every centre, before it confirms
		return always(erased), nil
	}
	return nil, fmt.Errorf("nothing searches %s after a deletion", d.Store)
}

// searchStores returns what differs from the known outcomes, and whether nothing is found any more. A submission that is gone may come again
// while the paper is open.
func (s *Service) searchStores(ctx context.Context, order *registrypb.Release, list *leftover.List, known map[string]string, paperOpen bool) (
	changes *nodepb.PlaceSearch, done bool, _ error) {
	x, err := s.begin(order, list)
	if err != nil {
		return nil, false, err
	}

	changes, done = &nodepb.PlaceSearch{}, true
	note := func(to *[]*nodepb.SearchedPlace, name, outcome string) {
		if done = done && outcome != found; outcome != known[name] {
			*to = append(*to, &nodepb.SearchedPlace{Name: name, Outcome: outcome})
		}
	}
	for _, id := range list.IDs() {
		if number := intake.ReceiptNumber(id.Hex()); paperOpen || isOpen(known, number) {
			note(&changes.Submissions, number, x.submissions[id])
		}
	}

	deadline := time.Now().Add(patience)
	for _, d := range datadir.Declarations() {
		look, err := s.searcherOf(d, isPurge(order))
		if err != nil {
			return nil, false, err
		}
		if look == nil || !isOpen(known, string(d.Store)) {
			continue
		}

		outcome, err := look(ctx, x)
		mayFollow := len(known) == 0 && d.Store != datadir.Quarantine
		for mayFollow && outcome == found && err == nil && ctx.Err() == nil && time.Now().Before(deadline) {
			job.Sleep(ctx, 100*time.Millisecond)
			outcome, err = look(ctx, x)
		}
		if err != nil {
			return nil, false, fmt.Errorf("search %s: %w", d.Store, err)
		}
		note(&changes.Places, string(d.Store), outcome)
	}

	if !isPurge(order) {
		note(&changes.Places, descriptions, stays)
	}
	if len(x.cut) > 0 {
		note(&changes.Places, entries, stays)
	}
	if !isOpen(known, string(datadir.ImportPlans)) { // the data directory may have been put back
		_, err = s.searchPlans(ctx, x)
	}
	return changes, done, errors.Join(err, ctx.Err())
}

// begin settles the submissions on an order's list, and looks up its records.
func (s *Service) begin(order *registrypb.Release, list *leftover.List) (x *deletion, err error) {
	x = &deletion{order: order, list: list}
	if x.submissions, err = s.c.Leftovers.Settle(list, isPurge(order)); err != nil {
		return nil, err
	}

	for _, seq := range slices.Concat(order.GetRecords(), order.GetItemRecords()) {
		rec, err := s.c.Ledger.State().RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		if slices.Contains(order.GetRecords(), seq) {
			x.whole = append(x.whole, rec)
		} else {
			x.cut = append(x.cut, rec)
		}
	}
	return x, nil
}

func (s *Service) searchQuarantine(_ context.Context, x *deletion) (string, error) {
	for _, rec := range slices.Concat(x.whole, x.cut) { // a registration frees the files, unless that has failed
		id, err := digest.FromBytes(digest.SHA256, rec.GetSubmission())
		if err != nil {
			return "", err
		}
		if own, _ := s.c.Quarantine.Summary(id); own.Phase == intake.Registered && !own.Freed {
			if err := s.c.Quarantine.Free(id); err != nil {
				return "", err
			}
		}
	}

	switch {
	case slices.Contains(slices.Collect(maps.Values(x.submissions)), found):
		return found, nil
	case x.list.Unsearched:
		return unsearched, nil
	}
	return isClear, nil
}

func (s *Service) searchText(ctx context.Context, x *deletion) (string, error) {
	for _, rec := range x.whole {
		if err := s.c.ScanText.RemoveRecord(rec.GetNumber()); err != nil {
			return "", err
		}
	}

	outcome := isClear
	for _, rec := range x.cut {
		if !s.c.ScanText.Has(rec.GetNumber()) {
			continue
		}

		var unneeded scantext.Unneeded
		err := s.c.Lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
			unneeded.Add(c.Item, c.Destroyed())
			return nil
		})
		if err != nil { // nobody can tell whose pages they are
			outcome = unsearched
		} else if err := s.c.ScanText.RemoveFiles(rec.GetNumber(), unneeded.Files()); err != nil {
			return "", err
		}
	}
	return outcome, nil
}

func (s *Service) searchIndex(ctx context.Context, x *deletion) (string, error) {
	for _, rec := range x.cut {
		if err := s.c.Index.DropText(ctx, rec.GetSeq(), registry.DestroyedItems(rec)); err != nil {
			return "", err
		}
	}
	if more, err := s.c.Index.RenewKeys(ctx); more || err != nil { // the index's own job goes on with it
		return found, err
	}
	for _, rec := range x.whole {
		if holds, err := s.c.Index.Holds(ctx, rec.GetSeq()); holds || err != nil {
			return found, err
		}
	}

	if s.c.Index.MayKeepCopies() {
		return unsearched, nil
	}
	return isClear, nil
}

// searchPlans reads all plans, which serves every order up to now.
func (s *Service) searchPlans(ctx context.Context, x *deletion) (string, error) {
	if x.order.GetReleasedAtMillis() < s.plansSearchedAtMillis {
		return isClear, nil
	}

	now := s.c.Ledger.State().NowMillis()
	if done, err := s.c.ForgetInPlans(ctx); !done || err != nil {
		return found, err
	}
	s.plansSearchedAtMillis = now
	return isClear, nil
}

// searchFiles looks at a store whose files nothing can tell apart. Work that began after the order cannot have read the content, so only
// older files count. Of a temporary store, it deletes those that a crash has left.
func (s *Service) searchFiles(d datadir.Declaration, x *deletion) (string, error) {
	outcome, ordered := isClear, time.UnixMilli(x.order.GetReleasedAtMillis())
	err := s.eachFile(d, func(path string, modified time.Time) error {
		switch {
		case modified.Before(s.started) && time.Since(modified) > time.Minute: // the clock may have been set back since the start
			return os.RemoveAll(path)
		case modified.Before(ordered):
			outcome = found
		}
		return nil
	})
	return outcome, err
}

// eachFile visits the files of a store. It stays out of the repositories, which may have millions.
func (s *Service) eachFile(d datadir.Declaration, visit func(path string, modified time.Time) error) error {
	dir := s.c.Node.DataDir
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if entry != nil && entry.IsDir() && name != "." && !d.MayLieIn(name) {
			return fs.SkipDir
		}
		if errors.Is(err, fs.ErrPermission) { // such as lost+found, into which the node has written nothing
			return nil
		}
		if err != nil || entry.IsDir() {
			return err
		}

		if owner, _ := datadir.DeclarationOf(name); owner.Store != d.Store {
			return nil
		}
		info, err := entry.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		return visit(filepath.Join(dir, filepath.FromSlash(name)), info.ModTime())
	})
}

package retrieval

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/store/fetch"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// suppliedAtOnce is for how many records a restore fetches ahead what is not here.
const suppliedAtOnce = 64

// prefetcher brings back packs that this centre's repositories lack, before a restore comes to them: from carriers that are loaded, then from all
// holders at once. It is for one restore. What it does not get is asked for once more when it is read, and named if it cannot be had.
type prefetcher struct {
	service *Service
	lacking map[string]map[chunkstore.Name]manifest.File // by repository
}

func (s *Service) newPrefetcher() *prefetcher {
	return &prefetcher{service: s, lacking: map[string]map[chunkstore.Name]manifest.File{}}
}

// of returns the registered packs that are not in a repository.
func (s *prefetcher) of(ctx context.Context, own *storage.Repository) (map[chunkstore.Name]manifest.File, error) {
	if known, ok := s.lacking[own.ID]; ok {
		return known, nil
	}
	set, _, err := s.service.repos.RegisteredSet(ctx, own.ID)
	if err != nil {
		return nil, err
	}
	out := map[chunkstore.Name]manifest.File{}
	for f := range set.Files() {
		name, err := chunkstore.ParseName(f.Name)
		if err != nil || name.Kind != chunkstore.Pack {
			continue
		}
		if _, err := own.Files.Stat(name); errors.Is(err, fs.ErrNotExist) {
			out[name] = f
		}
	}
	s.lacking[own.ID] = out
	return out, nil
}

// needed calls f with the content of a record that only packs have which are not here.
func (s *prefetcher) needed(ctx context.Context, rec *registrypb.Record, f func(own *storage.Repository, pack manifest.File, blob int64,
	path string)) error {
	own, err := s.service.repos.Readable(ctx, rec.GetRepository())
	if err != nil {
		return err
	}
	lacking, err := s.of(ctx, own)
	if err != nil || len(lacking) == 0 {
		return err
	}
	snapshot, err := digest.Parse(rec.GetSnapshot())
	if err != nil {
		return err
	}
	at, err := restore.Find(ctx, own.Repo, snapshot, snapshotpath.BagOf(rec))
	if err != nil || at.Subtree == nil {
		return err
	}
	return restore.Walk(ctx, own.Repo, *at.Subtree, func(path string, node *repository.Node, err error) error {
		if err != nil {
			return nil //nolint:nilerr // the restore names it
		}
		for _, id := range node.Content {
			places := own.Repo.Locate(repository.DataBlob, id)
			if len(places) == 0 || slices.ContainsFunc(places, func(l repository.Location) bool { _, ok := lacking[l.Pack]; return !ok }) {
				continue
			}
			f(own, lacking[places[0].Pack], places[0].Blob.PlainBytes(), path)
		}
		return nil
	})
}

// bring fetches what records need and this centre does not have.
func (s *prefetcher) bring(ctx context.Context, records []*registrypb.Record) {
	want := map[string]map[string]manifest.File{}
	for _, rec := range records {
		err := s.needed(ctx, rec, func(own *storage.Repository, pack manifest.File, _ int64, _ string) {
			if want[own.ID] == nil {
				want[own.ID] = map[string]manifest.File{}
			}
			want[own.ID][pack.Name] = pack
		})
		if err != nil && ctx.Err() == nil {
			s.service.log.Warn("what a restore needs is fetched when it is read", "number", rec.GetNumber(), "err", err)
		}
	}
	for id, files := range want {
		maps.DeleteFunc(s.lacking[id], func(name chunkstore.Name, _ manifest.File) bool { // what does not come now is asked for when it is read
			_, asked := files[name.String()]
			return asked
		})
		if err := s.fetch(ctx, id, files); err != nil && ctx.Err() == nil {
			s.service.log.Warn("not all that a restore needs could be fetched ahead", "repository", id, "err", err)
		}
	}
}

func (s *prefetcher) fetch(ctx context.Context, id string, files map[string]manifest.File) error {
	svc := s.service
	store, err := svc.holdings.Store(id, false)
	if err != nil {
		return err
	}

	result, err := svc.repos.Fetcher.Files(ctx, fetch.Request{
		Repository: id, Files: slices.Collect(maps.Values(files)), Store: store, OnBytes: svc.repos.Early.Requested.Arrived,
		OnFile: func(source string, f manifest.File) {
			svc.repos.Healer.Note(ctx, storage.Healed{Repository: id, File: f.Name, Source: source})
		},
	})
	return errors.Join(err, result.Cause)
}

// plan says where the content of records lies.
func (s *prefetcher) plan(ctx context.Context, records []uint64, p *nodepb.RestorePlan) error {
	repositories := map[string]bool{}
	for _, seq := range records {
		rec, err := s.service.ledger.State().RecordBySeq(seq)
		if err != nil {
			return err
		}
		err = s.needed(ctx, rec, func(own *storage.Repository, _ manifest.File, blob int64, path string) {
			if strings.HasPrefix(path, "/"+BagPayload) {
				repositories[own.ID] = true
				p.ElsewhereBytes += uint64(blob)
			}
		})
		if err != nil {
			return err
		}
	}
	p.ElsewhereBytes = min(p.GetElsewhereBytes(), p.GetSizeBytes())
	p.HereBytes = p.GetSizeBytes() - p.GetElsewhereBytes()
	for id := range repositories {
		r, err := s.service.ledger.State().Repository(id)
		if err != nil {
			return err
		}
		centres, err := s.service.repos.Fetcher.Centres(r)
		if err != nil {
			return err
		}
		p.Holders = append(p.Holders, centres.All()...)
		for _, c := range s.service.repos.Fetcher.Carriers(id) {
			p.Carriers = append(p.Carriers, c.Number)
		}
	}
	slices.Sort(p.GetHolders())
	p.Holders = slices.Compact(p.GetHolders())
	slices.Sort(p.GetCarriers())
	return nil
}

// whoMayHave says where somebody can look for a record that could not be given out whole.
func (s *Service) whoMayHave(number string, lost bool) []string {
	rec, err := s.ledger.State().RecordByNumber(number)
	if err != nil {
		return nil
	}
	var ask []string
	if all, err := s.offsite.CarrierIndex(); err == nil {
		for _, c := range all.Entries() {
			if c.Holds() && c.Repository == rec.GetRepository() && c.From.Manifest <= rec.GetManifestSequence() &&
				rec.GetManifestSequence() <= c.To.Manifest {
				ask = append(ask, fmt.Sprintf("carrier %s (%s), written on %s: load it and try again", c.Number, c.Place,
					c.Written.In(time.Local).Format(time.DateOnly)))
			}
		}
	}
	if lost {
		ask = append(ask, fmt.Sprintf("registrant %s, who can hand the same content in again", rec.GetRegistrant()))
	}
	return ask
}

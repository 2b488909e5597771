package loss

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/fetch"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

// survey works out what the set is to have, and fetches what is not here.
func (r *round) survey(ctx context.Context) error {
	if err := r.Repositories.Fetcher.TakeRegistered(ctx, r.repository, r.store); err != nil {
		return err
	}

	if err := r.readManifests(ctx); err != nil {
		return err
	}
	if len(r.skipped) > 0 {
		if err := r.addUnlisted(ctx); err != nil {
			return err
		}
	}

	var err error
	if r.withheld, err = r.Repositories.Withheld(r.id); err != nil {
		return err
	}
	search, err := r.searchesLost()
	if err != nil {
		return err
	}
	if search {
		if err := r.addReturned(ctx); err != nil {
			return err
		}
	}
	if err := r.fetchAbsent(ctx, search); err != nil {
		return err
	}
	return r.findReturned(ctx)
}

// readManifests follows the chain to the first document that no centre gives, and takes from the later ones what they add and release.
func (r *round) readManifests(ctx context.Context) error {
	chain, err := r.Ledger.State().ManifestChain(r.id, r.head.GetSequence())
	if err != nil {
		return err
	}

	r.files, r.released = map[string]manifest.File{}, map[string]bool{}
	var followed []manifest.Document
	for _, m := range chain {
		doc, ok, err := r.document(ctx, m)
		if err != nil {
			return err
		}
		if !ok {
			r.missing = append(r.missing, filestore.DocumentName(digestOf(m)))
		}
		if len(r.missing) == 0 {
			followed, r.baseSequence = append(followed, doc), m.GetSequence()
		} else {
			r.skipped = append(r.skipped, m)
		}

		for _, name := range doc.Released {
			delete(r.files, name)
			r.released[name] = true
		}
		for _, f := range doc.Added {
			r.files[f.Name] = f
			delete(r.released, f.Name)
		}
	}

	r.base, err = manifest.Apply(manifest.Set{}, followed...)
	return err
}

// document returns a manifest from this disk or from a holder. ok is false if none gave it.
func (r *round) document(ctx context.Context, m *registrypb.Manifest) (doc manifest.Document, ok bool, err error) {
	text, ok, err := r.text(ctx, digestOf(m))
	if err != nil {
		return doc, false, fmt.Errorf("manifest %d: %w", m.GetSequence(), err)
	}
	if !ok {
		return doc, false, nil
	}

	doc, err = manifest.Parse(text)
	return doc, err == nil, err
}

// text returns any document from this disk or from elsewhere.
func (r *round) text(ctx context.Context, d digest.Digest) (text []byte, ok bool, err error) {
	text, err = r.Documents.Get(r.id, d)
	if !errors.Is(err, fs.ErrNotExist) && !filestore.IsDamaged(err) {
		return text, err == nil, err
	}

	doc, result, err := r.Repositories.Fetcher.Document(ctx, r.id, d)
	ok = doc.Source != ""
	r.fetched, r.unasked = r.fetched || ok, r.unasked || len(result.Silent) > 0
	return doc.Text, ok, err
}

// addUnlisted adds the files that lost manifests may have brought: what this centre or a holder has beyond all documents.
func (r *round) addUnlisted(ctx context.Context) error {
	records, err := r.keptRecords(ctx)
	if err != nil {
		return err
	}
	snapshots, err := r.namedSnapshots()
	if err != nil {
		return err
	}

	own, err := unlisted(ctx, r.store, r.isKnown)
	if err != nil {
		return err
	}
	add := func(files []manifest.File) {
		for _, f := range files {
			// Another snapshot was never registered, or was cut off by a revert.
			if !r.isKnown(f.Name) && (!strings.HasPrefix(f.Name, "snapshots/") || snapshots[f.Name]) {
				r.files[f.Name] = f
			}
		}
	}
	add(own)
	held, err := r.unlistedAtHolders(ctx)
	if err != nil {
		return err
	}
	add(held)

	return r.addReports(ctx, records)
}

func (r *round) isKnown(name string) bool {
	_, ok := r.files[name]
	return ok || r.released[name]
}

// namedSnapshots returns the snapshots that the skipped manifests have brought, by the registry. An order among them may be the
// lost one. The snapshots that it has replaced stay only if they exist and it can be repeated: they lead to what it has destroyed.
func (r *round) namedSnapshots() (map[string]bool, error) {
	names := map[string]bool{}
	for _, m := range r.skipped {
		names["snapshots/"+m.GetSnapshot()] = true
	}

	orders, err := r.Ledger.State().ReleasesAfter(r.id, r.skipped[0].GetSequence()-1)
	repeatable, errRepeat := r.Repositories.Repeatable(r.id, r.skipped[0].GetSequence())
	for _, x := range orders {
		for _, moved := range x.GetMoved() {
			names["snapshots/"+moved.GetTo()] = true

			if from := "snapshots/" + moved.GetFrom(); len(repeatable) > 0 && storage.IsDestruction(x) {
				r.replaced = append(r.replaced, from)
			} else {
				delete(r.files, from)
				r.released[from] = true
			}
		}
	}
	return names, errors.Join(err, errRepeat)
}

// addReports adds the inspection reports that the registry names for records, where a lost manifest has brought them.
func (r *round) addReports(ctx context.Context, records []*registrypb.Record) error {
	asked := map[string]bool{}
	for _, rec := range records {
		report := &registrypb.Manifest{Digest: rec.GetContent().GetSealedReport()}
		name := filestore.DocumentName(digestOf(report))
		if len(report.GetDigest()) == 0 || rec.GetReportPurged() || r.isKnown(name) || asked[name] {
			continue
		}
		asked[name] = true

		if _, ok, err := r.text(ctx, digestOf(report)); err != nil {
			return err
		} else if !ok {
			continue
		}
		f, err := describe(ctx, r.store, name)
		if err != nil {
			return err
		}
		r.files[name] = f
	}
	return nil
}

// unlisted describes the sound files of a store that are not known.
func unlisted(ctx context.Context, store *filestore.Store, known func(name string) bool) (files []manifest.File, _ error) {
	for _, kind := range []chunkstore.Kind{chunkstore.Config, chunkstore.Key, chunkstore.Pack, chunkstore.Index, chunkstore.Snapshot} {
		for e, err := range store.Files.List(ctx, kind) {
			if err != nil {
				return nil, err
			}
			if known(e.Name.String()) {
				continue
			}

			f, err := describe(ctx, store, e.Name.String())
			if err == nil {
				files = append(files, f)
			} else if !filestore.IsDamaged(err) {
				return nil, err
			}
		}
	}
	return files, nil
}

// searchesLost reports whether declared files are looked for. They may hold a record that was destroyed while it was lost, so they
// are then brought back only for the sake of a record that is kept.
func (r *round) searchesLost() (bool, error) {
	if len(r.declared) == 0 {
		return false, nil
	}
	lost, err := r.lostRecords()
	if err != nil || len(lost) > 0 {
		return true, err
	}
	orders, err := r.Repositories.Destructions(r.id)
	return len(orders)+len(r.withheld) == 0, err
}

// addReturned adds the files of lost manifests that have turned up, as far as they can be had.
func (r *round) addReturned(ctx context.Context) error {
	if lost, err := r.lostRecords(); err != nil || len(lost) == 0 {
		return err // their records are whole without them, here or in another repository
	}

	docs := map[string]manifest.Document{}
	for _, name := range slices.Sorted(maps.Keys(r.declared)) {
		d, isDocument := filestore.DocumentDigest(name)
		if _, inSet := r.files[name]; inSet || !isDocument {
			continue
		}
		m, err := r.Ledger.State().ManifestByDigest(d.Bytes())
		if errors.Is(err, registry.ErrNotFound) {
			continue // a report that an order has released
		} else if err != nil {
			return err
		}

		doc, ok, err := r.document(ctx, m)
		if err != nil {
			return err
		}
		if ok {
			docs[name] = doc
		}
	}
	if len(docs) == 0 {
		return nil
	}

	purged, err := r.Repositories.PurgedReports()
	if err != nil {
		return err
	}
	if r.withheld, err = r.Repositories.Withheld(r.id); err != nil { // now with the files of these documents
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(docs)) {
		wanted := slices.DeleteFunc(docs[name].Added, func(f manifest.File) bool { return r.isKnown(f.Name) || purged[f.Name] })
		if err := r.addFilesOf(ctx, name, wanted); err != nil {
			return err
		}
	}
	return nil
}

// addFilesOf counts a manifest as found once the set has all of its files that are wanted.
func (r *round) addFilesOf(ctx context.Context, name string, wanted []manifest.File) error {
	missing, err := r.gather(ctx, slices.DeleteFunc(slices.Clone(wanted), func(f manifest.File) bool { return r.isExhausted(f.Name) }))
	if err != nil {
		return err
	}

	complete := true
	for _, f := range wanted {
		if slices.Contains(missing, f.Name) || r.isWithheld(f.Name) {
			complete = false
		} else {
			r.files[f.Name] = f
		}
	}
	if complete {
		r.found = append(r.found, name)
	}
	return nil
}

// fetchAbsent looks for every file of the set. It reads only those with known damage, and with search the declared ones.
func (r *round) fetchAbsent(ctx context.Context, search bool) (err error) {
	if r.checked, err = r.Repositories.DamagedFiles(r.id); err != nil {
		return err
	}

	var absent []manifest.File
	for _, name := range slices.Sorted(maps.Keys(r.files)) {
		if r.declared[name] && !search || r.isExhausted(name) {
			continue
		}
		var store replication.Store = r.store
		if r.declared[name] || slices.Contains(r.checked, name) {
			store = filestore.RepairingStore{Store: r.store}
		}

		switch size, ok, err := store.Has(ctx, name); {
		case err != nil || ctx.Err() != nil:
			return fmt.Errorf("%s: %w", name, errors.Join(err, ctx.Err()))
		case !ok || size != r.files[name].SizeBytes:
			absent = append(absent, r.files[name])
		case r.declared[name]:
			r.found = append(r.found, name)
		}
	}

	missing, err := r.gather(ctx, absent)
	if err != nil {
		return err
	}
	for _, f := range absent {
		switch _, isMissing := slices.BinarySearch(missing, f.Name); {
		case isMissing && slices.Contains(r.replaced, f.Name):
			delete(r.files, f.Name)
		case isMissing && !r.declared[f.Name]:
			r.missing = append(r.missing, f.Name)
		case !isMissing && r.declared[f.Name]:
			r.found = append(r.found, f.Name)
		}
	}
	return nil
}

// gather fetches files, and returns the names of those that did not come, ascending.
func (r *round) gather(ctx context.Context, files []manifest.File) (missing []string, _ error) {
	result, err := r.Repositories.Fetcher.Files(ctx, fetch.Request{
		Repository: r.id, Files: files, Store: filestore.RepairingStore{Store: r.store},
		OnFile: func(source string, f manifest.File) {
			if _, ok := r.base.File(f.Name); ok { // a recovery has not asked for what lies beyond a lost manifest
				r.Repositories.Healer.Note(ctx, storage.Healed{Repository: r.id, File: f.Name, Source: source})
			}
		},
	})

	r.fetched, r.unasked = r.fetched || len(result.Missing) < len(files), r.unasked || len(result.Silent) > 0
	return result.Missing, err
}

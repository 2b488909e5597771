package offline

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"

	"dengbei/node/durable"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// laterPapers returns what proves that a record has ended and why files of it are absent, and the notice of a conversion that differs.
func (s *Service) laterPapers(ctx context.Context, rec *registrypb.Record) (papers []intake.TagFile, _ error) {
	if rec.GetEnded() != nil {
		status, err := certificates.StatusFile(s.c.Ledger.State(), rec)
		if err != nil {
			return nil, err
		}
		papers = append(papers, intake.TagFile{Name: "status.txt", Content: status})
	}
	remnants, err := s.c.Lists.Remnants(ctx, rec)
	if err != nil {
		return papers, err
	}
	if itemOrders(rec) > 0 || len(remnants.Files) > 0 {
		reply, err := s.c.Retrieval.ItemOrder(ctx, rec)
		if err != nil {
			return papers, err
		}
		papers = append(papers, intake.TagFile{Name: "order.txt", Content: reply.GetOrder()})
	}
	notice, err := s.conversionNotice(rec)
	return append(papers, notice...), err
}

// addSystem ends a run with the system backup and the lists of the whole set. It is staged, because its size is not known before.
func (m *medium) addSystem(ctx context.Context) error {
	if m.isEmpty() && len(m.there.Entries()) == 0 {
		// An outdated medium cannot be destroyed before its system backup is replaced, even if none of its records is left.
		all, err := m.c.Offsite.AllCarriers()
		if err != nil || !slices.ContainsFunc(all.Entries(), func(e *carrier.Entry) bool { return e.Set == m.GetSet() && !e.Gone }) {
			return err
		}
	}
	if err := m.announce(ctx); err != nil {
		return err
	}

	staged := m.scratch("system.age")
	var logSize uint64
	err := durable.Stream(staged, 0o600, true, func(w io.Writer) (err error) {
		logSize, err = m.exportSystem(ctx, w)
		return err
	})
	if err != nil {
		return err
	}
	info, err := os.Stat(staged)
	if err != nil {
		return err
	}
	files, err := m.lists(ctx)
	if err != nil {
		return err
	}
	if err := m.reserve(m.costOf(files) + m.cost(info.Size())); err != nil {
		return err
	}
	m.contents.System = logSize
	if err := m.put("data/"+carrier.System, files...); err != nil {
		return err
	}
	return m.copy(systemFile, staged)
}

// announce lets the registry export know the medium that it is on. No centre comes back from a readable one.
func (m *medium) announce(ctx context.Context) error {
	if m.GetReadable() {
		return nil
	}
	contents := m.contents
	contents.System = m.c.Ledger.State().Size()

	m.announced = true
	return m.c.Offsite.Announce(ctx, m.parts, carrier.Report{Carrier: m.w.Announcement(), Contents: &contents, Place: m.GetPlace()})
}

// exportSystem writes the configuration file and a registry snapshot as an encrypted archive.
func (m *medium) exportSystem(ctx context.Context, w io.Writer) (logSize uint64, err error) {
	dir := m.scratch("system")
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	// The report on a purge at any centre names the exports that the audit logs have under this action.
	entry := logbook.Entry{Action: strings.TrimPrefix(nodepb.Network_Export_FullMethodName, "/"), Outcome: logbook.Begun,
		Actor: rpc.CallerOf(ctx).Subject.String(), Object: m.about.Number}
	if err := m.c.Audit(entry); err != nil {
		return 0, err
	}
	if err := os.MkdirAll(filepath.Join(dir, "registry"), 0o700); err != nil {
		return 0, err
	}
	if logSize, err = m.c.Export(filepath.Join(dir, "registry")); err != nil {
		return 0, err
	}
	sealed, err := age.Encrypt(w, m.c.Keys.Own().Recipient())
	if err != nil {
		return 0, err
	}
	err = writeArchive(sealed, func(t *tar.Writer) error {
		if err := t.AddFS(os.DirFS(dir)); err != nil || m.c.Node.File() == "" {
			return err
		}
		text, err := os.ReadFile(m.c.Node.File())
		if err != nil {
			return err
		}
		return addMember(t, "node.yaml", text)
	})
	if err != nil {
		return 0, err
	}
	if err := sealed.Close(); err != nil {
		return 0, err
	}
	entry.Outcome = logbook.Done
	return logSize, m.c.Audit(entry)
}

// setLists are the lists of a whole set.
type setLists struct {
	expected, deleted   bytes.Buffer // paths
	omitted, incomplete bytes.Buffer // numbers
	states              bytes.Buffer // a line for each change of a record
}

// lists returns what lets a recovery without a node find what is missing, delete what was destroyed, and verify the rest.
func (m *medium) lists(ctx context.Context) ([]intake.TagFile, error) {
	files, err := m.policies()
	if err != nil {
		return nil, err
	}
	with := m.there.Only(func(*carrier.Entry) bool { return true })
	with.Add(m.about.Written, carrier.Report{Carrier: m.about, Contents: &m.contents})
	l, coverage := &setLists{}, with.Coverage()
	for _, e := range with.Only(func(e *carrier.Entry) bool { return e.Kind != "" }).Entries() {
		fmt.Fprintln(&l.expected, markers+m.c.Offsite.AsLabelled(e).Number)
	}
	err = m.eachRecord(ctx, func(rec *registrypb.Record) error {
		place := carrier.Proofs + shard(rec) + rec.GetNumber() + sealedProofsEnding
		if m.GetReadable() {
			for orders := range itemOrders(rec) {
				fmt.Fprintln(&l.deleted, folderOf(rec, orders))
			}
			place = folderOf(rec, itemOrders(rec))
		}
		for _, c := range recordinfo.StandingOf(rec) {
			fmt.Fprintln(&l.states, strings.TrimSpace(fmt.Sprint(rec.GetNumber(), " ", c.Reason, " ", registry.FormatTime(c.AtMillis), " ", c.Detail)))
		}
		switch _, whole := coverage.Of(rec.GetAuthority(), rec.GetSeq()); {
		case isDestroyed(rec):
			fmt.Fprintf(&l.deleted, "%s\n%s\n", place, carrier.Certificates+rec.GetNumber())
			return nil
		case whole:
			fmt.Fprintln(&l.expected, place)
		default:
			if err := m.listLacking(rec, coverage, l); err != nil {
				return err
			}
		}
		papers, err := m.laterPapers(ctx, rec)
		for _, p := range papers {
			files = append(files, intake.TagFile{Name: "later/" + rec.GetNumber() + "." + p.Name, Content: p.Content})
		}
		if omissionOf(err) != "" {
			return nil
		}
		return err
	})
	repositories, unknown := m.repositoriesOf(m.order)
	for _, r := range repositories {
		if err == nil {
			err = m.listRepository(ctx, r.GetId(), l)
		}
	}
	return append(files, []intake.TagFile{{Name: path.Base(carrier.ExpectedList), Content: l.expected.Bytes()},
		{Name: path.Base(carrier.DeletedList), Content: l.deleted.Bytes()}, {Name: "omitted.txt", Content: l.omitted.Bytes()},
		{Name: "incomplete.txt", Content: l.incomplete.Bytes()}, {Name: "states.txt", Content: l.states.Bytes()}}...), cmp.Or(err, unknown)
}

// listLacking lists a record that the set does not have whole. It may be newer than the backups on the set.
func (m *medium) listLacking(rec *registrypb.Record, coverage carrier.Coverage, l *setLists) error {
	partly, err := m.hasFilesOf(rec, coverage)
	if partly && (m.GetReadable() || rec.GetManifestSequence() < m.there.Gaps(rec.GetRepository(), m.GetSet())[0].From.Manifest) {
		fmt.Fprintln(&l.incomplete, rec.GetNumber())
	} else {
		fmt.Fprintln(&l.omitted, rec.GetNumber())
	}
	return err
}

func (m *medium) listRepository(ctx context.Context, id string, l *setLists) error {
	last := m.there.Gaps(id, m.GetSet())[0].From.Manifest - 1
	if lost, err := m.c.Repositories.KeyLost(id); last == 0 || lost || err != nil {
		return err
	}
	if later, err := m.c.Ledger.State().ReleasesAfter(id, last); err != nil || len(later) > 0 {
		return cmp.Or(err, errLimit) // the export may name packs that the set lacks: the next medium has both
	}
	set, gap, err := m.c.Repositories.ExpectedAt(ctx, id, last)
	if err != nil || gap != nil && !errors.Is(gap, rpc.ErrLost) {
		return cmp.Or(err, gap)
	}
	released, err := m.c.Repositories.ReleasedNames(ctx, id, set)
	place := func(name string) string {
		p, _ := carrier.Place(id, name) // a manifest has only valid names
		return strings.TrimPrefix(p, "data/")
	}
	for _, name := range slices.Sorted(maps.Keys(released)) {
		fmt.Fprintln(&l.deleted, place(name))
	}
	for f := range set.Files() {
		if _, document := filestore.DocumentDigest(f.Name); !document {
			fmt.Fprintln(&l.expected, place(f.Name))
		}
	}
	return err
}

package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"dengbei/chunkstore"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/replication/carrier"
	"dengbei/replication/manifest"
)

// maxPartFiles bounds the memory for the lists of a part.
const maxPartFiles = 50_000

// addRepositories writes a part for each gap. It looks twice, because an order may have repacked a repository while the others were written.
func (m *medium) addRepositories(ctx context.Context) error {
	repositories, err := m.repositoriesOf(m.order)
	for _, r := range slices.Concat(repositories, repositories) {
		head, err := m.c.Ledger.State().Head(r.GetId())
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return err
		}
		if lost, err := m.c.Repositories.KeyLost(r.GetId()); err != nil {
			return err
		} else if lost {
			continue
		}
		for next := func() carrier.Gap { return m.there.Gaps(r.GetId(), m.GetSet())[0] }; next().From.Manifest <= head.GetSequence(); {
			if err := m.addPart(ctx, r.GetId(), next()); err != nil {
				return message.New("about.repository", "repository", r.GetId()).Wrap(err)
			}
		}
	}
	return err
}

func (m *medium) addPart(ctx context.Context, repository string, gap carrier.Gap) error {
	orders, err := m.c.Ledger.State().Releases(repository)
	if err != nil {
		return err
	}
	contents := &carrier.Contents{PartOf: m.about.Number, Orders: map[string]uint64{}}
	for _, x := range orders {
		contents.Orders[repository] = x.GetManifestSequence()
	}
	part := m.about
	part.Kind, part.Repository, part.Number = "", repository, fmt.Sprint(m.about.Number, ".", len(m.parts)+1)
	w, err := carrier.NewWriter(filepath.Join(m.dir, part.Number), part)
	if err != nil {
		return err
	}
	w.Extras = carrier.Extras{Sheet: chunkstore.Sheet(), Escrow: m.extras.Escrow}
	end, ended, err := m.fill(ctx, w, repository, gap, func() { contents.Incomplete = true })
	if err != nil || end == gap.From {
		return cmp.Or(errors.Join(err, m.w.Discard(part.Number)), ended, io.ErrNoProgress)
	}
	if part, err = w.Finish(gap.From, end); err != nil {
		return err
	}
	if !slices.ContainsFunc(m.parts, func(p carrier.Report) bool { return p.Carrier.Repository == repository }) {
		err = m.addPassword(repository)
	}
	report := carrier.Report{Carrier: part, Contents: contents}
	m.parts, m.extras.Others = append(m.parts, report), append(m.extras.Others, part)
	m.there.Add(part.Written, report)
	return cmp.Or(err, ended)
}

// fill gives a carrier on the medium the files of a gap. ended says why there was no room for the next; lost is that of [offsite.Target].
func (m *medium) fill(ctx context.Context, w *carrier.Writer, repository string, gap carrier.Gap, lost func()) (end carrier.Mark, ended, err error) {
	m.used += m.cost(int64(len(m.extras.Escrow))) + tagBytes/8
	first := m.files
	end, err = m.c.Offsite.Fill(ctx, repository, gap, offsite.Target{
		Fits: func(_ carrier.Mark, f manifest.File) (bool, error) {
			ended = m.reserve(m.cost(f.SizeBytes))
			return ended == nil && m.files-first < maxPartFiles, ctx.Err()
		},
		Add: func(f manifest.File, r io.Reader) error {
			m.count(f.SizeBytes)
			return w.Add(f, r)
		},
		Lost: lost,
	})
	return end, ended, err
}

func (m *medium) addPassword(repository string) error {
	password, err := identity.ReadPrivate(datadir.RepositoryPasswordPath(m.c.Node, repository))
	if err != nil {
		return err
	}
	sealed, err := m.encrypt(password)
	if err != nil {
		return err
	}
	if err := m.put("data/"+carrier.Passwords, intake.TagFile{Name: repository + ".age", Content: sealed}); err != nil {
		return err
	}
	return m.w.Commit()
}

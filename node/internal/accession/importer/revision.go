package importer

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// Correction is the whole new metadata of an item.
type Correction struct {
	ID        item.ID
	Metadata  []item.Element
	Revisions int // that the item had when these were made from its description
}

// Corrector registers corrections together, as changes of an import's source.
type Corrector func(ctx context.Context, reason string, officers []string, all []Correction) (Uncorrected, error)

// Uncorrected are the items that a [Corrector] has left as they are.
type Uncorrected struct {
	Refused   map[item.ID]bool // for their new description
	Overtaken map[item.ID]bool // by another correction
}

// These bound one registration. A record of scans is inspected again in halves if one of them has a fault.
const (
	maxCorrections = 10_000
	maxScanFiles   = 2000
	maxScanItems   = 200
	maxScanBytes   = 1 << 30
)

// revision is one attempt at a take-over.
type revision struct {
	*Service
	t      *task
	source *importplan.Source
	word   takeOver
}

func (r *revision) save(ctx context.Context) error {
	return r.t.updateFor(ctx, func(st *state) { st.TakeOver = r.word })
}

// correctAll comes before the scans, which take their labels from the corrected items.
func (r *revision) correctAll(ctx context.Context, byRecord [][]*importplan.Change) error {
	var changes []*importplan.Change
	var corrections []Correction
	for i, ofRecord := range byRecord {
		list, err := r.readList(ctx, ofRecord[0].ID.Record)
		if err != nil {
			return err
		}
		for _, c := range ofRecord {
			v := list.VersionsAt(c.ID.Ordinal)
			if v == nil {
				continue
			}
			if r.chooseFields(c, v) {
				changes = append(changes, c)
				corrections = append(corrections, Correction{c.ID, c.AppliedTo(v.Now.Metadata), len(v.Now.Revisions())})
			}
		}
		if len(changes) == 0 || len(changes) < maxCorrections && i < len(byRecord)-1 {
			continue
		}

		if err := r.holdChanged(ctx, changes, call.AccountOf(r.word.By)); err != nil {
			return err
		}
		left, err := r.c.Correct(ctx, r.word.Reason, []string{call.AccountOf(r.word.By), call.AccountOf(r.word.Second)}, corrections)
		if err != nil {
			return err
		}
		for _, c := range changes {
			switch {
			case left.Overtaken[c.ID]:
				c.Left = importplan.LeftUnseen
			case left.Refused[c.ID]:
				c.Left = importplan.LeftDescription
			default:
				r.word.Corrected++
			}
		}
		if err := r.save(ctx); err != nil {
			return err
		}
		changes, corrections = nil, nil
	}
	return nil
}

// chooseFields leaves in a change those that the officers have approved, and reports whether there are any.
func (r *revision) chooseFields(c *importplan.Change, v *itemlist.Versions) bool {
	if isEarlier := (*nodepb.ImportFieldChange).GetEarlier; !r.word.Earlier && slices.ContainsFunc(c.Fields, isEarlier) {
		c.Kept, c.Fields = importplan.LeftEarlier, slices.DeleteFunc(c.Fields, isEarlier)
	}
	if c.Left != "" || len(c.Fields) == 0 {
		return false
	}

	unlisted := func(f *nodepb.ImportFieldChange) bool {
		return !slices.ContainsFunc(c.Listed.GetFields(), func(listed *nodepb.ImportFieldChange) bool { return proto.Equal(f, listed) })
	}
	scannedSince := c.Listed.GetFiles() && v.ScannedByStaff && v.LastScan != c.Listed.GetLastScan() // the row may count the source's pages
	if scannedSince || int(c.Listed.GetCorrections()) != len(v.Now.Revisions()) || slices.ContainsFunc(c.Fields, unlisted) {
		c.Left = importplan.LeftUnseen
	} else if c.LiftsLabel(v.Now) {
		c.Left = importplan.LeftDescription
	}
	return c.Left == ""
}

// scanAll registers the new files of one record's items, and notes the changes that are left.
func (r *revision) scanAll(ctx context.Context, changes []*importplan.Change) error {
	number := changes[0].ID.Record
	list, err := r.readList(ctx, number)
	if err != nil {
		return err
	}

	var scans []rescan.Scan
	var files int
	var sizeBytes int64
	for i, c := range changes {
		scan, err := r.newScan(ctx, c, list.VersionsAt(c.ID.Ordinal))
		if err != nil {
			return err
		}
		if why := cmp.Or(c.Left, c.Kept); why != "" {
			r.word.leave(c.ID, why)
		}
		if scan != nil {
			scans = append(scans, *scan)
			for _, f := range scan.Files {
				files, sizeBytes = files+1, sizeBytes+f.SizeBytes
			}
		}

		if len(scans) > 0 && (len(scans) == maxScanItems || files >= maxScanFiles || sizeBytes >= maxScanBytes || i == len(changes)-1) {
			if err := r.register(ctx, number, scans); err != nil {
				return err
			}
			scans, files, sizeBytes = nil, 0, 0
		}
	}
	return ctx.Err()
}

func hasNewFiles(c *importplan.Change) bool {
	return c.Left == "" && c.Listed.GetFiles() && len(c.Files) > 0
}

// sharesFiles reports an item whose scan would show other items.
func sharesFiles(v *itemlist.Versions) bool {
	return slices.ContainsFunc(v.First.Metadata, func(e item.Element) bool { return e.Name == item.SharedPagesElement })
}

// newScan returns the scan of a change, as far as the officers have approved it; else nil.
func (r *revision) newScan(ctx context.Context, c *importplan.Change, v *itemlist.Versions) (*rescan.Scan, error) {
	if !hasNewFiles(c) || v == nil {
		return nil, nil
	}
	scan, err := r.judgeFiles(ctx, c, v)
	if scan == nil {
		return nil, err
	}

	switch goesBack := importplan.GoesBack(v, filesOf(scan.Files)); {
	case goesBack && !r.word.Earlier:
		c.Kept = importplan.LeftEarlier
	case goesBack && !c.Listed.GetEarlierFiles(), v.LastScan != c.Listed.GetLastScan():
		c.Left = importplan.LeftUnseen
	case sharesFiles(v):
		c.Left = importplan.LeftShared
	default:
		return scan, nil
	}
	return nil, nil
}

// judgeFiles returns a scan with the hashed files of a change. It is nil if the item has the change, or the change is left.
// Unchanged files are among them, so that the scan is the source's whole word; a repository stores their bytes once.
func (r *revision) judgeFiles(ctx context.Context, c *importplan.Change, v *itemlist.Versions) (*rescan.Scan, error) {
	var files []intake.File
	for _, planned := range c.Files {
		pair := digest.NewPair()
		modTime, err := (&pacer{t: r.t, anyTime: true}).read(ctx, r.source, planned, pair)
		if isFileError(err) {
			c.Left = importplan.LeftFiles
			return nil, nil
		} else if err != nil {
			return nil, err
		}

		f := intake.File{Path: planned.Path, SizeBytes: planned.SizeBytes, ModTime: modTime}
		f.SHA256, f.SM3 = pair.Sums()
		files = append(files, f)
	}

	verdict := importplan.FilesAgree
	if v.ScannedByStaff {
		verdict = importplan.JudgeFiles(v, filesOf(files))
	}

	same := func(a intake.File, b item.File) bool { return a.Path == b.Path && a.SHA256.Hex() == b.SHA256 }
	switch {
	case slices.EqualFunc(files, v.NewestFiles(), same), verdict == importplan.FilesStay:
		return nil, nil
	case verdict == importplan.FilesConflict:
		c.Left = importplan.LeftConflict
		return nil, nil
	}
	return &rescan.Scan{Ordinal: c.ID.Ordinal, Replaces: verdict == importplan.FilesAgree, Files: files, Follows: c.Listed.GetLastScan()}, nil
}

// filesOf returns some files by their paths and SHA-256 digests.
func filesOf(files []intake.File) (all []item.File) {
	for _, f := range files {
		all = append(all, item.File{Path: f.Path, SHA256: f.SHA256.Hex()})
	}
	return all
}

func (r *revision) register(ctx context.Context, number string, scans []rescan.Scan) error {
	sizes := map[string]int64{}
	for _, scan := range scans {
		for _, f := range scan.Files {
			sizes[f.Path] = f.SizeBytes
		}
	}
	open := func(path string) (io.ReadCloser, error) {
		return (&pacer{t: r.t, anyTime: true}).open(ctx, r.source, importplan.File{Path: path, SizeBytes: sizes[path]})
	}

	batch := rescan.Batch{Record: number, Scans: scans, Reason: r.word.Reason, By: r.word.By, FromSource: true, Open: open}
	outcomes, err := r.c.Scans.Register(ctx, batch, r.word.Second)
	for i, outcome := range outcomes {
		switch id := (item.ID{Record: number, Ordinal: scans[i].Ordinal}); outcome {
		case rescan.Registered:
			r.word.Scanned++
		case rescan.AtDesk:
			r.word.leave(id, importplan.LeftDesk)
		case rescan.Overtaken:
			r.word.leave(id, importplan.LeftUnseen)
		default:
			r.word.leave(id, importplan.LeftFiles)
		}
	}
	return errors.Join(err, r.save(ctx))
}

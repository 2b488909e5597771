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
			if v.ScannedByStaff && len(c.Fields) > 0 { // if its files are left, so is its row, which may count their pages
				if _, err := r.newScan(ctx, c, v); err != nil {
					return err
				}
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
	if int(c.Listed.GetCorrections()) != len(v.Now.Revisions()) || slices.ContainsFunc(c.Fields, unlisted) {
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

// newScan returns the hashed files of a change, merged with staff's pages. It is nil if the item has them, or the change is left.
// Unchanged files are among them, so that the scan is the whole item; a repository stores their bytes once.
func (r *revision) newScan(ctx context.Context, c *importplan.Change, v *itemlist.Versions) (*rescan.Scan, error) {
	if c.Left != "" || !c.Listed.GetFiles() || len(c.Files) == 0 || v == nil {
		return nil, nil
	}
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

	same := func(a intake.File, b item.File) bool { return a.Path == b.Path && a.SHA256.Hex() == b.SHA256 }
	areThese := func(had []item.File) bool { return slices.EqualFunc(files, had, same) }
	scan := &rescan.Scan{Ordinal: c.ID.Ordinal, Replaces: true, Files: files, Follows: c.Listed.GetLastScan()}
	verdict := importplan.FilesAgree
	if v.ScannedByStaff {
		verdict, scan.Pages = importplan.JudgeFiles(v, pagesOf(files))
	}

	switch {
	case areThese(v.NewestFiles()), verdict == importplan.FilesStay:
	case verdict == importplan.FilesConflict:
		c.Left = importplan.LeftConflict
	case !r.word.Earlier && slices.ContainsFunc(v.Files, areThese):
		c.Left = importplan.LeftEarlier
	case v.LastScan != c.Listed.GetLastScan():
		c.Left = importplan.LeftUnseen
	case slices.ContainsFunc(v.First.Metadata, func(e item.Element) bool { return e.Name == item.SharedPagesElement }):
		c.Left = importplan.LeftShared // its scan would show the other items
	default:
		return scan, nil
	}
	return nil, nil
}

// pagesOf returns the SHA-256 digests of some files in reading order.
func pagesOf(files []intake.File) (digests []string) {
	for _, f := range item.InReadingOrder(files, func(f intake.File) string { return f.Path }) {
		digests = append(digests, f.SHA256.Hex())
	}
	return digests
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

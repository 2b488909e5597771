package importplan

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"dengbei/node/durable"
	"dengbei/node/internal/host/heap"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/text/typed"
)

// Build makes the plan for a source and replaces file with it, durably. If it fails, the earlier plan stays. progress, if set, is told the
// total so far and may keep it. A [Plan] that has the file open must be closed before it is opened again.
func Build(ctx context.Context, file string, source *Source, settings *nodepb.ImportSettings, registered Registered,
	progress func(total *nodepb.ImportCount)) error {
	defer os.Remove(unfinishedPath(file))
	b := &builder{ctx: ctx, source: source, registered: registered, progress: progress}
	if err := b.buildInto(unfinishedPath(file), settings); err != nil {
		return err
	}
	return publish(unfinishedPath(file), file)
}

func unfinishedPath(file string) string { return file + ".new" }

func (b *builder) buildInto(file string, settings *nodepb.ImportSettings) error {
	defer debug.FreeOSMemory() // the cells of a million rows
	defer heap.Tighten()()
	db, err := createDatabase(file, "journal_mode(OFF)", "synchronous(OFF)", "cache_size(-8000)")
	if err != nil {
		return err
	}
	err = write(db, func(w *writer) error {
		b.writer, b.summary, b.seen, b.past = w, newSummary(), map[Key]bool{}, newPast(b.registered)
		return b.build(settings)
	})
	return errors.Join(err, db.Close())
}

func publish(unfinished, file string) error {
	f, err := os.OpenFile(unfinished, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	if _, err := os.Stat(file + "-journal"); err == nil { // of a crash: it must not be played into the new plan, nor the old one stay without it
		if err := errors.Join(os.RemoveAll(file), os.Remove(file+"-journal")); err != nil {
			return err
		}
	}
	if err := durable.Rename(unfinished, file); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(file))
}

// builder is one run of [Build].
type builder struct {
	*writer
	*matcher
	past
	ctx        context.Context
	source     *Source
	registered Registered
	progress   func(*nodepb.ImportCount)

	summary  summary
	division division
	held     sum          // of the files
	seen     map[Key]bool // imported items that have a row
	steps    int

	withoutLevel Key // of the latest volume that [builder.hadLevel] has not found

	wanted  map[Key]bool // see [ReadChanges]
	changes map[Key]*Change

	listOf int32  // the row of the latest file
	list   []byte // its files that are not stored yet
}

func (b *builder) build(settings *nodepb.ImportSettings) error {
	c, err := readCatalogues(b.ctx, b.source, settings)
	if err != nil {
		return err
	}
	debug.FreeOSMemory() // the bytes of the catalogues, before the rows take as much again

	rows, err := c.rows(b.ctx, math.MaxInt)
	if err != nil {
		return err
	}
	walk := func(visit func(*entry) error) error { return b.source.walk(b.ctx, c.ownFiles(), visit) }
	if b.matcher, err = newMatcher(b.ctx, c, rows, b.source, walk); err != nil {
		return err
	}
	if err := c.check(); err != nil {
		return err
	} else if len(rows) == 1 {
		return invalid(message.New("import_plan.no_rows"))
	}

	b.division = division{most: bounds(settings), groups: map[groupKey]*group{}}
	b.summary.Readings, b.summary.ToConfirm = c.listedReadings(), c.toConfirm()
	for _, step := range []func() error{b.setLeaves, b.addSheets, b.addMemos, b.countRows, b.withhold, b.addLevels, b.addFiles, b.addItems, b.addGone, b.finish} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// step reports progress, and ends the build with its context.
func (b *builder) step() error {
	if b.steps++; b.steps%1024 != 1 {
		return nil
	}
	if b.progress != nil {
		b.progress(proto.CloneOf(b.summary.Sums.Total))
	}
	return b.ctx.Err()
}

func (b *builder) addSheets() error {
	if _, err := b.tx.Exec(schema); err != nil {
		return err
	}
	for _, s := range b.sheets {
		if err := b.exec("INSERT INTO sheet VALUES (?, ?, ?, ?)", s.id, s.catalogue, s.Name, s.sum[:]); err != nil {
			return err
		}
		if why := b.unread(s); why != nil && s.Len() > 0 {
			p := NewProblem(KindBadValue, "", why)
			p.Catalogue, p.Sheet = s.catalogue, s.Name
			if err := b.addProblem(b.summary, 0, p, false); err != nil {
				return err
			}
		}
	}
	return nil
}

// withhold finds the rows whose paths need not, and so must not, be stored.
func (b *builder) withhold() error {
	for n := 1; n < len(b.rows); n++ {
		r := &b.rows[n]
		for _, code := range slices.Compact([]string{typed.Code(r.statedCode()), r.itemCode()}) {
			if code == "" {
				continue
			}
			known, err := b.registered.Lookup(r.identity.key(code), code)
			if err != nil {
				return err
			}
			r.isNew, r.keptOut = !known.isMentioned(), r.keptOut || known.Standing == Ended || known.Standing == Confirmed
			r.withheld = known.Standing != New && known.Standing != Cleared && !b.wanted[known.Key] && !b.proposesCode(r) // that may be another item's
		}
		if err := b.step(); err != nil {
			return err
		}
	}
	return nil
}

// addFiles walks the source, and gives each file to its row.
func (b *builder) addFiles() error {
	walk := func(visit func(*entry) error) error { return b.source.walk(b.ctx, b.ownFiles(), visit) }
	if err := b.survey(b.ctx, walk); err != nil {
		return err
	}
	if err := walk(b.addFile); err != nil {
		return err
	}
	if b.summary.Sums.Total.Files == 0 && !b.settings.GetWithoutFiles() { // as when the files are mounted beside the catalogue
		return awayError{message.New("import_plan.no_files", "path", b.source.folder)}
	}
	if err := b.storeList(); err != nil {
		return err
	}
	_, err := b.tx.Exec(walkIndexes)
	return err
}

func (b *builder) addFile(e *entry) error {
	found, count := b.find(e.path), &nodepb.ImportCount{Files: 1, SizeBytes: e.sizeBytes}
	if e.isFolder {
		count.Files = 0
	}
	b.held.add(hashOf(e.kind, e.path, strconv.FormatInt(e.sizeBytes, 10)))
	add(b.summary.Sums.Total, count, 1)
	if err := b.step(); err != nil {
		return err
	}

	if len(found.rows) == 0 {
		if e.kind == "" && found.why != nil {
			e.detail = found.why
		}
		add(b.summary.Sums.SetAside, count, 1)
		return b.addProblem(b.summary, 0, NewProblem(cmp.Or(e.kind, KindNoRow), e.path, e.detail), false)
	}

	for i, n := range found.rows {
		r := &b.rows[n]
		r.files, r.sizeBytes, r.shares = r.files+int32(count.Files), r.sizeBytes+e.sizeBytes, r.shares || len(found.rows) > 1
		if i > 0 {
			r.borrowedFiles, r.borrowedBytes = r.borrowedFiles+int32(count.Files), r.borrowedBytes+e.sizeBytes
		}
		if err := b.addToRow(n, e); err != nil {
			return err
		}
	}
	return nil
}

func (b *builder) addToRow(n int32, e *entry) error {
	r, size, kind := &b.rows[n], strconv.FormatInt(e.sizeBytes, 10), formatOf(e.path)
	if err := b.findExposed(n, e); err != nil {
		return err
	}
	r.modNanos = max(r.modNanos, e.modNanos, e.changeNanos)
	r.identity.times.Add(e.path, e.modNanos)
	r.formats[kind]++
	if kind < document && r.leafFiles[kind] < math.MaxUint8 && (r.isVolume || !r.sheet.numbersItems()) && isLeafFile(e.path) {
		r.leafFiles[kind]++
	}
	r.identity.addFile(e.path, e.sizeBytes)
	if e.kind == "" && e.sizeBytes == 0 && kind < document {
		e.kind, e.detail = KindBadFile, message.New("import_plan.empty_file")
	}
	if r.blocked = r.blocked || e.kind != ""; r.withheld || b.isClassified(r) || b.volumes[r.inVolume].unfit != nil {
		return nil
	}
	r.stored = true
	if e.kind != "" {
		return b.addProblem(b.summary, int64(n), NewProblem(e.kind, e.path, e.detail), false)
	}
	if n != b.listOf || len(b.list) > 256<<10 {
		if err := b.storeList(); err != nil {
			return err
		}
	}
	b.listOf, b.list, r.pathBytes = n, pack(b.list, e.path, size), min(r.pathBytes+int32(len(e.path)), maxCatalogueBytes)
	return nil
}

// storeList writes the files that have followed each other for one row, which is most often all that it has.
func (b *builder) storeList() error {
	list := b.list
	if b.list = b.list[:0]; len(list) == 0 {
		return nil
	}
	return b.exec("INSERT INTO content VALUES (?, 1, ?)", b.listOf, list)
}

func (b *builder) addItems() error {
	for n := 1; n < len(b.rows); n++ {
		if err := b.step(); err != nil {
			return err
		}
		if err := b.addItem(int64(n)); err != nil {
			return err
		}
	}
	return nil
}

// addGone lists the imported items that the catalogues no longer have. They count in no sum, since they are not in the source.
func (b *builder) addGone() error {
	id := int64(len(b.rows))
	return b.registered.All(func(key Key, record string) error {
		if b.seen[key] {
			return nil
		}
		id++
		if err := b.exec(insertItem, id, key[:], nil, int(Missing), 0, 0, 0, 0, 0, 0, record, false); err != nil {
			return err
		}
		return b.addProblem(b.summary, id, NewProblem(KindGone, "", nil), false)
	})
}

func (b *builder) finish() error {
	if err := b.source.probe(b.ctx); err != nil { // pages were counted since the walk
		return err
	}
	settings, err := proto.MarshalOptions{Deterministic: true}.Marshal(b.settings)
	if err != nil {
		return fmt.Errorf("settings: %w", err)
	}
	digest := sha256.Sum256(slices.Concat(b.digest, b.held[:], settings))
	b.summary.Plan, b.summary.Rule = hex.EncodeToString(withChecksum(digest)), b.rule()
	b.summary.ToConfirm = append(b.summary.ToConfirm, b.confirmations()...)
	if err := b.division.save(b.writer, b.summary); err != nil {
		return err
	}
	if _, err := b.tx.Exec(lastIndexes); err != nil {
		return err
	}
	return b.saveSummary(b.summary)
}

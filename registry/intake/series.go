package intake

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"unicode"
	"unicode/utf8"

	"dengbei/chunkstore/digest"
)

// changesName is the folder of a version that was received as its changes. It lies among the records, so that it is freed with them.
const changesName = recordsName + "/changes"

// CheckSeries returns a [*RuleError] unless name can name a series: at most 64 letters, digits, - and _, the first a letter or digit.
func CheckSeries(name string) error {
	other := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsNumber(r) && r != '-' && r != '_' }
	if name == "" || len(name) > 255 || utf8.RuneCountInString(name) > 64 || name[0] == '-' || name[0] == '_' || strings.ContainsFunc(name, other) {
		return &RuleError{Rule: RuleForm, Item: "series", What: fmt.Sprintf("%.80q is no name of a series", name),
			Way: "give at most 64 letters, digits, - and _, beginning with a letter or digit"}
	}
	return nil
}

func (s *Submission) checkSeries() error {
	wrong := func(what, way string) error { return &RuleError{Rule: RuleForm, Item: "series", What: what, Way: way} }
	switch {
	case !s.Follows.IsZero() && (s.Series == "" || s.Follows.Algorithm() != digest.SHA256):
		return wrong("follows names no version", "name the series, and the submission ID of its latest version")
	case s.Series == "":
		return nil
	case len(s.Records) != 1:
		return wrong(fmt.Sprintf("a version is one record, these are %d", len(s.Records)), "put the files into one folder")
	case s.Records[0].Amends != "" || s.Records[0].Report != 0:
		return wrong("a version can expire, so it cannot amend a record or be an annual report", "submit it without a series")
	}
	return CheckSeries(s.Series)
}

// ChangesDir returns the absolute folder that [Incoming.ChangesDir] has become by [Incoming.CommitChanges]. It does not check that it exists.
func (q *Quarantine) ChangesDir(id digest.Digest) string {
	return filepath.Join(q.dir, id.Hex(), changesName)
}

// ChangesDir returns the absolute folder in which the caller keeps the changes of a version instead of its files. After
// [Quarantine.Resume] it may hold what an earlier reception has left.
func (in *Incoming) ChangesDir() string { return filepath.Join(in.q.dir, in.partName(), changesName) }

// ExpectChanges makes [Incoming.ChangesDir], whose content then outlives [Incoming.Suspend] and will take about sizeBytes. Files that
// were put are dropped.
func (in *Incoming) ExpectChanges(sizeBytes int64) error {
	if in.kept != nil {
		in.kept.f.Close()
	}
	var err error
	in.kept, err = createArrivals(in.part, arrivalsHead{Registrant: in.sub.Registrant, SizeBytes: sizeBytes})
	if err != nil {
		return err
	}
	record := recordsName + "/0"
	in.dirty[recordsName], in.dirty[changesName] = struct{}{}, struct{}{}
	return fullOr(errors.Join(in.part.RemoveAll(record), in.part.MkdirAll(record, 0o700), in.part.MkdirAll(changesName, 0o700), in.q.syncParent()))
}

// CommitChanges is [Incoming.Commit] for a version whose files open gives from its changes, which the caller has synced. Every file is
// compared with both of its digests. A file that differs gives a [*RuleError]; that and an error of open or its readers leave the reception open.
func (in *Incoming) CommitChanges(ctx context.Context, open func(path string) (io.ReadCloser, error)) error {
	in.dropChangesCache()
	for i := range in.sub.Records[0].Files {
		var sum digest.Checksummer
		if err := compareFrom(ctx, &in.sub.Records[0].Files[i], open, &sum); err != nil {
			return err
		}
		in.checks[0][i].sum = sum.Sum()
	}
	if err := in.enter(); err != nil {
		return err
	}
	in.mu.Lock()
	in.phase = incomingCommitting
	in.mu.Unlock()
	return in.conclude(ctx, func(ctx context.Context) error {
		if gate := in.q.gate; gate != nil {
			if err := gate(ctx, in.id, in.sub, func(_ int, path string) (io.ReadCloser, error) { return open(path) }); err != nil {
				return err
			}
		}
		if err := in.describe(ctx); err != nil {
			return err
		}
		return in.publish()
	})
}

// dropChangesCache has the changes read from the disk, where the system allows it.
func (in *Incoming) dropChangesCache() {
	dir, err := in.part.Open(changesName)
	if err != nil {
		return // reading them reports it
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(-1)
	for _, name := range names {
		if f, err := in.part.Open(changesName + "/" + name); err == nil {
			dropCache(f)
			f.Close()
		}
	}
}

func compareFrom(ctx context.Context, f *File, open func(path string) (io.ReadCloser, error), sum *digest.Checksummer) error {
	r, err := open(f.Path)
	if err != nil {
		return err
	}
	defer r.Close()
	pair := digest.NewPair()
	n, err := copyContext(ctx, io.MultiWriter(pair, sum), r)
	if err != nil {
		return err
	}
	if n != f.SizeBytes {
		return &RuleError{Rule: RuleBytes, Item: f.Path, What: fmt.Sprintf("%d bytes received, %d declared", n, f.SizeBytes), Way: "submit it again"}
	}
	return f.compare(pair.Sums())
}

package fournature

import (
	"slices"
	"strconv"

	"dengbei/registry/intake"
	"dengbei/registry/internal/litter"
)

// counts is 2-1: as many files as declared, and none beyond.
func (in *inspection) counts(i *ItemResult) {
	i.Files = len(in.seen)
	received := make([]int, len(in.p.Submission.Records))
	for n := range in.seen {
		if !in.seen[n].missing {
			received[in.seen[n].record]++
		}
	}
	for record := range in.p.Submission.Records {
		declared, extra := len(in.p.Submission.Records[record].Files), in.beyond[record]
		if actual := received[record] + len(extra); actual != declared {
			i.find("count_differs", Fail, record, "", map[string]string{"ordinal": strconv.Itoa(record), "declared": strconv.Itoa(declared), "actual": strconv.Itoa(actual)})
		}
		for _, p := range extra {
			i.find("file_extra", Fail, record, p, nil)
		}
	}
}

// beyond returns what is stored but not described, sorted.
func beyond(stored []string, files []intake.File) []string {
	described := make(map[string]struct{}, len(files))
	for i := range files {
		described[intake.StoredPath(files[i].Path)] = struct{}{}
	}
	var extra []string
	for _, p := range stored {
		if _, ok := described[intake.StoredPath(p)]; !ok {
			extra = append(extra, p)
		}
	}
	slices.Sort(extra)
	return extra
}

// sizes is 2-2: every file has the size that was declared.
func (in *inspection) sizes(i *ItemResult) {
	i.Files, i.Bytes = in.here, in.bytes
	for n := range in.seen {
		if e := &in.seen[n]; !e.missing && e.size != e.file.SizeBytes {
			i.find("bytes_differ", Fail, e.record, e.file.Path, map[string]string{"declared": strconv.FormatInt(e.file.SizeBytes, 10), "actual": strconv.FormatInt(e.size, 10)})
		}
	}
}

// presence is 2-7: every file is there and has content.
func (in *inspection) presence(i *ItemResult) {
	i.Files, i.Bytes = in.here, in.bytes
	for n := range in.seen {
		switch e := &in.seen[n]; {
		case e.damaged:
			i.find("file_unreadable", Fail, e.record, e.file.Path, nil)
		case e.missing:
			i.find("file_missing", Fail, e.record, e.file.Path, nil)
		case e.size == 0 && !litter.Is(e.file.Path, 0):
			i.find("file_empty", Warn, e.record, e.file.Path, nil)
		}
	}
	in.noteShortened(i)

	for _, f := range in.unidentified {
		if i.lacksCaveat(f) || in.lists(i.ID, f.Code) {
			i.add(f)
		}
	}
}

package viewer

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

const maxFindings = 10 // beside one file

// file is one line of a file list.
type file struct {
	record    int
	path      string
	sizeBytes int64
	format    string
	title     string // only in a list of titles
	ordinal   int    // from 1: the described files first, so that the inspection does not change it
	findings  []*nodepb.FileFinding
	marked    []string // paths of its members that may have a secrecy mark
}

// fileList is the files of a submission by record and path.
type fileList []file

func (l fileList) find(record int, path string) *file {
	i, ok := slices.BinarySearchFunc(l, file{record: record, path: path}, compareFiles)
	if !ok {
		return nil
	}
	return &l[i]
}

func compareFiles(a, b file) int { return cmp.Or(a.record-b.record, strings.Compare(a.path, b.path)) }

// ofRecord returns the part of the list that belongs to one record.
func (l fileList) ofRecord(record int) fileList {
	from, _ := slices.BinarySearchFunc(l, file{record: record}, compareFiles)
	to, _ := slices.BinarySearchFunc(l, file{record: record + 1}, compareFiles)
	return l[from:to]
}

// around returns a file with its neighbours, or the whole list if no path is given.
func (l fileList) around(record int, path string) fileList {
	i, ok := slices.BinarySearchFunc(l, file{record: record, path: path}, compareFiles)
	switch {
	case path == "":
		return l
	case !ok:
		return nil
	}
	return l[max(i-1, 0):min(i+2, len(l))]
}

func listOfDescription(sub *intake.Submission) (l fileList) {
	for record := range sub.Records {
		for _, f := range sub.Records[record].Files {
			l = append(l, file{record: record, path: f.Path, sizeBytes: f.SizeBytes, ordinal: len(l) + 1})
		}
	}
	slices.SortFunc(l, compareFiles)
	return l
}

func listOfReport(text []byte) (fileList, error) {
	report, err := fournature.ParseReport(text)
	if err != nil {
		return nil, err
	}
	l := make(fileList, len(report.Files))
	for i, f := range report.Files {
		l[i] = file{record: f.Record, path: f.Path, sizeBytes: f.Size, format: strings.TrimSpace(f.Name + " " + f.Version), ordinal: i + 1}
	}
	slices.SortFunc(l, compareFiles)
	for _, item := range report.Items {
		for _, found := range item.Findings {
			if f := l.subjectOf(found); f != nil {
				f.findings = append(f.findings, &nodepb.FileFinding{
					Item: item.ID, Code: found.Code, Result: string(found.Result), MessageZh: found.Plain(fournature.LangZh), MessageEn: found.Plain(fournature.LangEn),
				})
			}
		}
	}
	for _, q := range report.Questions() {
		marked := path.Join(q.Path, q.Params["member"])
		for archive := path.Dir(marked); archive != "." && archive != "/"; archive = path.Dir(archive) {
			if f := l.find(q.Record, archive); f != nil {
				f.marked = append(f.marked, marked)
				break
			}
		}
	}
	return l, nil
}

// subjectOf returns the file that a finding is about, or nil. Findings about a container's members may lack the container's path, and may
// be about one that could not be listed.
func (l fileList) subjectOf(found fournature.Finding) *file {
	files := l.ofRecord(found.Record)
	if found.Path == "" || len(files) == 0 {
		return nil
	}
	first := &files[0]
	if f := cmp.Or(l.find(found.Record, found.Path), l.find(found.Record, first.path+"/"+found.Path)); f != nil {
		return f
	}
	if strings.HasPrefix(files[len(files)-1].path, first.path+"/") {
		return first
	}
	return nil
}

// query selects a page of a list. Both requests for a list are one.
type query interface {
	GetText() string
	GetWithFindings() bool
	GetOffset() uint32
	GetLimit() uint32
}

func (l fileList) page(q query, reference func(*file) string) (*nodepb.FileListReply, error) {
	if q.GetLimit() > call.MaxPageSize {
		return nil, fmt.Errorf("at most %d files in one answer, ask for the next page: %w", call.MaxPageSize, rpc.ErrInvalid)
	}
	limit, room := int(cmp.Or(q.GetLimit(), call.DefaultPageSize)), call.MaxPageBytes
	reply, text := &nodepb.FileListReply{}, strings.ToLower(q.GetText())
	for i := range l {
		f := &l[i]
		if q.GetWithFindings() && len(f.findings) == 0 || text != "" && !strings.Contains(strings.ToLower(f.path), text) {
			continue
		}
		switch {
		case reply.GetTotal() < q.GetOffset():
		case len(reply.GetFiles()) < limit && room > 0:
			shown := f.findings[:min(len(f.findings), maxFindings)]
			listed := &nodepb.ListedFile{
				Record: uint32(f.record), Path: f.path, SizeBytes: uint64(f.sizeBytes), Format: f.format, Findings: shown,
				MoreFindings: uint32(len(f.findings) - len(shown)), Reference: reference(f),
			}
			reply.Files, room = append(reply.Files, listed), room-proto.Size(listed)
		case reply.GetNextOffset() == 0:
			reply.NextOffset = reply.GetTotal()
		}
		reply.Total++
	}
	return reply, nil
}

// listCache keeps the lists that were used last, so that turning a page does not parse a report again.
type listCache struct {
	turn   chan struct{} // holding its one slot guards recent, and bounds the memory of parsing
	recent []cachedList
}

type cachedList struct {
	source digest.Digest // of the report or the description
	files  fileList
}

// maxCachedFiles bounds the cache at some 30 MB, apart from the last list.
const maxCachedFiles = 200_000

func (c *listCache) get(ctx context.Context, source digest.Digest, load func() (fileList, error)) (fileList, error) {
	if err := acquire(ctx, c.turn); err != nil {
		return nil, err
	}
	defer func() { <-c.turn }()
	if i := slices.IndexFunc(c.recent, func(l cachedList) bool { return l.source == source }); i >= 0 {
		return c.recent[i].files, nil
	}
	files, err := load()
	if err != nil {
		return nil, err
	}
	const maxLists = 8
	kept, count := []cachedList{{source, files}}, len(files)
	for _, l := range c.recent {
		if count += len(l.files); count <= maxCachedFiles && len(kept) < maxLists {
			kept = append(kept, l)
		}
	}
	c.recent = kept
	return files, nil
}

package dump

import (
	"io/fs"
	"path"

	"dengbei/registry/internal/unpack"
)

const (
	maxDepth = 3 // as in the search for secrecy marks

	// maxSkippedBytes is how much of other files is decompressed to reach a dump. An archive of scans must not use up the inspection's time.
	maxSkippedBytes = 1 << 30
)

// members looks for dumps among the files of an archive.
type members struct {
	of    *check
	solid bool // skipping a file takes as long as reading it

	files        int
	skippedBytes int64
	lastEmpty    bool // the last file is an empty dump
	hasOther     bool // a file that may be a dump was not recognised
	directories  Directories
}

func (all *members) add(m unpack.Member) error {
	if err := all.of.ctx.Err(); err != nil || !m.Mode.IsRegular() {
		return err
	}

	name := path.Clean(unpack.CleanName(m.Name))
	all.files, all.lastEmpty = all.files+1, m.SizeBytes == 0 && IsName(name)
	if amongFew := all.files <= FewFiles; IsWorthChecking(name, m.SizeBytes, amongFew) {
		end, err := all.of.member(File{Name: name, SizeBytes: m.SizeBytes, Content: m.Content, Directories: &all.directories})
		all.hasOther = all.hasOther || end == None && m.SizeBytes > 0 && !inDirectory(name) && MayBe(name, m.SizeBytes, amongFew)
		return err
	}

	if all.skippedBytes += m.SizeBytes; all.solid && !all.of.Piped && all.skippedBytes > maxSkippedBytes {
		return fs.SkipAll
	}
	return nil
}

func (all *members) finish() {
	if all.files == 1 && all.lastEmpty || all.directories.Missing() != "" {
		all.of.noteMember(Cut)
	}
	if hasDump := all.of.ofMembers != None || all.directories.HasContents(); hasDump && all.hasOther {
		all.of.noteMember(Unchecked) // a whole dump says nothing about its neighbours
	}
}

// member judges a file within c. An error is one of reading c.
func (c *check) member(f File) (end End, _ error) {
	inner := &check{File: f, ctx: c.ctx, depth: c.depth + 1}
	if inner.depth > maxDepth {
		end = inner.result(Unknown, unpack.ErrLimit)
	} else {
		end = inner.result(inner.file())
	}

	c.noteMember(end)
	return end, inner.failed
}

func (c *check) noteMember(end End) {
	if c.Piped { // the stream itself is whole, so it is not refused
		end = min(end, Unknown)
	}
	c.ofMembers = max(c.ofMembers, end)
}

package delivery

import (
	"bytes"
	"context"
	"io"
	"maps"
	"sync"

	"dengbei/registry/intake"
)

// Searched remembers the files of one [Tree] in which [Classified] or [Secrecy] has found nothing, so that no later search opens them.
// Archives and encapsulated packages are never among them. It holds no names and no content. The zero value knows of no file.
type Searched struct {
	columns map[string]string // that tables were read with
	clean   []bool            // by place in the tree

	beginning sync.Mutex // held during begin
	parsing   sync.Mutex // held while [Searched.Search] reads sheets, which may take much memory
}

// begin forgets what was found with other columns, under which another heading may be that of the secrecy level.
func (s *Searched) begin(files int, columns map[string]string) {
	s.beginning.Lock()
	defer s.beginning.Unlock()
	if len(s.clean) != files || !maps.Equal(s.columns, columns) {
		s.columns, s.clean = maps.Clone(columns), make([]bool, files)
	}
}

func (s *Searched) isClean(file int) bool { return s != nil && file < len(s.clean) && s.clean[file] }

// Search is [Secrecy] for one of a tree's files, whose content the caller has read for another purpose. It only remembers a clean file:
// findings, archives and what depends on other files are left to the search of the tree. Calls for different files with the same columns
// may run concurrently, but not beside a search of the tree.
func (s *Searched) Search(ctx context.Context, files []intake.File, file int, content []byte, columns map[string]string) {
	s.begin(len(files), columns)
	if s.clean[file] || int64(len(content)) != files[file].SizeBytes {
		return
	}

	t := Tree{Files: files[file : file+1], Open: func(string) (io.ReadCloser, error) { return memoryFile{bytes.NewReader(content)}, nil }}
	r, at := newReading(ctx, t, Options{Columns: columns}), nesting{everyFile: true, found: newReading(ctx, t, Options{}), single: s}
	err := r.searchFile(0, at)
	s.clean[file] = err == nil && len(at.found.out.Faults) == 0 && r.entered == 0
}

type memoryFile struct{ *bytes.Reader }

func (memoryFile) Close() error { return nil }

package importplan

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/node/config"
	"dengbei/node/internal/accession/importfolder"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
)

// entry is a file of the source, or something in its place.
type entry struct {
	path      string
	sizeBytes int64
	modNanos  int64
	isFolder  bool   // that cannot be read
	kind      string // of its problem; "" for an ordinary file
	detail    error

	changeNanos int64 // when it, or a folder that it lies in, may last have been put in its place
}

// child is a name in a folder.
type child struct {
	raw, name string
	usable    bool // the name is in a known encoding, and no other in the folder reads the same
	info      fs.FileInfo
	err       error
}

// folderReader reads a folder a part at a time, since one may hold millions of files.
type folderReader struct {
	dir  *os.Root
	list *os.File
}

func readFolder(parent *os.Root, raw string) (*folderReader, error) {
	dir, err := parent.OpenRoot(raw)
	if err != nil {
		return nil, err
	}
	list, err := dir.Open(".")
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return &folderReader{dir, list}, nil
}

func (f *folderReader) close() {
	f.list.Close()
	f.dir.Close()
}

const namesAtOnce = 1000

// next returns some names in their order, without litter, and [io.EOF] with the last.
func (f *folderReader) next() (children []child, _ error) {
	names, err := f.list.Readdirnames(namesAtOnce)
	if err == nil && len(names) < namesAtOnce {
		var more []string
		more, err = f.list.Readdirnames(namesAtOnce)
		names = append(names, more...)
	}
	slices.Sort(names)
	for _, raw := range names {
		c := child{raw: raw}
		if c.name, c.usable = readName(raw); isLitter(c.name) {
			continue
		}
		if c.usable && c.name != raw {
			_, errTwin := f.dir.Lstat(c.name)
			c.usable = errTwin != nil
		}
		c.info, c.err = f.dir.Lstat(raw)
		children = append(children, c)
	}
	return children, err
}

// eachChild visits what a folder in parent holds. fault is why the folder cannot be read; the error is that of visit, of ctx, or [ErrAway].
func (s *Source) eachChild(ctx context.Context, parent *os.Root, raw string, visit func(*os.Root, *child) error) (fault, _ error) {
	type part struct {
		*folderReader
		children []child
	}
	var f *folderReader
	for last := false; !last; {
		p, err := patiently(ctx, s.allowed, func() (p part, err error) {
			if p.folderReader = f; f == nil {
				if p.folderReader, err = readFolder(parent, raw); err != nil {
					return p, err
				}
			}
			p.children, err = p.next()
			return p, err
		})
		if f == nil && p.folderReader != nil {
			f = p.folderReader
			defer f.close()
		}
		if last = err == io.EOF; err != nil && !last {
			return s.faultOf(ctx, err)
		}
		for i := range p.children {
			if err := visit(f.dir, &p.children[i]); err != nil {
				return nil, err
			}
		}
	}
	return nil, nil
}

// faultOf tells the fault of one file or folder from an error that ends a walk. What was just listed and is gone may have been unmounted.
func (s *Source) faultOf(ctx context.Context, cause error) (fault, _ error) {
	switch err := s.blame(ctx, cause); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, away(s.folder)
	case errors.Is(err, ErrAway), ctx.Err() != nil:
		return nil, err
	default:
		return message.New("import_plan.unreadable").Wrap(err), nil
	}
}

// walk visits all that the source holds but litter and catalogues. It returns [ErrAway] if the source was not there all the time.
func (s *Source) walk(ctx context.Context, catalogues []string, visit func(*entry) error) error {
	own := map[string]bool{}
	for _, c := range catalogues {
		if rel, ok := importfolder.Below(s.folder, c); ok {
			own[rel] = true
		}
	}
	var movedNanos int64 // the latest of the folders that are open
	var folder func(parent *os.Root, raw, prefix string, usable bool) (fault, _ error)
	folder = func(parent *os.Root, raw, prefix string, usable bool) (fault, _ error) {
		return s.eachChild(ctx, parent, raw, func(dir *os.Root, c *child) (err error) {
			e := entry{path: prefix + c.name}
			switch {
			case own[e.path] && c.usable:
				return nil
			case c.err != nil:
				e.kind = KindUnreadable
				e.detail, err = s.faultOf(ctx, c.err)
			case c.info.IsDir() && strings.Count(prefix, "/") < intake.MaxSegments:
				e.kind, e.isFolder = KindUnreadable, true
				defer func(before int64) { movedNanos = before }(movedNanos)
				if at := changeNanos(c.info); at != c.info.ModTime().UnixNano() { // a new file sets both, and a move only one
					movedNanos = max(movedNanos, at)
				}
				if e.detail, err = folder(dir, c.raw, e.path+"/", usable && c.usable); e.detail == nil {
					return err
				}
			case !c.info.Mode().IsRegular() && !c.info.IsDir():
				e.kind, e.detail = KindLink, ErrIrregular
			default:
				e.sizeBytes, e.modNanos = c.info.Size(), c.info.ModTime().UnixNano()
				e.changeNanos = max(changeNanos(c.info), movedNanos)
				if !usable || !c.usable || intake.CheckPath(e.path) != nil {
					e.kind, e.detail = KindBadFile, message.New("import_plan.name")
				}
			}
			if err != nil {
				return err
			}
			return visit(&e)
		})
	}
	fault, err := folder(s.root, ".", "", true)
	if fault != nil {
		return away(s.folder)
	} else if err != nil {
		return err
	}
	return s.probe(ctx)
}

// Limits of [Browse].
const (
	maxListed   = 1000
	maxLookedAt = 20_000
)

var tableExtensions = []string{".xlsx", ".xlsm", ".xls", ".et", ".ods", ".dbf", ".csv", ".tsv", ".txt", ".xml", ".htm", ".html", ".mdb", ".accdb"}

// errEnough ends a walk early.
var errEnough = errors.New("enough was seen")

// Browse lists the allowed folders if folder is empty, and else the folders and tables in it.
func Browse(ctx context.Context, cfg *config.Config, folder string) (*nodepb.ImportFolder, error) {
	list := &nodepb.ImportFolder{}
	if folder == "" {
		for _, allowed := range cfg.Import.Folders {
			list.Folders = append(list.Folders, importfolder.Absolute(allowed))
		}
		return list, nil
	}
	s, err := openFolder(ctx, cfg, folder)
	if err != nil {
		return nil, forCaller(err)
	}
	defer s.Close()
	if list.Path = s.folder; s.folder != s.allowed {
		list.Parent = filepath.Dir(s.folder)
	}
	seen := 0
	fault, err := s.eachChild(ctx, s.root, ".", func(_ *os.Root, c *child) error {
		switch seen++; {
		case seen > maxLookedAt:
			return errEnough
		case c.err != nil || !c.usable:
		case c.info.IsDir() && !s.isProtected(c.raw):
			list.Folders = append(list.Folders, filepath.Join(s.folder, c.name))
		case c.info.Mode().IsRegular() && slices.Contains(tableExtensions, strings.ToLower(path.Ext(c.name))):
			list.Tables = append(list.Tables, filepath.Join(s.folder, c.name))
		}
		return nil
	})
	if fault != nil {
		return nil, invalid(message.New("import_plan.not_there", "path", s.folder))
	} else if err != nil && !errors.Is(err, errEnough) {
		return nil, forCaller(err)
	}
	list.Truncated = err != nil || max(len(list.Folders), len(list.Tables)) > maxListed
	slices.Sort(list.Folders)
	slices.Sort(list.Tables)
	list.Folders, list.Tables = list.Folders[:min(len(list.Folders), maxListed)], list.Tables[:min(len(list.Tables), maxListed)]
	return list, nil
}

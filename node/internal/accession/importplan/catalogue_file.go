package importplan

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
)

// memoFile is the .dbt or .fpt file of a dBASE catalogue, and as much a part of the plan as that.
type memoFile struct {
	path string
	sum  [sha256.Size]byte
}

// skippedSheet is a sheet of a catalogue that is none itself.
type skippedSheet struct {
	delivery.SkippedSheet
	catalogue string
}

// openCatalogue opens a catalogue or its memo file.
func (s *Source) openCatalogue(ctx context.Context, file string, read func(*SourceFile) error) error {
	dir, err := openFolder(ctx, s.cfg, filepath.Dir(file))
	if err != nil {
		return err
	}
	defer dir.Close()
	if dir.isProtected(filepath.Base(file)) {
		return invalid(message.New("import_plan.protected", "path", file))
	}

	f, err := dir.Open(ctx, filepath.Base(file))
	if err != nil {
		return notThere(ctx, file, err)
	}
	defer f.Close()
	if f.Size() > delivery.MaxHoldingsBytes {
		return invalid(whyUnreadable(file, delivery.TableLimitError{Limit: "file", Most: delivery.MaxHoldingsBytes}))
	}
	return read(f)
}

// notThere words an error of opening or reading a catalogue, which may be nil.
func notThere(ctx context.Context, file string, err error) error {
	if err == nil || errors.Is(err, ErrAway) || ctx.Err() != nil {
		return err
	}
	return invalid(message.New("import_plan.not_there", "path", file))
}

func (s *Source) readMemo(ctx context.Context, file string) (content []byte, err error) {
	err = s.openCatalogue(ctx, file, func(f *SourceFile) error {
		content = make([]byte, f.Size())
		_, err := io.ReadFull(f, content)
		return notThere(ctx, file, err)
	})
	return content, err
}

// readFile returns the sheets of a catalogue and its digest.
func (c *catalogues) readFile(ctx context.Context, source *Source, file string, columns map[string]string,
	memoryBytes *int64) (sheets []*delivery.Holdings, sum [sha256.Size]byte, err error) {
	err = source.openCatalogue(ctx, file, func(opened *SourceFile) (err error) {
		f := delivery.HoldingsFile{Name: filepath.Base(file), Packed: true}
		if sum, err = loadContent(&f, opened); err != nil {
			return notThere(ctx, file, err)
		}
		sheets, err = c.readSheets(ctx, source, file, f, columns, memoryBytes)
		return err
	})
	return sheets, sum, err
}

// loadContent gives f its content or its stream. A stream is hashed first, so [CatalogueWatch] also finds a change while it is read.
func loadContent(f *delivery.HoldingsFile, from *SourceFile) (sum [sha256.Size]byte, _ error) {
	streams, err := delivery.StreamsHoldings(from)
	if err != nil {
		return sum, err
	}
	if !streams {
		f.Content = make([]byte, from.Size())
		_, err = io.ReadFull(from, f.Content)
		return sha256.Sum256(f.Content), err
	}

	f.Stream = from.SectionReader
	hash := sha256.New()
	_, err = io.CopyBuffer(hash, from, make([]byte, 256<<10))
	return [sha256.Size]byte(hash.Sum(nil)), err
}

// readSheets reads the content of a catalogue, with its memo file if it has one.
func (c *catalogues) readSheets(ctx context.Context, source *Source, file string, f delivery.HoldingsFile, columns map[string]string,
	memoryBytes *int64) ([]*delivery.Holdings, error) {
	memo, err := c.findMemo(ctx, source, file, f.MemoExtension())
	if err != nil {
		return nil, err
	}
	if memo != "" {
		if f.Memo, err = source.readMemo(ctx, memo); err != nil {
			return nil, err
		}
		c.memos = append(c.memos, memoFile{memo, sha256.Sum256(f.Memo)})
	}

	if strings.EqualFold(filepath.Ext(file), ".xml") {
		own := columns
		columns = map[string]string{"电子档案名称": fieldFileName} // as 文件目录.XML has it
		maps.Copy(columns, own)
	}
	sheets, skipped, err := f.Read(ctx, columns, memoryBytes)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	} else if errors.Is(err, ErrAway) {
		return nil, err
	} else if err != nil || len(sheets) == 0 {
		return nil, invalid(whyUnreadable(file, err))
	}

	for _, s := range skipped {
		c.skipped = append(c.skipped, skippedSheet{s, file})
	}
	return sheets, nil
}

// findMemo returns the path of the file that has the name of a table with another extension, in any case of letters, or "".
func (c *catalogues) findMemo(ctx context.Context, source *Source, table, extension string) (string, error) {
	if extension == "" {
		return "", nil
	}
	folder, name := filepath.Dir(table), filepath.Base(table)
	names, listed := c.memoNames[folder]
	if !listed {
		var err error
		if names, err = source.memoNames(ctx, folder); err != nil {
			return "", err
		}
		if c.memoNames == nil {
			c.memoNames = map[string][]string{}
		}
		c.memoNames[folder] = names
	}

	found, stem := "", strings.TrimSuffix(name, filepath.Ext(name))
	for _, other := range names {
		if strings.EqualFold(other, stem+extension) && (found == "" || strings.HasPrefix(other, stem)) {
			found = filepath.Join(folder, other)
		}
	}
	return found, nil
}

// memoNames lists the memo files in a folder, in the order of their names.
func (s *Source) memoNames(ctx context.Context, folder string) (names []string, _ error) {
	dir, err := openFolder(ctx, s.cfg, folder)
	if err != nil {
		return nil, err
	}
	defer dir.Close()

	fault, err := dir.eachChild(ctx, dir.root, ".", func(_ *os.Root, c *child) error {
		if ext := strings.ToLower(filepath.Ext(c.name)); c.usable && (ext == ".dbt" || ext == ".fpt") {
			names = append(names, c.name)
		}
		return nil
	})
	if fault != nil {
		return nil, invalid(message.New("import_plan.not_there", "path", folder))
	}
	slices.Sort(names)
	return names, err
}

// ownFiles returns the paths of the catalogues and their memo files, which are no holdings.
func (c *catalogues) ownFiles() []string {
	paths := slices.Clone(c.settings.GetCatalogues())
	for _, s := range c.sheets {
		paths = append(paths, s.restoreLists()...)
	}
	for _, memo := range c.memos {
		paths = append(paths, memo.path)
	}
	return paths
}

var accessExtensions = []string{".mdb", ".accdb"}

// whyUnreadable words an error of the table reader, whose own text may quote a cell. err is nil for a file without a catalogue in it.
func whyUnreadable(file string, err error) *message.Message {
	limit, exceeded := errors.AsType[delivery.TableLimitError](err)
	switch {
	case errors.Is(err, delivery.ErrTableAccess), slices.Contains(accessExtensions, strings.ToLower(filepath.Ext(file))):
		return message.New("import_plan.table_access", "path", file)
	case errors.Is(err, delivery.ErrTableEncrypted):
		return message.New("import_plan.table_encrypted", "path", file)
	case !exceeded:
		return message.New("import_plan.table_damaged", "path", file)
	}

	n, megabytes := strconv.FormatInt(limit.Most, 10), strconv.FormatInt(limit.Most>>20, 10)
	switch limit.Limit {
	case "memory":
		return message.New("import_plan.table_memory", "path", file, "n", strconv.Itoa(maxCellMemory>>20))
	case "file":
		return message.New("import_plan.table_file", "path", file, "n", megabytes)
	case "unpacked":
		return message.New("import_plan.table_unpacked", "path", file, "n", megabytes)
	case "sheets":
		return message.New("import_plan.table_sheets", "path", file, "n", n)
	case "sheet_name":
		return message.New("import_plan.table_sheet_name", "path", file, "n", n)
	case "rows":
		return message.New("import_plan.table_rows", "path", file, "n", n)
	case "columns":
		return message.New("import_plan.table_columns", "path", file, "n", n)
	case "cell":
		return message.New("import_plan.table_cell", "path", file, "n", strconv.FormatInt(limit.Most>>10, 10))
	case "merged":
		return message.New("import_plan.table_merged", "path", file, "n", n)
	case "depth":
		return message.New("import_plan.table_depth", "path", file, "n", n)
	}
	return message.New("import_plan.table_elements", "path", file, "n", n)
}

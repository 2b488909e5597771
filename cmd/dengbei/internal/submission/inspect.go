//go:build !windows

package submission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/upload"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/config"
	"dengbei/registry/certificate"
	reader "dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/reading"
	"dengbei/registry/intake"
)

// inspectOptions are the flags of inspect.
type inspectOptions struct {
	with       config.Inspection
	lang, page string
	form       string
	columns    string
	open       bool
}

// SettingsReader reads what a centre's inspection settings name. The caller supplies it, so that this package does not link the node.
type SettingsReader func(config.Inspection) (fournature.Scheme, fournature.Options, error)

// InspectCommand returns "dengbei inspect". On Windows "dengbei pack" inspects instead.
func InspectCommand(a *cli.App, readSettings SettingsReader) *cobra.Command {
	var o inspectOptions
	cmd := &cobra.Command{
		Use:   "inspect PATH",
		Short: "inspect a file or folder (四性检测) before it is handed in; needs no node and no network",
		Long: `Look at everything that a centre's inspection looks at, in a file or in a folder that is one record, and show every item: what was found, or why
nobody looked. Nothing is changed or sent. What the centre's own scheme adds stands in its files: give them with --scheme and --metadata-scheme.
Exit status 0: nothing failed (PASS, MANUAL or WARN); 1: an item failed, or one that blocks waits for a person.
With --json the report as centres keep it.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			term.SaveMemory()
			report, err := inspect(cmd.Context(), a, args[0], o, readSettings)
			if err != nil {
				return err
			}
			if o.page != "" {
				if err := cli.WritePage(o.page, func(w io.Writer) error { return report.RenderHTML(w, o.lang) }); err != nil {
					return err
				}
			}
			if err := a.Print(report, func(w io.Writer) { reportText(w, report, o.lang) }); err != nil {
				return err
			}
			if report.Overall == fournature.Fail || report.Overall == fournature.Pending {
				return term.Falsef("%s: the inspection is %s", args[0], report.Overall)
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.with.Scheme, "scheme", fournature.Transfer, "`SCHEME`: YJ (移交与接收, as at a centre), GD (归档), BC (长期保存), or a YAML file")
	f.StringVar(&o.with.MetadataScheme, "metadata-scheme", "", "YAML `FILE` that says what metadata have to be like")
	f.StringVar(&o.with.Clamd, "clamd", "", "`ADDRESS` of a clamav-daemon on this machine: the path of its socket, or 127.0.0.1:3310")
	f.Int64Var(&o.with.ClamdMaxBytes, "clamd-max-bytes", fournature.DefaultScanLimitBytes, "the daemon's MaxFileSize in `BYTES`; larger files and members of archives count as not scanned")
	f.StringVar(&o.with.SignatureRoots, "signature-roots", "", "`FILE` with the root certificates (PEM) to believe in signatures and seals")
	f.StringVar(&o.form, "form", "", "`FORM` to read PATH as: "+strings.Join(reader.Forms(), ", ")+" (default: recognised)")
	f.BoolVar(&o.open, "open", false, "as a record with the opening opinion OPEN, which may have no personal numbers")
	columnsVar(cmd, &o.columns)
	f.StringVar(&o.lang, "lang", certificate.DefaultLanguage, "`LANGUAGE`: zh-CN or en")
	f.StringVarP(&o.page, "output", "o", "", "also write a page for printing to `PAGE.html`")
	return cmd
}

func inspect(ctx context.Context, a *cli.App, path string, o inspectOptions, readSettings SettingsReader) (*fournature.Report, error) {
	if _, err := certificate.LoadTexts(o.lang); err != nil {
		return nil, cli.LanguageUsage(err)
	}
	scheme, options, err := readSettings(o.with)
	if err != nil {
		return nil, err
	}
	columns, err := ReadColumns(o.columns)
	if err != nil {
		return nil, err
	}
	dir, files, err := listFiles(path)
	if err != nil {
		return nil, err
	}
	progress := a.NewProgress("inspecting", 0, true)
	defer progress.End()
	options.Now = time.Now().UTC()
	options.Progress = func(p fournature.Progress) { progress.Set(p.Bytes, p.BytesTotal) }
	from := &upload.Source{Path: path, Root: dir, Files: files}
	found, err := from.Examine(ctx, reader.Options{Form: o.form, Columns: columns, Skim: true})
	if err != nil {
		return nil, err
	}
	record, err := from.Record(found, nil)
	if err != nil {
		return nil, err
	}
	if o.open {
		record.Opening = intake.OpeningOpen
	}
	p := fournature.Package{
		Submission: &intake.Submission{Records: []intake.Record{*record}},
		Open:       func(_ int, name string) (io.ReadCloser, error) { return from.Open(name) },
		Local:      true,
	}
	if err := reading.Add(ctx, &p); err != nil {
		return nil, fmt.Errorf("inspect %s: %w", path, err)
	}
	return fournature.Inspect(ctx, p, scheme, options)
}

// listFiles names the files of a record, without reading them, and the folder that they lie in.
func listFiles(path string) (dir string, files []intake.File, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", nil, fmt.Errorf("inspect: %w", err)
	}
	if !info.IsDir() {
		return filepath.Dir(path), []intake.File{{Path: filepath.Base(path), SizeBytes: info.Size()}}, nil
	}
	var l listing
	l.folders.SetLimit(foldersAtOnce)
	l.folders.Go(func() error { return l.list(path, "") })
	err = l.folders.Wait()
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(l.files) == 0 {
		err = term.Falsef("%s holds no file", path)
	}
	slices.SortFunc(l.files, func(a, b intake.File) int { return cmp.Compare(a.Path, b.Path) })
	return path, l.files, err
}

// foldersAtOnce is how many folders are listed together: each name and size may have to be asked of the disk.
const foldersAtOnce = 16

// listing collects the files below a folder.
type listing struct {
	folders errgroup.Group

	mu    sync.Mutex // guards files
	files []intake.File
}

// list lists dir, whose files have paths that begin with prefix, and has the folders in it listed.
func (l *listing) list(dir, prefix string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() {
			below := func() error { return l.list(filepath.Join(dir, e.Name()), prefix+e.Name()+"/") }
			if !l.folders.TryGo(below) {
				err = below()
			}
		} else {
			err = l.add(dir, prefix, e)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *listing) add(dir, prefix string, e fs.DirEntry) error {
	if !e.Type().IsRegular() {
		return term.Falsef("%s is a link or a device: a record holds files and folders only", filepath.Join(dir, e.Name()))
	}
	info, err := e.Info()
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.files = append(l.files, intake.File{Path: prefix + e.Name(), SizeBytes: info.Size()})
	return nil
}

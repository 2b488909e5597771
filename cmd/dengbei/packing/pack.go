package packing

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/transfer"
	"dengbei/registry/intake"
	"dengbei/registry/papers/form"
)

// Layout is how a package is laid out.
type Layout string

// The layouts.
const (
	Bag  Layout = "bag"  // BagIt 1.0 (RFC 8493)
	Tree Layout = "tree" // DA/T 93-2022, by item
)

// Order says what to pack, and how.
type Order struct {
	Folder string // what is packed; nothing in it is changed
	Target string // becomes the package: a folder, or a file with ZIP. Nothing that is there is replaced
	Layout Layout
	ZIP    bool
	// Catalogue makes a second package beside a bag that is a folder: the same without its payload, to be handed in before it.
	Catalogue bool
	// DiscBytes, if not 0, makes the target a folder with the catalogue and one bag for each disc of that capacity, in place of the whole package.
	DiscBytes int64
	Slip      Slip
	Statement string // why files that seem classified are not; without one there is no package of them
	Lang      string // of the printed forms: zh-CN or en
	AllForms  bool   // not only the usual two pages
	Now       time.Time
	Progress  func(Progress) // may be nil; calls never overlap

	// Columns says what the headings of the catalogue stand for. The package states it, so that no sender needs it again.
	Columns map[string]string

	statement []intake.Element // that carry Statement
}

// Step is what is being done.
type Step string

// The steps in their order; the last is for ZIP files only.
const (
	Copying     Step = "copying"
	Inspecting  Step = "inspecting"
	Compressing Step = "compressing"
)

// Progress is how far a step is.
type Progress struct {
	Step              Step
	Files, FilesTotal int
	Bytes, BytesTotal int64
}

// Result is what came out.
type Result struct {
	Package   string             // path of the package; "" if something has to be mended first
	Forms     string             // path of the page with the forms, beside it
	Catalogue string             // path of the catalogue, if one was ordered
	Advice    []Advice           // what to mend, and what to look at; first what stands in the way
	Handover  *form.Handover     // what the forms say; nil without a package
	Report    *fournature.Report // the self-check; nil if something stood in the way before
}

var (
	// ErrTaken is returned if something has the name of the package already.
	ErrTaken = errors.New("the name of the package is taken")
	// ErrInside is returned if the package would lie in the folder that is packed.
	ErrInside = errors.New("the package would lie in the folder that is packed")
	// ErrNoCatalogue is returned if a catalogue is ordered of a package that is no bag in a folder.
	ErrNoCatalogue = errors.New("only a bag that is a folder has a catalogue of its own")
	// ErrBusy is returned if another process is making the same package.
	ErrBusy = errors.New("somebody is making this package now")
	// ErrFull is returned if the disk that the package goes to is full.
	ErrFull = errors.New("the disk is full: make room, or choose another for the package")
)

// DefaultTarget returns the name that the package of a folder gets if nobody gives one: beside it.
func DefaultTarget(folder string, zip bool) (string, error) {
	abs, err := filepath.Abs(folder)
	if err != nil {
		return "", err
	}
	if abs += "-移交包"; zip {
		abs += zipSuffix
	}
	return abs, nil
}

// CatalogueSuffix stands behind a package's name in that of its catalogue.
const CatalogueSuffix = "-目录"

const (
	zipSuffix  = ".zip"
	unfinished = ".unfinished" // behind the target's name, where it is made
)

// Pack makes a package. What the sender has to mend stands in the result. An error is a [*SlipError], one of this package's, of the disk or
// of ctx.
//
// The target gets its name when it is whole, inspected and on the disk, not before. What a run leaves that was cut off, by a power loss for example,
// is a folder with the target's name and ".unfinished" behind it; the next run for the same target takes it away. Any other folder of that name is
// left alone, and so is the target's name taken.
func Pack(ctx context.Context, o Order) (*Result, error) {
	if err := o.Slip.Check(o.Layout); err != nil {
		return nil, err
	}
	var err error
	if o.statement, err = intake.Statement(o.Statement); err != nil {
		return &Result{Advice: []Advice{{Stops: true, Asks: true, Text: both("statement")}}}, nil
	}
	o.Catalogue = o.Catalogue || o.DiscBytes > 0
	if o.Catalogue && (o.ZIP || o.Layout != Bag) {
		return nil, ErrNoCatalogue
	}
	if err := o.checkTarget(); err != nil {
		return nil, err
	}
	w, err := openWorkshop(o.Target + unfinished)
	if err != nil {
		return nil, err
	}
	r, err := o.pack(ctx, w)
	if cerr := w.remove(); err == nil && cerr != nil {
		return nil, fmt.Errorf("tidy up: %w", cerr)
	}
	if isFull(err) {
		err = fmt.Errorf("%w: %w", ErrFull, err)
	}
	return r, err
}

func (o *Order) checkTarget() (err error) {
	if o.Target, err = filepath.Abs(o.Target); err != nil {
		return err
	}
	folder, err := filepath.Abs(o.Folder)
	if err != nil {
		return err
	}
	made := filepath.Join(followed(filepath.Dir(o.Target)), filepath.Base(o.Target)+unfinished)
	if rel, err := filepath.Rel(followed(folder), made); err == nil && filepath.IsLocal(rel) {
		return fmt.Errorf("%s: %w", o.Target, ErrInside)
	}
	if o.Catalogue && o.DiscBytes == 0 {
		if err := isFree(o.catalogue()); err != nil {
			return err
		}
	}
	return isFree(o.Target)
}

func (o *Order) catalogue() string {
	if o.DiscBytes > 0 {
		return filepath.Join(o.Target, o.name()+CatalogueSuffix)
	}
	return o.Target + CatalogueSuffix
}

// followed resolves links where that is possible.
func followed(path string) string {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	return path
}

func isFree(path string) error {
	_, err := os.Lstat(path)
	if err == nil {
		return fmt.Errorf("%s: %w", path, ErrTaken)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (o *Order) report(p Progress) {
	if o.Progress != nil {
		o.Progress(p)
	}
}

// pack makes the package in w, and gives it its name at the end.
func (o *Order) pack(ctx context.Context, w *workshop) (*Result, error) {
	var left []Advice
	listed, err := intake.ListFolder(ctx, o.Folder, intake.FolderOptions{Skip: func(path string) bool {
		if !intake.IsSystemFile(path) {
			return false
		}
		left = append(left, Advice{Path: path, Text: both("left_out")})
		return true
	}})
	var p *plan
	if err == nil {
		err = o.fits(listed)
	}
	if err == nil {
		var advice []Advice
		if p, advice, err = o.planByCatalogue(ctx, listed); len(advice) > 0 && advice[0].Stops {
			return &Result{Advice: advice}, nil
		}
		left = append(advice, left...)
	}
	if err == nil {
		if p == nil {
			p = o.plan(listed)
		}
		err = o.copy(ctx, w, p)
	}
	if errors.Is(err, intake.ErrRule) {
		return &Result{Advice: refusals(err)}, nil
	}
	if err != nil {
		return nil, err
	}
	if err := p.describe(w); err != nil {
		return nil, err
	}
	if o.ZIP {
		if advice := p.unsafeInZIP(); len(advice) > 0 {
			return &Result{Advice: advice}, nil
		}
	}
	report, err := o.inspect(ctx, w, p)
	if err != nil {
		return nil, err
	}
	r := &Result{Report: report, Advice: append(findings(report, p), left...)}
	if report.Overall == fournature.Fail || r.Asks() {
		return r, nil
	}
	r.Handover = o.handover(p, report)
	if o.ZIP {
		zip, err := o.compress(ctx, w, p)
		if err != nil {
			return nil, err
		}
		r.Handover.Packages = []form.Package{zip}
	}
	if o.DiscBytes > 0 {
		if r.Handover.Packages, err = o.cut(w, p); err != nil {
			return nil, err
		}
	}
	r.Package, r.Forms = o.Target, o.Target+"-表格.html"
	if o.Catalogue {
		r.Catalogue = o.catalogue()
		if err := w.catalogue(append(p.bagDocuments(), intake.FetchFile(p.payload))); err != nil {
			return nil, err
		}
	}
	if err := w.finish(o, r); err != nil {
		return nil, err
	}
	return r, nil
}

// copy copies and hashes the files of the folder.
func (o *Order) copy(ctx context.Context, w *workshop, p *plan) error {
	files, err := intake.ReadFolder(ctx, o.Folder, intake.FolderOptions{
		Skip: intake.IsSystemFile,
		Copy: func(f *intake.File) (io.WriteCloser, error) {
			to, ok := p.place(f.Path)
			if !ok {
				return nil, &intake.RuleError{Rule: intake.RuleContent, Item: f.Path, Code: "changed", What: "file is new", Way: "close the program that writes there, then try again"}
			}
			twice := &intake.RuleError{Rule: intake.RuleStructure, Item: f.Path, Code: "name_twice", What: "has the name of another file of the package", Way: "rename it"}
			if o.Layout == Tree && strings.EqualFold(path.Base(to), transfer.MetadataFile) {
				return nil, twice
			}
			copied, err := w.create(to, f.ModTime)
			if errors.Is(err, fs.ErrExist) { // two files of one item, or names that the target's disk takes for one
				return nil, twice
			}
			return copied, err
		},
		Progress: func(p intake.FolderProgress) {
			o.report(Progress{Copying, p.Files, p.FilesTotal, p.Bytes, p.BytesTotal})
		},
	})
	p.payload = files
	return err
}

// name is what the package's folder is called, also in a ZIP file.
func (o *Order) name() string { return strings.TrimSuffix(filepath.Base(o.Target), zipSuffix) }

// title is what the package is called.
func (o *Order) title() string {
	if o.Slip.Name != "" {
		return o.Slip.Name
	}
	folder := o.Folder
	if abs, err := filepath.Abs(folder); err == nil {
		folder = abs
	}
	return filepath.Base(folder)
}

package delivery

import (
	"context"
	"io"
	"strings"

	"dengbei/registry/intake"
)

// Forms that a package can have. One that lies in a ZIP or a TAR file has "+zip" or "+tar" behind its form, as "bagit+zip"; a folder in one
// is just "zip" or "tar". So it is with the other archives: 7z, rar, iso, tgz, tbz2, txz and tzst.
const (
	FormFolder   = "folder"   // files and nothing that describes them; [intake.Record.Form] is "" for it
	FormBag      = "bagit"    // RFC 8493 and its drafts from 0.93
	FormTransfer = "dat93"    // transfer package of items (移交信息包), DA/T 93-2022, annex B
	FormTable    = "table"    // a folder with a catalogue that is a table
	FormEEP      = "eep"      // encapsulated packages (电子文件封装包), DA/T 48-2009
	FormCase     = "case"     // an e-government case (办件)
	FormDocument = "document" // an official document (电子公文) with drafts and process sheet
	FormStream   = "stream"   // what a program wrote to its end, as a dump of a database

	// FormCatalogue is such a catalogue by itself, without what it lists. It is never recognised: files may have been forgotten.
	FormCatalogue = "catalogue"

	// FormCases has the cases that an agent has taken from an office's system, each an item. It is never recognised.
	FormCases = "cases"
)

// Forms lists the forms that [Options.Form] can name.
func Forms() []string {
	return []string{FormFolder, FormBag, FormTransfer, FormTable, FormEEP, FormCase, FormDocument, FormStream, FormCatalogue}
}

// Tree is the files of one package, wherever they lie.
type Tree struct {
	// Files are in byte order of their paths, which have passed [intake.CheckPath]. A zero digest stands for one that nobody has computed.
	Files []intake.File
	// Open opens a file of Files for reading; calls may be concurrent. Only what also implements [io.ReaderAt], as *os.File does, can be read
	// as a ZIP or TAR file.
	Open func(path string) (io.ReadCloser, error)
	// Searched, if set, is shared by readings of the same files, which must not be concurrent.
	Searched *Searched
	// EarlierNames decodes the names in a container as releases up to 0.6 did, so that the members of their records keep their paths.
	EarlierNames bool
}

// TreeOf returns the files of a record, which are read by the rules of its registration.
func TreeOf(r *intake.Record, open func(path string) (io.ReadCloser, error)) Tree {
	return Tree{Files: r.Files, Open: open, EarlierNames: r.EarlierRules}
}

// Options tunes [Read]. The zero value recognises the form.
type Options struct {
	// Form is how to read the package; "" recognises it.
	Form string
	// Columns says for headings of a catalogue which element of DA/T 46 they stand for, beyond those in use everywhere. [Delivery.Metadata] keeps it,
	// so that another reader can be given the same by [Columns].
	Columns map[string]string
	// AnyCase is for a sender. Columns then match in any case, and [Delivery.Metadata] has them as the catalogues spell them too. Other readers
	// leave it unset, so that a registered record keeps its items.
	AnyCase bool
	// Item, if set, is told every item (件) in the order of the package. Its error ends the reading and is returned.
	Item func(*Item) error
	// Listed has Item told the entries of a [FormCatalogue] too, which have no files.
	Listed bool
	// Remote says that each file that is opened has to be fetched first. The search for a catalogue then opens only a few small files beside those
	// that are named as one.
	Remote bool
	// Claim, if set, is given each digest that the package states of a file, named by its place in [Tree.Files], in place of a comparison here.
	// Digests of files in a ZIP or TAR file are always compared.
	Claim func(file int, algorithm string, sum []byte)
	// Skim leaves out what needs every byte: digests, and whether all of a ZIP or TAR file can be unpacked.
	Skim bool
	// AllBags also checks the bags in the package's folders and archives, for which these are opened.
	AllBags bool
	// UnusedCatalogues names what looks like a catalogue in a folder or a bag that is read without one.
	UnusedCatalogues bool
	// Basic reads catalogues as release 0.2 did, without special headings and volumes that have no code, so that a record which was registered
	// then keeps its items and their order.
	Basic bool
	// Progress, if set, is told how many bytes more were read, of files whose digests have to be computed. Calls may be concurrent.
	Progress func(sizeBytes int64)
}

// Delivery is what a package turned out to be.
type Delivery struct {
	Form     string           // as in [intake.Record.Form], except that a plain folder is [FormFolder]
	Title    string           // what the package calls itself; "" if it does not
	Metadata []intake.Element // of the package as a whole
	Items    int              // 件 that it describes
	Checked  []Checked        // items of the inspection that were looked into, in the order of their numbers
	Faults   []Fault          // at most [MaxFaults] failures and as many warnings of one code, in the order of the package
	Omitted  map[string]int   // faults beyond that, by item of the inspection
	// Signed counts the encapsulated packages with signatures of their own, which nobody here checks.
	Signed int
	// WholeDump says that a stream is a database dump with all its closing marks.
	WholeDump bool
	// Notes say how catalogues were read: headings, columns, first entries and skipped rows. They are no faults.
	Notes []Fault
}

// Item is one 件, or a volume (案卷) if its 聚合层次 says so.
type Item struct {
	Path     string           // where it is described: its folder or file, or the catalogue with a colon and the row
	Metadata []intake.Element // in the order of the package; unknown names are kept
	Files    []string         // its content, as paths of the tree
	Formats  []Format         // of those files, and of embedded documents, as far as it states them

	// Advisory names the elements whose values only warn where a metadata scheme would fail them: codes, a database's binary fields,
	// and what an item has from its volume or sheet.
	Advisory []string

	imported bool // an officer has mapped its codes in the plan of an import
}

// Format is what metadata say of a file's format (格式信息), in their own words.
type Format struct{ Path, Declared string }

// Checked says that an item of the inspection was looked into, and over how much. Without a [Fault] of the same rule it has passed.
type Checked struct {
	Rule  string // number of the item, such as "1-13"
	Files int
	Bytes int64
}

// Failed reports whether a fault is more than a warning.
func (d *Delivery) Failed() bool {
	for i := range d.Faults {
		if d.Faults[i].Fail {
			return true
		}
	}
	return false
}

func newReading(ctx context.Context, t Tree, opt Options) *reading {
	return &reading{ctx: ctx, opt: opt, tree: t, files: t.Files, out: &Delivery{}, faults: map[faultKind]int{}, checked: map[string]*Checked{}}
}

// Read reads the package in t. Whatever is wrong with the package stands in [Delivery.Faults]; an error means that it could not be read,
// as with a disk that fails, or that ctx has ended.
func Read(ctx context.Context, t Tree, opt Options) (*Delivery, error) {
	return newReading(ctx, t, opt).run()
}

// ReadAsRelease05 is [Read] with a mapping as releases up to 0.5 described it: only in [FormTable] and [FormCatalogue], and as it is spelled.
// Cells and names are decoded as they were then. That gives the ID under which they registered the package.
func ReadAsRelease05(ctx context.Context, t Tree, opt Options) (*Delivery, error) {
	r := newReading(ctx, t, opt)
	r.opt.AnyCase, r.asRelease05, r.tree.EarlierNames = false, true, true
	return r.run()
}

func (r *reading) run() (*Delivery, error) {
	form, _, _ := strings.Cut(r.opt.Form, "+")
	if kind := containerOf(r.tree, form); kind != "" {
		inside, err := r.unpack(kind)
		if err != nil {
			return nil, err
		}
		defer inside.Close()
		if form == kind {
			form = FormFolder
		}
	}
	r.names()
	if form != FormFolder {
		form = r.recognise(form)
	}
	if err := r.read(form); err != nil {
		return nil, err
	}
	if err := r.nameUnreadLists(form); err != nil {
		return nil, err
	}
	r.nameUnusedColumns(form)
	r.describeColumns(form)
	if err := r.verify(); err != nil {
		return nil, err
	}
	if err := r.otherBags(form); err != nil {
		return nil, err
	}
	r.finish(form)
	return r.out, nil
}

// Inside returns the files within t if it is a ZIP or TAR file that is read as a package of a form, and else no files. They can be opened until the
// closer is closed; what cannot be read of them is left out, and a fault that [Read] finds.
func Inside(ctx context.Context, t Tree, form string) (Tree, io.Closer, error) {
	form, _, _ = strings.Cut(form, "+")
	kind := containerOf(t, form)
	if kind == "" {
		return Tree{}, io.NopCloser(nil), nil
	}
	r := &reading{ctx: ctx, tree: t, files: t.Files, out: &Delivery{}, faults: map[faultKind]int{}, checked: map[string]*Checked{}}
	end, err := r.unpack(kind)
	if err != nil || r.container == "" {
		return Tree{}, end, err
	}
	return r.tree, end, nil
}

// read reads the package as one of a form.
func (r *reading) read(form string) error {
	switch form {
	case FormBag:
		if err := r.bag(); err != nil {
			return err
		}
		return r.bagCatalogue()
	case FormTransfer:
		return r.transfer()
	case FormTable:
		return r.table(false)
	case FormCatalogue:
		if !r.opt.Listed {
			r.opt.Item = nil // no item is here: its 档号 stays free for the delivery that brings it
		}
		return r.table(true)
	case FormEEP:
		return r.eep()
	case FormCase, FormDocument:
		return r.parted(form)
	case FormCases:
		return r.cases()
	case FormStream:
		return r.stream()
	case FormFolder:
		return r.unusedCatalogues()
	default:
		r.fail("form_unknown", "", "form", form)
	}
	return nil
}

package fournature

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"

	"github.com/emmansun/gmsm/smx509"

	"dengbei/registry/inspection/structure"
	"dengbei/registry/internal/litter"
)

// remarks says which item a remark about a file's inside belongs to, and what it does to it.
var remarks = map[structure.Code]struct {
	item   string
	result Result
}{
	structure.Damaged:  {"3-4", Warn},
	structure.Unopened: {"3-4", Open},

	structure.Unexamined:    {"3-4", Open},
	structure.Undecoded:     {"3-4", Open},
	structure.ArchiveUnread: {"3-4", Open},
	structure.Restricted:    {"3-8", Warn},

	structure.Encrypted: {"3-8", Fail}, // 国办发〔2023〕26号, art. 9: decrypted before it is archived
	structure.Entities:  {"3-8", Fail},
	structure.Packing:   {"3-8", Fail},
	structure.Active:    {"3-8", Warn},

	// A signature that does not hold is a fact about a record, which an archive may have to take as it is: an officer decides.
	structure.SignatureHolds:     {"1-1b", Pass},
	structure.SignatureUntrusted: {"1-1b", Open},
	structure.SignatureUnread:    {"1-1b", Open},
	structure.SignaturePartial:   {"1-1b", Warn},
	structure.SignatureBroken:    {"1-1b", Warn},

	structure.SealHolds:     {"1-1c", Pass},
	structure.SealUntrusted: {"1-1c", Open},
	structure.SealUnread:    {"1-1c", Open},
	structure.SealPartial:   {"1-1c", Warn},
	structure.SealBroken:    {"1-1c", Warn},

	structure.StampHolds:     {"1-1d", Pass},
	structure.StampUntrusted: {"1-1d", Open},
	structure.StampBroken:    {"1-1d", Warn},
	structure.StampUnread:    {"1-1d", Open},

	structure.ClaimBroken: {"3-4", Warn},
}

// lookOptions say how one file is looked into.
type lookOptions struct {
	roots      *smx509.CertPool
	isPackage  bool         // see [structure.File]
	namedScans bool         // see [Options]
	text       func(string) // is given its text in pieces; may be nil
}

// unsearched is about a file in which nobody has looked for encryption and active content. Unlike a container that may hide other files, it holds
// no delivery up.
var unsearched = problem{item: "3-8", code: "not_searched", result: Open}

// lookInside recognises a file that was read into c, looks inside, and says how far that got.
func lookInside(ctx context.Context, name string, c *capture, middle io.ReaderAt, formats *Formats, opt lookOptions) (FileFormat, []problem, structure.Result) {
	ctx, cancel := context.WithTimeout(ctx, structure.PatienceFor(c.size))
	defer cancel()
	r := formats.recognise(ctx, name, c, middle)
	// Nobody has seen whether anything in it is encrypted.
	unseen := func(reason string) problem {
		return problem{item: "3-8", code: string(structure.Unopened), result: Open, params: map[string]string{"reason": reason}}
	}
	const slow, unsought = "it takes too long to read", "the file was not looked through"
	if ctx.Err() != nil {
		return FileFormat{}, []problem{problemOf(structure.TooSlow()), unseen(slow)}, structure.Result{}
	}
	if r.closed {
		const unsafe = "its content cannot be opened safely"
		if r.found[0].item != "3-4" {
			r.found = append(r.found, problemOf(structure.Remark{Code: structure.Unopened, Params: map[string]string{"reason": unsafe}}))
		}
		if isZip(c.head) { // its members may be larger than a scanner takes
			unscanned := unseen(unsafe)
			unscanned.item = "4-2"
			r.found = append(r.found, unscanned)
		}
		return r.format, append(r.found, unseen(unsafe)), structure.Result{}
	}
	if r.proof {
		return r.format, nil, structure.Result{Searched: true}
	}
	if middle == nil && c.size > 2*edgeBytes {
		const once = "its content can be read once only"
		r.found = append(r.found, problemOf(structure.Remark{Code: structure.Unopened, Params: map[string]string{"reason": once}}))
		switch {
		case isZip(c.head), isOLE(c.head):
			r.found = append(r.found, unseen(once))
		case structure.IsLockedPDF(c.window(nil), c.size): // that stands at an end of the file
			r.found = append(r.found, problemOf(structure.Remark{Code: structure.Encrypted, Params: map[string]string{"part": "PDF"}}))
		case bytes.HasPrefix(c.head, []byte("%PDF-")):
			r.found = append(r.found, unsearched, problemOf(structure.Remark{Code: structure.SignatureUnread, Params: map[string]string{"problem": unsought}}))
		default:
			r.found = append(r.found, unsearched)
		}
		return r.format, r.found, structure.Result{}
	}
	if opt.text == nil {
		opt.text = func(string) {}
	}
	file := structure.File{Name: name, Content: c.window(middle), Size: c.size, Zip: r.zip, Roots: opt.roots, Package: opt.isPackage}
	seen := structure.Examine(ctx, file, opt.text)
	if litter.Is(name, c.size) {
		r.found = nil
		if len(seen.Remarks) == 1 && seen.Remarks[0].Code == structure.Unexamined {
			seen.Remarks, seen.AllText, seen.Searched = nil, true, true
		}
	}
	if isOverwrittenScan(name, c.size, r.found, seen.Remarks) {
		seen.Remarks = []structure.Remark{{Code: structure.Damaged, Params: map[string]string{"problem": "its content is of no known format"}}}
	}
	hasDamage := func(r structure.Remark) bool { return r.Code == structure.Damaged }
	if opt.namedScans && isMisnamedScan(name, c, r.format) && !slices.ContainsFunc(seen.Remarks, hasDamage) {
		seen.Remarks = append(seen.Remarks, structure.Remark{Code: structure.Damaged, Params: map[string]string{"problem": "its content is no picture, PDF or OFD"}})
	}
	isDamaged := slices.ContainsFunc(seen.Remarks, hasDamage)
	for _, remark := range seen.Remarks {
		p := problemOf(remark)
		if isDamaged && (remark.Code == structure.Undecoded || remark.Code == structure.Unexamined) { // a person looks at the file anyway
			continue
		}
		if r.found = append(r.found, p); remark.Code == structure.ArchiveUnread { // its members may be anything
			for _, p.item = range []string{"3-8", "4-2", "X-1"} {
				r.found = append(r.found, p)
			}
		} else if p.result == Fail { // encrypted, or otherwise closed to the reader
			r.found = append(r.found, problemOf(structure.Remark{Code: structure.Unopened, Params: map[string]string{"reason": "see item 3-8"}}))
		}
	}
	if ctx.Err() != nil {
		r.found = append(r.found, unseen(slow))
	} else if !seen.Searched && !slices.ContainsFunc(r.found, func(p problem) bool { return p.item == "3-8" && p.result != Warn }) {
		r.found = append(r.found, unsearched)
	}
	return r.format, r.found, seen
}

// isOverwrittenScan reports a file that is named as a scan, and of which neither the signatures nor a reader can make anything.
func isOverwrittenScan(name string, sizeBytes int64, found []problem, remarks []structure.Remark) bool {
	const sectorBytes = 512
	isUnknown := slices.ContainsFunc(found, func(p problem) bool { return p.code == "format_unknown" || p.code == "format_name_only" })
	isUnread := len(remarks) == 1 && remarks[0].Code == structure.Unexamined
	return isUnknown && isUnread && sizeBytes >= sectorBytes && structure.HasScanEnding(name)
}

// isMisnamedScan reports a file that is named as a scan and is something else, such as text. A scan with another scan's ending is none.
func isMisnamedScan(name string, c *capture, format FileFormat) bool {
	isPicture := strings.HasPrefix(format.MIME, "image/") && !strings.Contains(format.MIME, "xml")
	isScan := isPicture || isZip(c.head) || structure.BeginsAsScan(c.head)
	return structure.HasScanEnding(name) && c.size > 0 && !isScan && !litter.Is(name, c.size)
}

func problemOf(r structure.Remark) problem {
	to := remarks[r.Code]
	return problem{item: to.item, code: string(r.Code), result: to.result, params: r.Params}
}

package intake

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dengbei/chunkstore/digest"
)

// Limits of one submission.
const (
	MaxFiles         = 1_000_000 // over all records
	MaxFolders       = 1_000_000 // that hold them, over all records
	MaxRecords       = 100_000
	MaxElements      = 1_000 // metadata elements of one record
	maxElementsInAll = 1_000_000
	MaxNameBytes     = 512 // registrant, batch, case, class, element name
	MaxAgencies      = 32  // that take part in one case
	MaxTextBytes     = 64 << 10
	MaxEncodedBytes  = 512 << 20
	// MaxFileBytes keeps every sum of sizes far from overflow; no file system stores more in one file.
	MaxFileBytes = 8 << 50
)

// Submission is one delivery: what a registrant signs and an authority decides on.
type Submission struct {
	Registrant string        // the registrant's identity as enrolled at the centre; required
	Authority  string        // GB/T 2260 code of the authority that decides, six digits
	Batch      string        // the registrant's name for several deliveries that belong together (批次, 交接工作名称); may be empty
	Note       string        // free text for the officer; may be empty
	Class      string        // class of records, the centre's vocabulary; may be empty
	Corrects   digest.Digest // ID of a returned submission that this one replaces; zero for none
	Case       string        // ID of the case (办件) that the records are from; may be empty
	Agencies   []string      // registrants that take part in the case, the submission's own among them, in byte order; each hands in its part
	Series     string        // name of the registrant's series that the only record is a version of; may be empty
	Follows    digest.Digest // ID of the version before it, which tells it from an older one with the same content; may be zero
	Records    []Record      // at least one; the order is part of the content
}

// Record is one package: it gets one number and one certificate.
type Record struct {
	Title    string    // 题名; required
	Opening  string    // opening opinion 开放利用意见: [OpeningOpen], [OpeningControlled] or ""
	Secrecy  string    // GB/T 7156 code; "" means [SecrecyPublic]
	Amends   string    // number of the registered record that this one takes the place of (更正, 变更登记); "" for none
	Converts string    // number of the registered record whose content this one has in other formats (转换, 迁移); "" for none. Both stay
	Report   int       // year that it is the registrant's annual report for (年度档案管理情况登记); 0 for other records
	Form     string    // how it was delivered, such as "bagit" or "dat93+zip", at most 32 of a-z 0-9 "+"; "" for files in a folder
	Metadata []Element // elements by their DA/T 46 name; unknown names are kept; order and repetition are content
	Files    []File    // the payload; order is not content

	// BasicCatalogue marks a stored record that was registered under the basic rules for catalogues, by which it is read again. It is not content.
	BasicCatalogue bool `json:"-"`
	// EarlierRules marks a stored record of a release up to 0.6: its system files are items, and the names in its container were decoded
	// together. It is not content.
	EarlierRules bool `json:"-"`
}

// Opening opinions.
const (
	OpeningOpen       = "OPEN"
	OpeningControlled = "CONTROLLED"
)

// Secrecy codes of GB/T 7156-2003. Only the first two may enter this system.
const (
	SecrecyPublic       = "GK" // 公开
	SecrecyRestricted   = "XZ" // 限制
	SecrecySecret       = "MM" // 秘密
	SecrecyConfidential = "JM" // 机密
	SecrecyTop          = "UM" // 绝密
)

// Element is one metadata element of a record.
type Element struct {
	Name  string
	Value string
}

// File is one file of a record as declared by the sender.
type File struct {
	Path      string // slash separated, relative to the payload of its record; see [CheckPath]
	SizeBytes int64
	SHA256    digest.Digest
	SM3       digest.Digest
	ModTime   time.Time // as found at the sender, UTC; zero if unknown; not part of the ID
}

// Totals returns the number of files and their bytes over all records; sizes that no disk holds add up to [math.MaxInt64].
func (s *Submission) Totals() (files int, sizeBytes int64) {
	for i := range s.Records {
		for j := range s.Records[i].Files {
			files++
			if sizeBytes += s.Records[i].Files[j].SizeBytes; sizeBytes < 0 {
				sizeBytes = math.MaxInt64
			}
		}
	}
	return files, sizeBytes
}

// BlockBytes is what a file or a folder takes of a disk beside its content.
const BlockBytes = 4 << 10

// DiskBytes returns the room that the files of a valid s take on a disk, with the folders that hold them.
func (s *Submission) DiskBytes() int64 {
	files, sizeBytes := s.Totals()
	for i := range s.Records {
		files += countFolders(s.Records[i].Files)
	}
	if sizeBytes += int64(files) * BlockBytes; sizeBytes < 0 {
		return math.MaxInt64
	}
	return sizeBytes
}

// countFolders counts the folders that hold files. A path of 4 KB can name a thousand, so none is put down: in path order, those
// that a file shares with any before it, it shares with the one before it.
func countFolders(files []File) int {
	n, before := 0, ""
	for _, f := range sorted(files) {
		shared := 0
		for shared < min(len(before), len(f.Path)) && before[shared] == f.Path[shared] {
			shared++
		}
		n += strings.Count(f.Path[shared:], "/")
		before = f.Path
	}
	return n
}

func tooManyFolders() *RuleError {
	return &RuleError{Rule: RuleCount, Item: "folders", Code: "too_many", What: fmt.Sprintf("more than %d folders", MaxFolders), Way: "split the delivery"}
}

// Validate reports the first rule s breaks, as a [*RuleError]. It does not judge secrecy; see [CheckSecrecy].
func (s *Submission) Validate() error {
	if err := checkName("registrant", s.Registrant, true); err != nil {
		return err
	}
	if !isRegionCode(s.Authority) {
		return &RuleError{Rule: RuleForm, Item: "authority", What: fmt.Sprintf("%.32q is not a six-digit region code", s.Authority), Way: "give the code of the deciding authority, such as 330102"}
	}
	if err := checkName("batch", s.Batch, false); err != nil {
		return err
	}
	if err := checkName("class", s.Class, false); err != nil {
		return err
	}
	if err := checkText("note", s.Note); err != nil {
		return err
	}
	if err := s.checkCase(); err != nil {
		return err
	}
	if !s.Corrects.IsZero() && s.Corrects.Algorithm() != digest.SHA256 {
		return &RuleError{Rule: RuleForm, Item: "corrects", What: "is not a submission ID", Way: "give the ID of the returned submission"}
	}
	if len(s.Records) == 0 || len(s.Records) > MaxRecords {
		return &RuleError{Rule: RuleCount, Item: "records", What: fmt.Sprintf("%d records, allowed are 1 to %d", len(s.Records), MaxRecords), Way: "split the delivery"}
	}
	if err := s.checkSeries(); err != nil {
		return err
	}
	files, folders, elements := 0, 0, 0
	for i := range s.Records {
		if s.Records[i].Report != 0 && len(s.Records) > 1 {
			return &RuleError{Rule: RuleCount, Item: "records", What: "an annual report comes with other records", Way: "hand the report in alone"}
		}
		if elements += len(s.Records[i].Metadata); elements > maxElementsInAll {
			return &RuleError{Rule: RuleForm, Item: "metadata", What: fmt.Sprintf("more than %d elements", maxElementsInAll), Way: "split the delivery"}
		}
		if files += len(s.Records[i].Files); files > MaxFiles {
			return &RuleError{Rule: RuleCount, Item: "files", What: fmt.Sprintf("more than %d files", MaxFiles), Way: "split the delivery"}
		}
		if folders += countFolders(s.Records[i].Files); folders > MaxFolders {
			return tooManyFolders()
		}
	}
	for i := range s.Records {
		if err := s.Records[i].validate(i); err != nil {
			return err
		}
	}
	return nil
}

func (s *Submission) checkCase() error {
	if err := checkName("case", s.Case, false); err != nil {
		return err
	}
	wrong := func(what, way string) error {
		return &RuleError{Rule: RuleForm, Item: "agencies", What: what, Way: way}
	}
	switch {
	case s.Case == "" && len(s.Agencies) > 0:
		return wrong("are named without a case", "give the ID of the case too")
	case s.Case == "":
		return nil
	case len(s.Agencies) > MaxAgencies:
		return wrong(fmt.Sprintf("%d agencies, at most %d", len(s.Agencies), MaxAgencies), "name those that hand in records")
	case !slices.Contains(s.Agencies, s.Registrant):
		return wrong("lack the registrant itself", fmt.Sprintf("list every agency that takes part in the case, and at least [%q]", s.Registrant))
	}
	for i, a := range s.Agencies {
		if err := checkName("agency", a, true); err != nil {
			return err
		}
		if i > 0 && s.Agencies[i-1] >= a {
			return wrong(fmt.Sprintf("%.80q stands twice, or out of order", a), "name each once, in byte order")
		}
	}
	return nil
}

func (r *Record) validate(ordinal int) error {
	item := fmt.Sprintf("record %d", ordinal)
	if err := checkName(item+" title", r.Title, true); err != nil {
		return err
	}
	switch r.Opening {
	case "", OpeningOpen, OpeningControlled:
	default:
		return &RuleError{Rule: RuleForm, Item: item + " opening", What: fmt.Sprintf("unknown opinion %.32q", r.Opening), Way: "give OPEN, CONTROLLED or nothing"}
	}
	switch r.Secrecy {
	case "", SecrecyPublic, SecrecyRestricted, SecrecySecret, SecrecyConfidential, SecrecyTop:
	default:
		return &RuleError{Rule: RuleForm, Item: item + " secrecy", What: fmt.Sprintf("unknown code %.32q", r.Secrecy), Way: "give GK or XZ"}
	}
	if err := checkName(item+" amends", r.Amends, false); err != nil {
		return err
	}
	if err := checkName(item+" converts", r.Converts, false); err != nil {
		return err
	}
	if r.Converts != "" && (r.Amends != "" || r.Report != 0) {
		return &RuleError{Rule: RuleForm, Item: item + " converts", What: "it cannot take a record's place, or be an annual report, at the same time",
			Way: "hand the converted files in as a record of their own"}
	}
	if r.Report != 0 && (r.Report < 1949 || r.Report > 9999) {
		return &RuleError{Rule: RuleForm, Item: item + " report", What: fmt.Sprintf("%d is no year", r.Report), Way: "give the year that is reported on, in four digits"}
	}
	if len(r.Form) > 32 || strings.Trim(r.Form, "abcdefghijklmnopqrstuvwxyz0123456789+") != "" {
		return &RuleError{Rule: RuleForm, Item: item + " form", What: fmt.Sprintf("%.64q is no form of a delivery", r.Form), Way: "hand it in again with the program that describes it"}
	}
	if len(r.Metadata) > MaxElements {
		return &RuleError{Rule: RuleForm, Item: item + " metadata", What: fmt.Sprintf("%d elements, the limit is %d", len(r.Metadata), MaxElements), Way: "move bulk metadata into a file of the record"}
	}
	for _, e := range r.Metadata {
		if err := checkName(item+" metadata element", e.Name, true); err != nil {
			return err
		}
		if err := checkText(item+" metadata "+e.Name, e.Value); err != nil {
			return err
		}
	}
	if len(r.Files) == 0 {
		return &RuleError{Rule: RuleStructure, Item: item, What: "holds no file", Way: "add the record's files or leave the record out"}
	}
	if err := checkFiles(r.Files); err != nil || !hasLongNames(r.Files) {
		return err
	}
	return checkFiles(asStored(r.Files)) // a short name may be another file's own
}

// checkFiles checks every file, and that no two need the same name: neither twice the same path, nor one path as a
// file and as a folder.
func checkFiles(files []File) error {
	paths := make(map[string]struct{}, len(files))
	for i := range files {
		f := &files[i]
		if err := CheckPath(f.Path); err != nil {
			return err
		}
		if f.SizeBytes < 0 || f.SizeBytes > MaxFileBytes {
			return &RuleError{Rule: RuleBytes, Item: f.Path, What: fmt.Sprintf("impossible size %d", f.SizeBytes), Way: "describe the file again"}
		}
		if f.SHA256.Algorithm() != digest.SHA256 || f.SM3.Algorithm() != digest.SM3 {
			return &RuleError{Rule: RuleDigest, Item: f.Path, What: "SHA-256 or SM3 digest is missing", Way: "describe the file again with both digests"}
		}
		if _, twice := paths[f.Path]; twice {
			return pathError(f.Path, "name_twice", "path occurs twice", "name every file once")
		}
		paths[f.Path] = struct{}{}
	}
	dirs := make(map[string]struct{})
	for i := range files {
		dir := files[i].Path
		for {
			cut := strings.LastIndexByte(dir, '/')
			if cut < 0 {
				break
			}
			dir = dir[:cut]
			if _, known := dirs[dir]; known {
				break
			}
			if _, clash := paths[dir]; clash {
				return pathError(dir, "name_twice", "is a file and a folder at once", "rename one of them")
			}
			dirs[dir] = struct{}{}
		}
	}
	return nil
}

// sorted returns files in path order, which is files itself if it is in order already.
func sorted(files []File) []File {
	byPath := func(a, b File) int { return strings.Compare(a.Path, b.Path) }
	if slices.IsSortedFunc(files, byPath) {
		return files
	}
	c := slices.Clone(files)
	slices.SortFunc(c, byPath)
	return c
}

func checkName(item, v string, required bool) error {
	switch {
	case v == "" && required:
		return &RuleError{Rule: RuleForm, Item: item, What: "is empty", Way: "fill it in"}
	case len(v) > MaxNameBytes && !strings.HasSuffix(item, " title"), len(v) > 4*MaxNameBytes:
		return &RuleError{Rule: RuleForm, Item: item, What: fmt.Sprintf("%d bytes long, too long", len(v)), Way: "shorten it"}
	case !utf8.ValidString(v):
		return &RuleError{Rule: RuleForm, Item: item, What: "is not valid UTF-8", Way: "write it in UTF-8"}
	case strings.ContainsFunc(v, unicode.IsControl):
		return &RuleError{Rule: RuleForm, Item: item, What: "contains a control character", Way: "write it on one line without control characters"}
	}
	return nil
}

func checkText(item, v string) error {
	switch {
	case len(v) > MaxTextBytes:
		return &RuleError{Rule: RuleForm, Item: item, What: fmt.Sprintf("%d bytes long, the limit is %d", len(v), MaxTextBytes), Way: "move the text into a file of the record"}
	case !utf8.ValidString(v):
		return &RuleError{Rule: RuleForm, Item: item, What: "is not valid UTF-8", Way: "write it in UTF-8"}
	}
	return nil
}

func isRegionCode(s string) bool {
	return len(s) == 6 && strings.Trim(s, "0123456789") == ""
}

package intake

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/internal/beijing"
)

// Names of the tag files of a bag.
const (
	BagManifestSHA256 = "manifest-sha256.txt"
	BagManifestSM3    = "manifest-sm3.txt"
	BagRecord         = "dengbei/record.json"
	BagCodes          = "dengbei/codes.txt" // see [Quarantine.PutCodes]
	BagNames          = "dengbei/names.txt" // see [StoredPath]
	bagDeclaration    = "bagit.txt"
	bagInfoName       = "bag-info.txt"
	bagTagManifest    = "tagmanifest-sha256.txt"
	bagFetch          = "fetch.txt"
)

// BagInfo is what a bag says about itself besides its files.
type BagInfo struct {
	Submission digest.Digest
	Ordinal    int       // of the record in the submission
	Registrant string    // becomes Source-Organization
	At         time.Time // becomes Bagging-Date, the day in Asia/Shanghai (UTC+8)
	RecordJSON []byte    // content of dengbei/record.json, stored as given
}

// BagDigests are what a certificate commits to.
type BagDigests struct {
	ManifestSHA256 digest.Digest // SHA-256 of manifest-sha256.txt
	ManifestSM3    digest.Digest // SM3 of manifest-sm3.txt
}

// WriteBag makes dir, which holds the payload of rec in data/, a BagIt 1.0 bag (RFC 8493): bagit.txt, bag-info.txt,
// manifest-sha256.txt, manifest-sm3.txt, dengbei/record.json and tagmanifest-sha256.txt, which lists dengbei/codes.txt too if that is there. The digests of the files are
// taken from rec and not computed again; names and sizes below data/ must match rec exactly, else a [*RuleError]. The
// same input gives the same bytes, writing it again is not an error, and on nil they survive power loss.
func WriteBag(dir string, rec *Record, info BagInfo) (BagDigests, error) {
	return writeBag(dir, rec, info, comparePayload)
}

// WriteBagTags is [WriteBag] for a record whose payload does not lie in dir.
func WriteBagTags(dir string, rec *Record, info BagInfo) (BagDigests, error) {
	return writeBag(dir, rec, info, func(*os.Root, []File) error { return nil })
}

func writeBag(dir string, rec *Record, info BagInfo, checkPayload func(*os.Root, []File) error) (BagDigests, error) {
	fail := func(err error) (BagDigests, error) { return BagDigests{}, fmt.Errorf("write bag %s: %w", dir, err) }
	if err := rec.validate(info.Ordinal); err != nil {
		return fail(err)
	}
	if err := checkName("registrant", info.Registrant, true); err != nil {
		return fail(err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return fail(err)
	}
	defer root.Close()
	files := sorted(asStored(rec.Files))
	if err := checkPayload(root, files); err != nil {
		return fail(err)
	}
	if err := root.MkdirAll(path.Dir(BagRecord), 0o700); err != nil {
		return fail(err)
	}
	more := []TagFile{{BagRecord, info.RecordJSON}}
	if names := longNames(rec.Files); names != nil {
		more = append(more, TagFile{BagNames, names})
	}
	codes, err := readBounded(root, BagCodes, maxCodesBytes)
	if err == nil {
		more = append(more, TagFile{BagCodes, codes})
	} else if !errors.Is(err, fs.ErrNotExist) {
		return fail(err)
	}
	var digests BagDigests
	for _, t := range TagFiles(files, bagInfo(files, info), more...) {
		if err := replaceSynced(root, t.Name, t.Content); err != nil {
			return fail(err)
		}
		switch t.Name {
		case BagManifestSHA256:
			digests.ManifestSHA256 = digest.Of(t.Content)
		case BagManifestSM3:
			digests.ManifestSM3 = digest.OfSM3(t.Content)
		}
	}
	if err := errors.Join(syncDir(root, path.Dir(BagRecord)), syncDir(root, ".")); err != nil {
		return fail(err)
	}
	return digests, nil
}

// TagFile is one of the files that make a folder with a payload in data/ a bag.
type TagFile struct {
	Name    string
	Content []byte
}

// TagFiles returns the tag files of a BagIt 1.0 bag (RFC 8493) in the order in which they are to be written: bag-info.txt with info,
// bagit.txt, the payload manifests, more, and the tag manifest last. The files are in path order and have both digests; a value of info is one line.
func TagFiles(files []File, info []Element, more ...TagFile) []TagFile {
	var text bytes.Buffer
	for _, e := range info {
		fmt.Fprintf(&text, "%s: %s\n", e.Name, e.Value)
	}
	tags := append([]TagFile{
		{bagInfoName, text.Bytes()},
		{bagDeclaration, []byte("BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n")},
		{BagManifestSHA256, manifest(files, (*File).sha256)},
		{BagManifestSM3, manifest(files, (*File).sm3)},
	}, more...)
	slices.SortFunc(tags, func(a, b TagFile) int { return strings.Compare(a.Name, b.Name) })
	var tagManifest bytes.Buffer
	for _, t := range tags {
		fmt.Fprintf(&tagManifest, "%s  %s\n", digest.Of(t.Content).Hex(), t.Name)
	}
	return append(tags, TagFile{bagTagManifest, tagManifest.Bytes()})
}

// FetchFile returns the fetch.txt of a bag without its payload, which is its catalogue: the files come by another way. Each is named by its
// SHA-256 (RFC 6920), since it does not matter where it lies. The files are as for [TagFiles].
func FetchFile(files []File) TagFile {
	var text bytes.Buffer
	for i := range files {
		fmt.Fprintf(&text, "ni:///sha-256;%s %d %s/%s\n", base64.RawURLEncoding.EncodeToString(files[i].SHA256.Bytes()), files[i].SizeBytes, payloadName, inBag.Replace(files[i].Path))
	}
	return TagFile{bagFetch, text.Bytes()}
}

func (f *File) sha256() digest.Digest { return f.SHA256 }
func (f *File) sm3() digest.Digest    { return f.SM3 }

// PackageDigests returns the two digests that stand for a whole package on paper: those of its only file, or else those of the payload
// manifests that [WriteBag] gives it, which its certificate commits to. So sender, centre and certificate can be compared.
func PackageDigests(files []File) (sha256, sm3 digest.Digest) {
	if len(files) == 1 {
		return files[0].SHA256, files[0].SM3
	}
	files = sorted(asStored(files))
	return digest.Of(manifest(files, (*File).sha256)), digest.OfSM3(manifest(files, (*File).sm3))
}

// comparePayload walks data/ and reports the first file that is missing, extra or of another size.
func comparePayload(root *os.Root, files []File) error {
	sizes := make(map[string]int64, len(files))
	for i := range files {
		sizes[files[i].Path] = files[i].SizeBytes
	}
	err := fs.WalkDir(root.FS(), payloadName, func(p string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		p = strings.TrimPrefix(p, payloadName+"/")
		size, listed := sizes[p]
		if !listed {
			return &RuleError{Rule: RuleCount, Item: p, What: "lies in the payload but is not described", Way: "report this to the centre's operator: something else writes into the quarantine"}
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() || info.Size() != size {
			return &RuleError{Rule: RuleBytes, Item: p, What: fmt.Sprintf("%d bytes stored, %d described", info.Size(), size), Way: "report this to the centre's operator: the quarantine was changed"}
		}
		delete(sizes, p)
		return nil
	})
	if err != nil {
		return err
	}
	for i := range files {
		if _, left := sizes[files[i].Path]; left {
			return &RuleError{Rule: RuleContent, Item: files[i].Path, What: "is described but not stored", Way: "report this to the centre's operator: the quarantine was changed"}
		}
	}
	return nil
}

// inBag encodes a path for a tag file: RFC 8493 2.1.3 wants only LF, CR and %.
var inBag = strings.NewReplacer("%", "%25", "\n", "%0A", "\r", "%0D")

// manifest lists files, which are in path order.
func manifest(files []File, of func(*File) digest.Digest) []byte {
	const between = "  " + payloadName + "/"
	sizeBytes := 0
	for i := range files {
		sizeBytes += 2*digest.Size + len(between) + len(files[i].Path) + 1
	}

	b := make([]byte, 0, sizeBytes)
	for i := range files {
		b = append(hex.AppendEncode(b, of(&files[i]).Bytes()), between...)
		b = append(append(b, inBag.Replace(files[i].Path)...), '\n')
	}
	return b
}

func bagInfo(files []File, info BagInfo) []Element {
	return []Element{
		{"Bagging-Date", BaggingDate(info.At)}, {"External-Identifier", fmt.Sprintf("%s/%d", info.Submission.Hex(), info.Ordinal)},
		PayloadOxum(files), {"Source-Organization", info.Registrant},
	}
}

// BaggingDate returns the day of a bag, in Asia/Shanghai (UTC+8).
func BaggingDate(at time.Time) string { return at.In(beijing.Zone).Format(time.DateOnly) }

// PayloadOxum returns the element of bag-info.txt that sums the payload up.
func PayloadOxum(files []File) Element {
	var octets int64
	for i := range files {
		octets += files[i].SizeBytes
	}
	return Element{"Payload-Oxum", fmt.Sprintf("%d.%d", octets, len(files))}
}

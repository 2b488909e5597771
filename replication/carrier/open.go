package carrier

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/replication/manifest"
)

// Opened is a carrier whose files are to be taken off. What it says of itself is believed of nothing: a file is what its name says if its bytes
// hash to that, so that a carrier can be used as far as it can be read.
type Opened struct {
	Carrier Carrier

	root   *os.Root
	config digest.Digest // of the repository's config, whose name says nothing; zero if the list cannot be believed
}

// Open opens the carrier in a directory. An error matching [ErrInvalid] says that there is none.
func Open(dir string) (*Opened, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("carrier: %w", err)
	}
	b, err := readSmall(root, describing, maxDescription)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w: %w", dir, ErrInvalid, err), root.Close())
	}
	o := &Opened{root: root}
	if o.Carrier, err = Parse(b); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", dir, err), root.Close())
	}
	if o.Carrier.Kind != "" {
		return o, nil
	}
	if list, err := readSmall(root, listing, maxList); err == nil && digest.Of(list) == o.Carrier.List {
		if want, err := parseList(list); err == nil {
			o.config = want["data/"+o.Carrier.Repository+"/config"]
		}
	}
	return o, nil
}

// Close ends the use of the carrier.
func (o *Opened) Close() error { return o.root.Close() }

// Content is a file of a repository as it lies on a carrier. It has no leaf root.
type Content struct {
	manifest.File

	place string
}

// Contents lists the files that belong to the carrier's repository: documents first, then what leads to the data. faults say what of the medium
// could not be listed.
func (o *Opened) Contents() (files []Content, faults []string) {
	if o.Carrier.Kind != "" { // its parts have them
		return nil, nil
	}
	err := fs.WalkDir(o.root.FS(), "data", func(place string, e fs.DirEntry, err error) error {
		if err != nil {
			faults = append(faults, fmt.Sprintf("%s: %v", place, err))
			if e != nil && e.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		name, d, ok := o.name(place)
		if e.IsDir() || !ok || !e.Type().IsRegular() {
			return nil
		}
		info, err := e.Info()
		if err != nil {
			faults = append(faults, fmt.Sprintf("%s: %v", place, err))
			return nil
		}
		files = append(files, Content{manifest.File{Name: name, SizeBytes: info.Size(), SHA256: d}, place})
		return nil
	})
	if err != nil {
		faults = append(faults, err.Error())
	}
	slices.SortFunc(files, func(a, b Content) int {
		return cmp.Or(strings.Compare(class(a.Name), class(b.Name)), manifest.Urgency(a.Name, b.Name))
	})
	return files, faults
}

// class puts documents before everything else.
func class(name string) string {
	if strings.HasPrefix(name, documents) {
		return ""
	}
	return "files"
}

const documents = "documents/"

// name is the inverse of [Place] for this carrier's repository.
func (o *Opened) name(place string) (string, digest.Digest, bool) {
	own := "data/" + o.Carrier.Repository + "/"
	name := strings.TrimPrefix(place, "data/")
	if strings.HasPrefix(place, own) {
		name = strings.TrimPrefix(place, own)
		if dir, file := path.Split(name); path.Dir(path.Clean(dir)) == "data" { // packs lie one level down
			name = "data/" + file
		}
	}
	d, err := manifest.ParseName(name)
	if err != nil {
		return "", d, false
	}
	if back, err := Place(o.Carrier.Repository, name); err != nil || back != place {
		return "", d, false
	}
	if name == "config" {
		d = o.config
	}
	return name, d, !d.IsZero()
}

// Read opens a file of the carrier. The caller holds its bytes to the digest.
func (o *Opened) Read(c Content) (io.ReadCloser, error) {
	f, err := openRegular(o.root, c.place)
	if err != nil {
		return nil, fmt.Errorf("carrier %s: %w", o.Carrier.Number, err)
	}
	return f, nil
}

// Extras are what a carrier tells about the rest of its repository. All of it may be missing.
type Extras struct {
	// Others are the carriers that there were when this one was written, itself included.
	Others []Carrier
	// Sheet tells how the repository is restored without any program of ours. It is read by people alone.
	Sheet []byte
	// Escrow is the newest escrow bundle of the centre at that time: only its officers' shares open it.
	Escrow []byte
}

// Names of their files, and how long they may be.
const (
	others    = "carriers.json"
	sheet     = "README.txt"
	escrowed  = "escrow.age"
	maxOthers = 16 << 20
	maxEscrow = 1 << 20
)

// files returns the tag files of the extras.
func (x Extras) files() (map[string][]byte, error) {
	out := map[string][]byte{}
	if len(x.Others) > 0 {
		b, err := json.Marshal(x.Others)
		if err != nil {
			return nil, fmt.Errorf("list of carriers: %w", err)
		}
		out[others] = append(b, '\n')
	}
	for name, text := range map[string][]byte{sheet: x.Sheet, escrowed: x.Escrow} {
		if len(text) > 0 {
			out[name] = text
		}
	}
	return out, nil
}

// Extras returns what the carrier has of them, but for the sheet. A damaged one is left out.
func (o *Opened) Extras() Extras {
	var x Extras
	if b, err := readSmall(o.root, others, maxOthers); err == nil && json.Unmarshal(bytes.TrimSpace(b), &x.Others) == nil {
		x.Others = slices.DeleteFunc(x.Others, func(c Carrier) bool { return c.Check() != nil })
	} else {
		x.Others = nil
	}
	if b, err := readSmall(o.root, escrowed, maxEscrow); err == nil {
		x.Escrow = b
	}
	return x
}

package storedbag

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// PayloadDir is where the payload lies in a bag.
const PayloadDir = "data/"

// Contents is a registered record as it was submitted, without the files that were destroyed by order.
type Contents struct {
	Record intake.Record
	Nodes  map[string]*repository.Node // of the payload, by [intake.StoredPath]

	Destroyed int // how many files were
}

// Contents reads the lists of the record's files, which must be those that its certificate commits to, and every other file of the bag but the
// payload. An error matching [rpc.ErrLost] says that they are not, or that no sound copy is left. open reads one file.
func (b *RegisteredBag) Contents(ctx context.Context, open func(*repository.Node) io.Reader) (*Contents, error) {
	files := map[string]*intake.File{}
	for _, alg := range []digest.Algorithm{digest.SHA256, digest.SM3} {
		err := b.Each(ctx, alg, func(_ []byte, sum digest.Digest, path string) {
			path = strings.TrimPrefix(path, PayloadDir)
			f := files[path]
			if f == nil {
				f = &intake.File{Path: path}
				files[path] = f
			}
			if alg == digest.SM3 {
				f.SM3 = sum
			} else {
				f.SHA256 = sum
			}
		})
		if err != nil {
			return nil, filestore.Unreadable(err)
		}
	}
	destroyed, err := b.Destroyed(ctx)
	if err != nil {
		return nil, err
	}
	for name := range destroyed {
		delete(files, strings.TrimPrefix(name, PayloadDir))
	}
	c := &Contents{Nodes: map[string]*repository.Node{}, Destroyed: len(destroyed)}
	var about RecordJSON
	var names bytes.Buffer
	err = restore.Walk(ctx, b.Check.Repo, b.Root, func(path string, node *repository.Node, err error) error {
		name := strings.TrimPrefix(path, "/")
		switch inside, payload := strings.CutPrefix(name, PayloadDir); {
		case err != nil:
			return filestore.Unreadable(err)
		case node.Type != repository.TypeFile:
			return nil
		case payload && files[inside] == nil:
			return fmt.Errorf("%s is not listed in the manifests: %w", name, rpc.ErrLost)
		case payload:
			files[inside].SizeBytes = int64(node.SizeBytes)
			c.Nodes[inside] = node
			return nil
		case name == intake.BagRecord:
			return readRecordJSON(node, open(node), &about)
		}
		to := io.Discard
		if name == intake.BagNames && node.SizeBytes <= intake.MaxEncodedBytes {
			to = &names
		}
		if _, err := io.Copy(to, open(node)); err != nil {
			return filestore.Unreadable(err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	c.Record = intake.Record{Title: about.Title, Opening: about.Opening, Secrecy: about.Secrecy, Metadata: about.Metadata, Form: b.Hidden.Fields[keyring.SealedPackage]}
	b.Hidden.SetRules(&c.Record)
	for _, full := range intake.ParseNames(names.Bytes()) { // catalogues and manifests know files by their full names
		if f := files[intake.StoredPath(full)]; f != nil {
			f.Path = full
		}
	}
	for _, f := range files {
		c.Record.Files = append(c.Record.Files, *f)
	}
	slices.SortFunc(c.Record.Files, func(a, b intake.File) int { return strings.Compare(a.Path, b.Path) })
	return c, nil
}

// Metadata returns what the record's description says of the record as a whole.
func (b *RegisteredBag) Metadata(ctx context.Context) ([]intake.Element, error) {
	dirName, name, _ := strings.Cut(intake.BagRecord, "/")
	missing := fmt.Errorf("%s is missing: %w", intake.BagRecord, rpc.ErrLost)
	dir := b.tree.Find(dirName)
	if dir == nil || dir.Subtree == nil {
		return nil, missing
	}
	tree, err := b.Check.Repo.LoadTree(ctx, *dir.Subtree)
	if err != nil {
		return nil, filestore.Unreadable(err)
	}
	node := tree.Find(name)
	if node == nil {
		return nil, missing
	}
	f := restore.OpenNode(ctx, b.Check.Repo, node)
	defer f.Close()
	var about RecordJSON
	err = readRecordJSON(node, f, &about)
	return about.Metadata, err
}

func readRecordJSON(node *repository.Node, r io.Reader, about *RecordJSON) error {
	if node.SizeBytes > intake.MaxEncodedBytes {
		return fmt.Errorf("%s has %d bytes, at most %d: %w", intake.BagRecord, node.SizeBytes, intake.MaxEncodedBytes, rpc.ErrLost)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		return filestore.Unreadable(err)
	}
	if err := json.Unmarshal(text, about); err != nil {
		return fmt.Errorf("%s: %w: %w", intake.BagRecord, rpc.ErrLost, err)
	}
	return nil
}

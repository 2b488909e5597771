package backup

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/cmd/dengbei/internal/record"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/recipient"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/restored"
)

// writeBag writes the bag in tree to the new directory target, reads it back and compares it with its certificate. It returns the files
// that lie under safe names. After an error there is no target. destroyed are the files that the bag may lack.
func writeBag(ctx context.Context, repo *repository.Repository, tree repository.ID, destroyed []string, held *certificate.Verified, target string) (
	[]restored.Rename, error) {
	open := func() (*recipient.Folder, error) {
		return recipient.OpenFolder(target, "record "+held.Number+" from carriers", recipient.Records, held.Number)
	}
	f, err := open()
	if err == nil && f.Restore != "" { // left by a run that was killed
		if err = f.Remove(); err == nil {
			f, err = open()
		}
	}
	if err != nil {
		return nil, err
	}
	if err := fillBag(ctx, repo, tree, destroyed, held, f); err != nil {
		return nil, errors.Join(err, f.Remove())
	}
	return f.Renamed, nil
}

func fillBag(ctx context.Context, repo *repository.Repository, tree repository.ID, destroyed []string, held *certificate.Verified, f *recipient.Folder) error {
	sums, err := readManifests(ctx, repo, tree)
	if err != nil {
		return err
	}
	if err := f.Began("local"); err != nil {
		return err
	}
	written := map[string]bool{}
	err = restore.Walk(ctx, repo, tree, func(path string, n *repository.Node, err error) error {
		if err != nil || n.Type != repository.TypeFile {
			return err
		}
		path = strings.TrimPrefix(path, "/")
		written[path] = true
		it := recipient.Item{Number: held.Number, Path: path, SizeBytes: int64(n.SizeBytes), Mode: n.Mode.Perm(), ModifiedAt: n.ModTime,
			SHA256: sums[digest.SHA256][path], SM3: sums[digest.SM3][path]}
		if err := f.Next(it); err != nil || n.SizeBytes == 0 {
			return err
		}
		return dumpBagFile(ctx, repo, n, f)
	})
	if err != nil {
		return err
	}
	if err := f.Finish(time.Now()); err != nil {
		return err
	}
	if err := f.ReadBack(ctx, func(int) {}); err != nil {
		return err
	}
	compared, err := record.CompareFiles(ctx, held, f.Partial(), len(destroyed) > 0)
	if err != nil {
		return err
	}
	listed := slices.DeleteFunc(slices.Clone(destroyed), func(path string) bool { return sums[digest.SHA256][path].IsZero() || written[path] })
	if absent := compared.Files.Absent; absent != int64(len(destroyed)) || len(listed) != len(destroyed) {
		return term.Falsef("the bag lacks %d files, which are not the %d that it says were destroyed", absent, len(destroyed))
	}
	return f.Settle()
}

// dumpBagFile writes bagit.txt without reading it. All records of a repository share that one blob, so only its first carrier has it.
func dumpBagFile(ctx context.Context, repo *repository.Repository, n *repository.Node, w io.Writer) error {
	tags := intake.TagFiles(nil, nil)
	text := tags[slices.IndexFunc(tags, func(f intake.TagFile) bool { return f.Name == "bagit.txt" })].Content
	if !slices.Equal(n.Content, []repository.ID{repository.IDOf(digest.Of(text))}) {
		return restore.Dump(ctx, repo, n, w)
	}
	_, err := w.Write(text)
	return err
}

// readDestroyed returns the paths that the destruction notes of a bag list, sorted.
func readDestroyed(ctx context.Context, repo *repository.Repository, tree repository.ID) (paths []string, err error) {
	bag, err := repo.LoadTree(ctx, tree)
	if err != nil {
		return nil, err
	}
	for i := range bag.Nodes {
		if n := &bag.Nodes[i]; n.Type == repository.TypeFile && item.IsNote(n.Name) {
			var text bytes.Buffer
			if err := restore.Dump(ctx, repo, n, &text); err != nil {
				return nil, err
			}
			listed, err := item.ParseNote(text.Bytes())
			if err != nil {
				return nil, err
			}
			paths = append(paths, listed...)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths), nil
}

// readManifests returns the digests that a bag lists, by algorithm and path. The certificate vouches for them only once the bag is written.
func readManifests(ctx context.Context, repo *repository.Repository, tree repository.ID) (map[digest.Algorithm]map[string]digest.Digest, error) {
	manifests := map[string]digest.Algorithm{"/" + intake.BagManifestSHA256: digest.SHA256, "/" + intake.BagManifestSM3: digest.SM3}
	unescape := strings.NewReplacer("%0A", "\n", "%0D", "\r", "%25", "%")
	sums := map[digest.Algorithm]map[string]digest.Digest{digest.SHA256: {}, digest.SM3: {}}
	return sums, restore.Walk(ctx, repo, tree, func(path string, n *repository.Node, err error) error {
		alg, ok := manifests[path]
		if err != nil || !ok {
			return err
		}
		var text strings.Builder
		if err := restore.Dump(ctx, repo, n, &text); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		for line := range strings.Lines(text.String()) {
			sum, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "  ")
			raw, err := hex.DecodeString(sum)
			if err == nil {
				sums[alg][unescape.Replace(name)], err = digest.FromBytes(alg, raw)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
		}
		return nil
	})
}

package exclusion

import (
	"context"
	"io"
	"path"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/structure"
	"dengbei/registry/intake"
)

// Member is a file within another, at any depth. Without a name it is the outer file itself.
type Member struct {
	Name string
	Sum  digest.Digest
}

// Members returns those of a file, each before its own. It reads nothing if the centre keeps nothing out.
func (v *View) Members(ctx context.Context, f intake.File, open func(path string) (io.ReadCloser, error)) ([]Member, error) {
	if v.isEmpty() {
		return nil, nil
	}
	return membersOf(ctx, f, open)
}

// membersOf passes over what cannot be unpacked: the inspection fails its container, or asks about it.
func membersOf(ctx context.Context, f intake.File, open func(path string) (io.ReadCloser, error)) (all []Member, _ error) {
	content, err := open(f.Path)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	at, ok := content.(io.ReaderAt)
	if !ok {
		return nil, nil
	}

	add := func(name string, content io.Reader) {
		sum := digest.SHA256.New()
		if _, err := io.Copy(sum, content); err == nil {
			all = append(all, Member{name, digest.FromHash(digest.SHA256, sum)})
		}
	}
	err = structure.Members(ctx, structure.File{Name: f.Path, Content: at, Size: f.SizeBytes}, func(l structure.Location, member *io.SectionReader) error {
		name := path.Join(l.Member, l.Attachment)
		add(name, member)
		return eachEncapsulated(ctx, name, member, add)
	})
	if err == nil {
		err = eachEncapsulated(ctx, f.Path, io.NewSectionReader(at, 0, f.SizeBytes), add)
	}
	return all, err
}

// eachEncapsulated visits the documents that are encoded in a file, if it is an encapsulated package.
func eachEncapsulated(ctx context.Context, name string, f *io.SectionReader, visit func(name string, content io.Reader)) error {
	tree := delivery.Tree{Files: []intake.File{{Path: name, SizeBytes: f.Size()}}, Open: func(string) (io.ReadCloser, error) {
		return openSection{io.NewSectionReader(f, 0, f.Size())}, nil
	}}
	return delivery.Documents(ctx, tree, func(e delivery.Embedded) error {
		content, err := e.Open()
		if err != nil {
			return nil
		}
		visit(e.Path, content)
		return content.Close()
	})
}

type openSection struct{ *io.SectionReader }

func (openSection) Close() error { return nil }

// Contents returns what is compared of a file and its members. A container counts only if it is excluded itself: as other content,
// it would make an excluded member common.
func (v *View) Contents(file digest.Digest, members []Member) (contents []Member, _ error) {
	all := slices.Concat([]Member{{Sum: file}}, members)
	for i, m := range all {
		if i+1 < len(all) && (i == 0 || strings.HasPrefix(all[i+1].Name, m.Name+"/")) {
			if matches, _, err := v.matches([]digest.Digest{m.Sum}); err != nil {
				return nil, err
			} else if len(matches) == 0 {
				continue
			}
		}
		contents = append(contents, m)
	}
	return contents, nil
}

// memberTags returns those of the members of some files, as far as these can still be read.
func memberTags(ctx context.Context, files []intake.File, open func(path string) (io.ReadCloser, error)) (tags []Tag) {
	for i := 0; i < len(files) && ctx.Err() == nil; i++ {
		members, _ := membersOf(ctx, files[i], open)
		for _, m := range members {
			tags = append(tags, fileTags([]digest.Digest{m.Sum})...)
		}
	}
	return tags
}

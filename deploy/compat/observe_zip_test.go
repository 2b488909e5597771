//go:build e2e

package compat

import (
	"archive/zip"
	"io"
	"os"
	"path/filepath"
	"strings"
)

func (o *observer) packZIPs(folders []input) {
	for _, in := range folders {
		s, target := in.subject("pack --zip"), filepath.Join(o.t.TempDir(), "package.zip")
		if _, ok := o.try(s, "pack", o.place(in), "--zip", "--unit", "某县劳动局", "-o", target); ok {
			o.noteMembers(in.subject("package"), in, target)
		}
	}
}

// dumpZIPs dumps all folders as one, since each command derives the repository's key anew.
func (o *observer) dumpZIPs(folders []input) {
	in := input{name: "all names"}
	for _, folder := range folders {
		in.files = append(in.files, folder.files...)
	}

	password, target := o.Path("password"), o.Path("dump.zip")
	check(o.t, os.WriteFile(password, []byte("example-password"), 0o600))
	repo := func(args ...string) []string {
		return append(append([]string{"repo"}, args...), "--repo", o.Path("repo"), "--password-file", password)
	}
	mustOutput(o.t, "", o.Programs.Dengbei, repo("init")...)
	mustOutput(o.t, o.place(in), o.Programs.Dengbei, repo("backup", ".")...)
	mustOutput(o.t, "", o.Programs.Dengbei, repo("dump", "latest", "/", "--archive", "zip", "--target", target)...)

	o.noteMembers(in.subject("repo dump"), in, target)
}

// noteMembers is noteFiles for a ZIP file. It takes the names as they are stored, which the archive's file system would clean.
func (o *observer) noteMembers(s subject, in input, path string) {
	archive, err := zip.OpenReader(path)
	check(o.t, err)
	defer archive.Close()

	for _, member := range archive.File {
		if strings.HasSuffix(member.Name, "/") {
			continue
		}

		r, err := member.Open()
		check(o.t, err)
		content, err := io.ReadAll(r)
		check(o.t, err)
		check(o.t, r.Close())

		o.note(s, aspect("file "+member.Name), in.digestOf(content))
	}
}

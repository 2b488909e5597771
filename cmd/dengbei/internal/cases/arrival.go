package cases

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"mime"
	"mime/multipart"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"dengbei/node/durable"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// Limits of one request.
const (
	maxCaseBytes  = 1 << 30
	maxFiles      = 1000
	maxFields     = 200
	maxFieldBytes = 8 << 10
	maxPathBytes  = 1024
)

// partName holds the files until the ID is known, which may come after them.
const partName = "part"

// Checker reads a folder with one case as the centre will. It returns the files, and the faults with the paths that they are about.
type Checker func(ctx context.Context, folder string, terms Terms) ([]intake.File, []Fault, error)

// arrival is a request on its way to the disk.
type arrival struct {
	form
	dir   string
	paths map[string]bool // of its files, as file systems compare them
}

// receive stores the case of a request, and returns it. Its error is a [*problem] if the caller has to change something.
func (p *Port) receive(ctx context.Context, parts *multipart.Reader) (stored *Case, err error) {
	name := rand.Text()
	a := &arrival{form: form{seen: map[string]bool{}}, dir: filepath.Join(p.store.dir, incomingName, name), paths: map[string]bool{}}
	defer func() {
		if counts := stored != nil && stored.dir == name; !counts && !errors.Is(err, errMayCount) {
			_ = os.RemoveAll(a.dir) // else the next start does
		}
	}()

	if err := a.read(parts); err != nil {
		return nil, err
	}
	if a.finish(p.job.Defaults); len(a.paths) == 0 && !a.seen["file"] {
		a.refuse("file", message.New("case.missing"))
	}
	if len(a.faults) > 0 {
		return nil, withFaults(a.faults)
	}

	key := p.job.Name + "/" + a.id
	c := &Case{ID: a.id, Terms: a.terms, Folder: folderOf(a.id, key), dir: name}
	if err := a.describe(c.Folder, a.description(key)); err != nil {
		return nil, err
	}
	files, faults, err := p.job.Check(ctx, a.dir, c.Terms)
	if err != nil {
		return nil, err
	}
	if len(faults) > 0 {
		return nil, withFaults(byField(faults, c.Folder))
	}

	c.Content = ContentOf(files)[c.Folder]
	for _, f := range files {
		c.SizeBytes += f.SizeBytes
	}
	if err := a.syncFolders(); err != nil {
		return nil, err
	}
	return p.store.add(c)
}

// byField turns the paths in a case's folder into the fields of its request.
func byField(faults []Fault, folder string) []Fault {
	for i := range faults {
		f := &faults[i]
		if name, isFile := strings.CutPrefix(f.File, folder+"/"); isFile {
			f.Field, f.File = "file", name
		} else {
			f.Field, f.File = "meta", ""
		}
	}
	return faults
}

func (a *arrival) read(parts *multipart.Reader) error {
	if err := os.MkdirAll(filepath.Join(a.dir, partName), 0o700); err != nil {
		return err
	}

	for files, fields := 0, 0; ; {
		part, err := parts.NextPart()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return unreadable(err)
		}

		// The library's own FileName drops the folders.
		_, disposition, err := mime.ParseMediaType(part.Header.Get("Content-Disposition"))
		if err != nil {
			return unreadable(err)
		}
		switch field := disposition["name"]; {
		case strings.EqualFold(part.Header.Get("Content-Transfer-Encoding"), "base64"):
			fields++
			a.refuse(field, message.New("case.base64"))
		case field == "file":
			files++
			err = a.readFile(disposition["filename"], part)
		default:
			fields++
			err = a.readField(field, part)
		}

		if err != nil {
			return err
		}
		if files > maxFiles || fields > maxFields {
			return tooLarge()
		}
	}
}

func tooLarge() *problem {
	return newProblem(http.StatusRequestEntityTooLarge, "TOO_LARGE", message.New("case.too_large"))
}

func unreadable(err error) *problem {
	if _, isTooLarge := errors.AsType[*http.MaxBytesError](err); isTooLarge {
		return tooLarge()
	}
	return newProblem(http.StatusBadRequest, "MALFORMED", message.New("case.malformed"))
}

func (a *arrival) readField(field string, part io.Reader) error {
	value, err := io.ReadAll(io.LimitReader(part, maxFieldBytes+1))
	switch {
	case err != nil:
		return unreadable(err)
	case len(value) > maxFieldBytes:
		a.refuse(field, message.New("case.too_long", "n", strconv.Itoa(maxFieldBytes)))
	default:
		a.set(field, string(value))
	}
	return nil
}

func (a *arrival) readFile(name string, content io.Reader) error {
	a.seen["file"] = true
	refuse := func(m *message.Message) error {
		a.faults = append(a.faults, faultOf("file", strings.ToValidUTF8(name, "?"), m))
		return nil
	}

	local, errLocal := filepath.Localize(name)
	folded := strings.ToLower(norm.NFC.String(name))
	switch {
	case !utf8.ValidString(name):
		return refuse(message.New("case.not_utf8"))
	case errLocal != nil || intake.CheckPath(name) != nil || len(name) > maxPathBytes || strings.ContainsFunc(name, unicode.IsControl):
		return refuse(message.New("case.file_name"))
	case intake.IsSystemFile(name) || intake.IsSystemFile(path.Base(name)):
		return refuse(message.New("case.system_file"))
	case a.paths[folded]:
		return refuse(message.New("case.twice"))
	}
	a.paths[folded] = true

	sizeBytes, err := writeNew(filepath.Join(a.dir, partName, local), content)
	_, isOfDisk := errors.AsType[*fs.PathError](err)
	switch {
	case errors.Is(err, syscall.ENAMETOOLONG), errors.Is(err, syscall.ENOTDIR), errors.Is(err, fs.ErrExist):
		return refuse(message.New("case.file_name"))
	case err != nil && !isOfDisk:
		return unreadable(err)
	case err == nil && sizeBytes == 0:
		return refuse(message.New("case.empty_file"))
	}
	return err
}

func writeNew(path string, content io.Reader) (sizeBytes int64, _ error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return 0, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return 0, err
	}

	// Without its ReadFrom, an error of the request does not come back as one of the file.
	if sizeBytes, err = io.Copy(struct{ io.Writer }{f}, content); err == nil {
		err = f.Sync()
	}
	return sizeBytes, errors.Join(err, f.Close())
}

// describe gives the files their folder, and writes the description beside it.
func (a *arrival) describe(folder string, description []byte) error {
	if err := durable.Rename(filepath.Join(a.dir, partName), filepath.Join(a.dir, folder)); err != nil {
		return err
	}
	_, err := writeNew(filepath.Join(a.dir, folder+delivery.CaseDescriptionSuffix), strings.NewReader(string(description)))
	return err
}

func (a *arrival) syncFolders() error {
	err := filepath.WalkDir(a.dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		return durable.SyncDir(path)
	})
	return errors.Join(err, durable.SyncDir(filepath.Dir(a.dir)))
}

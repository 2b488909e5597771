package offline

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"io"
	"os"
	"path/filepath"
	"text/template"

	"dengbei/docs/formats"
	"dengbei/registry/intake"
	"dengbei/replication/carrier"
)

//go:embed instructions.txt
var instructions string

func (m *medium) instructions() ([]byte, error) {
	var text bytes.Buffer
	err := template.Must(template.New("").Parse(instructions)).Execute(&text, struct {
		carrier.Carrier
		Name, ShareSteps         string
		Readable, Escrowed, Last bool
	}{m.about, m.centreName(), carrier.ShareFileSteps, m.GetReadable(), m.contents.Escrowed, m.contents.System > 0})
	return text.Bytes(), err
}

func (s *Service) centreName() string {
	return cmp.Or(s.c.Info.ArchiveName(), s.c.Ledger.State().Divisions().FullName(s.c.Node.Centre))
}

type tool struct {
	path string
	size int64
}

// verifiers finds dengbei-verify for Linux and Windows: beside this program, or where the packages put them.
func verifiers() (found []tool) {
	self, _ := os.Executable() // without it the other places are left
	for _, name := range []string{"dengbei-verify", "dengbei-verify.exe"} {
		for _, dir := range []string{filepath.Dir(self), "/usr/bin", "/usr/share/dengbei"} {
			if info, err := os.Stat(filepath.Join(dir, name)); err == nil && info.Mode().IsRegular() && filepath.IsAbs(dir) {
				found = append(found, tool{filepath.Join(dir, name), info.Size()})
				break
			}
		}
	}
	return found
}

func (m *medium) copy(name, source string) error {
	f, err := os.Open(source)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = m.stream(name, func(w io.Writer) error { _, err := io.Copy(w, f); return err })
	return err
}

// markers is the folder with an empty file for each medium, by which the list of expected files finds a missing one.
// If the newest is not in that list, the list is an earlier run's, and the last medium is missing.
const markers = "media/"

// addKit writes what every medium has: the verifiers and the descriptions of the formats.
func (m *medium) addKit(context.Context) error {
	for _, t := range verifiers() {
		if err := m.copy("tools/"+filepath.Base(t.path), t.path); err != nil {
			return err
		}
	}
	pages, err := formats.Pages.ReadDir(".")
	if err != nil {
		return err
	}
	for _, p := range pages {
		text, err := formats.Pages.ReadFile(p.Name())
		if err != nil {
			return err
		}
		if err := m.put("formats/", intake.TagFile{Name: p.Name(), Content: text}); err != nil {
			return err
		}
	}
	policies, err := m.policies() // they are written last, to cover every certificate
	if err != nil {
		return err
	}
	m.used += m.costOf(policies) + int64(len(m.extras.Escrow)+len(m.extras.Others)*512)
	if err := m.put("data/"+markers, intake.TagFile{Name: m.about.Number}); err != nil {
		return err
	}
	return m.w.Commit()
}

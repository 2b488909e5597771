package upload

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/cmd/dengbei/packing"
	"dengbei/node/nodepb"
	reader "dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/reading"
	"dengbei/registry/intake"
)

func TestAPackageBringsItsStatementAndIsStillWarnedOf(t *testing.T) {
	dir := t.TempDir()
	clitest.WriteFile(t, filepath.Join(dir, "通知.txt"), []byte("机密★10年\n通知\n"))
	for _, o := range []packing.Order{{Layout: packing.Bag}, {Layout: packing.Tree}, {Layout: packing.Bag, ZIP: true}} {
		o.Folder, o.Target, o.Statement, o.Now = dir, filepath.Join(t.TempDir(), "包"), "已解密", time.Now()
		o.Slip, o.Lang = packing.Slip{Unit: "市民政局", Fonds: "J019", Year: "1995", Retention: "永久"}, "zh-CN"
		if o.ZIP {
			o.Target += ".zip"
		}
		if _, err := packing.Pack(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		p := packFolders(t, o.Target)
		if all := p.Submission.Records[0].Metadata; !slices.Contains(all, intake.Element{Name: intake.StatementElement, Value: "已解密"}) {
			t.Errorf("%s has the metadata %v", o.Target, all)
		}
		for _, stop := range []bool{false, true} {
			said := ""
			err := p.CheckSecrecy(t.Context(), stop, func(line string) { said += line })
			if !strings.Contains(said, "通知.txt") || errors.Is(err, intake.ErrRule) != stop || !stop && err != nil {
				t.Errorf("%s, stop %t: %v after %q", o.Layout, stop, err, said)
			}
		}
	}
}

// registeringCentre has registered every submission.
type registeringCentre struct{ nodepb.SubmissionsClient }

func (registeringCentre) Show(context.Context, *nodepb.ShowSubmissionRequest, ...grpc.CallOption) (*nodepb.Submission, error) {
	return &nodepb.Submission{Numbers: []string{"330102-2026-000217-4"}}, nil
}

func TestAMarkWithoutAStatementIsNotSent(t *testing.T) {
	plain, marked := t.TempDir(), t.TempDir()
	clitest.WriteFile(t, filepath.Join(plain, "通知.txt"), []byte("通知\n"))
	clitest.WriteFile(t, filepath.Join(marked, "通知.txt"), []byte("机密★10年\n通知\n"))
	p := packFolders(t, plain, marked)
	p.Submission.Records[0].Metadata = []intake.Element{{Name: intake.StatementElement, Value: "已解密"}}
	if err := p.CheckSecrecy(t.Context(), false, func(string) {}); !errors.Is(err, intake.ErrRule) {
		t.Errorf("with a statement for another record: %v; want a refusal", err)
	}

	p.centre = registeringCentre{}
	if err := p.CheckSecrecy(t.Context(), false, func(string) {}); err != nil {
		t.Errorf("a registered record cannot be brought back: %v", err)
	}
}

func TestCleanSmallFilesAreNotReadAgainAfterHashing(t *testing.T) {
	const marked = "题名,密级\n通知,机密★10年\n"
	dir, names := t.TempDir(), []string{"正文.txt", "元数据.xml", "附件.pdf", "数据"}
	for _, name := range names {
		clitest.WriteFile(t, filepath.Join(dir, name), []byte(strings.Repeat("a", len(marked))))
	}
	from, err := readSource(t.Context(), dir, nil, Sender{})
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range names { // a second read would find this
		clitest.WriteFile(t, filepath.Join(dir, name), []byte(marked))
	}
	record, err := Request{Form: reader.FormFolder}.record(t.Context(), 0, from, Sender{})
	if err != nil {
		t.Fatal(err)
	}
	p := Prepared{Submission: &intake.Submission{Records: []intake.Record{*record}}, sources: []*Source{from}}
	if found, err := p.questions(t.Context()); err != nil || len(found) > 0 {
		t.Errorf("files were read again: %v, %v", found, err)
	}
}

func TestSearchingWhileHashingLosesNoQuestion(t *testing.T) {
	dir := t.TempDir()
	marked := map[string]string{
		"通知.txt":     "机密★10年\n通知\n",
		"机密★10年.txt": "正文",
		"表.csv":      "题名,密级\n报告,机密\n",
		"表.jpg":      "题名,密级\n报告,机密\n",
		"交换目录.xml":   "<a><密级>机密</密级></a>",
		"长文.txt":     "机密★10年\n" + strings.Repeat("a\n", intake.SmallFileBytes/2),
	}
	for name, content := range marked {
		clitest.WriteFile(t, filepath.Join(dir, name), []byte(content))
	}
	p := packFolders(t, dir)

	want, err := reading.Questions(t.Context(), p.Submission, func(_ int, name string) (io.ReadCloser, error) { return p.sources[0].Open(name) })
	if err != nil || len(want) < len(marked) {
		t.Fatalf("a search of its own gives %v, %v; want a question for each file", want, err)
	}
	if got, err := p.questions(t.Context()); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("questions: %v, %v; want %v", got, err, want)
	}
}

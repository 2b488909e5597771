package reading

import (
	"io"
	"reflect"
	"strings"
	"testing"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
)

// afterTheGate returns the report on a folder whose inspection knows what the gate has searched, or does not, and how often each file was opened.
func afterTheGate(t *testing.T, all files, shared bool) (*fournature.Report, map[string]int) {
	t.Helper()
	p, searched := packageOf("", all), make(Searched, 1)
	open, opened := p.Open, make(chan string, 100*len(all))
	p.Open = func(record int, name string) (io.ReadCloser, error) {
		opened <- name
		return open(record, name)
	}
	_ = searched.Bar(t.Context(), p.Submission, p.Open) // what it refuses must be found again too
	if p.Local = shared; !shared {                      // only local files share their read with the search
		clear(searched)
	}

	scheme, err := fournature.SchemeOf(fournature.Transfer)
	must(t, err)
	must(t, searched.Add(t.Context(), &p))
	report, err := fournature.Inspect(t.Context(), p, scheme, fournature.Options{Formats: &formats})
	must(t, err)

	close(opened)
	times := map[string]int{}
	for name := range opened {
		times[name]++
	}
	return report, times
}

func TestTheInspectionDoesNotSearchAgainWhatTheGateFoundClean(t *testing.T) {
	_, opened := afterTheGate(t, files{"z.txt": "通知", "a/b/c.txt": "正文", "a/b/元数据.xml": "<a><题名>通知</题名></a>"}, true)
	for name, want := range map[string]int{"a/b/c.txt": 2, "a/b/元数据.xml": 3} {
		if opened[name] != want {
			t.Errorf("%s was opened %d times; want once by the gate, once for its digests, and XML once as a possible catalogue", name, opened[name])
		}
	}
}

func TestWhatTheGateHasSearchedChangesNoReport(t *testing.T) {
	const marked = "题名,密级\n通知,机密\n"
	deliveries := generatedDeliveries(t)
	deliveries["marks"] = files{"a.csv": marked, "b.txt": "正文", "c.pdf": marked, "d.txt": marked, "交换目录.xml": "<a><密级>机密</密级></a>"}
	deliveries["a table that the gate does not open, in an archive"] = files{"a.zip": zipped(t, files{"c.pdf": marked}), "b.txt": "正文"}
	deliveries["an archive among larger files"] = files{"a.zip": zipped(t, files{"c.pdf": marked}), "b.pdf": strings.Repeat("正文", 2000), "c.pdf": marked}
	for name, all := range deliveries {
		got, _ := afterTheGate(t, all, true)
		if want, _ := afterTheGate(t, all, false); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the report differs; it has the questions %v, want %v", name, got.Questions(), want.Questions())
		}
	}
}

func TestASearchWithOtherColumnsBeginsAgain(t *testing.T) {
	p := packageOf("", files{"a.csv": "题名,甲\n通知,JM\n"})
	folder := tree(0, &p.Submission.Records[0], p.Open)
	folder.Searched = new(delivery.Searched)
	if faults, err := delivery.Secrecy(t.Context(), folder, nil); err != nil || len(faults) > 0 {
		t.Fatalf("without columns: %v, %v; want nothing", faults, err)
	}
	if faults, err := delivery.Secrecy(t.Context(), folder, map[string]string{"甲": "密级"}); err != nil || len(faults) == 0 {
		t.Errorf("with 甲 as the level: %v, %v; want a finding", faults, err)
	}
}

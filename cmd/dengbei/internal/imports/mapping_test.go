package imports

import (
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
)

func TestTheColumnsFileMapsColumnsAndValues(t *testing.T) {
	file := filepath.Join(t.TempDir(), "columns.txt")
	lines := "dc:date=日期\nBGQX：1＝永久\nBGQX:2=长期\n{男方}与{女方}=题名\n{文件夹}/{文件名}=计算机文件名\n"
	if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}

	got := &nodepb.ImportSettings{Values: []*nodepb.ImportValue{{Heading: "MJ", Value: "0", Means: "公开"}}}
	flags := settingsFlags{columnsFile: file, columns: []string{"期限="}, values: []string{"bgqx:2=30年", "MJ:0="}}
	want := &nodepb.ImportSettings{
		Columns:   []*nodepb.ImportColumn{{Heading: "dc:date", Field: "日期"}, {Heading: "期限"}},
		Values:    []*nodepb.ImportValue{{Heading: "BGQX", Value: "1", Means: "永久"}, {Heading: "bgqx", Value: "2", Means: "30年"}},
		TitleFrom: "{男方}与{女方}", PathFrom: "{文件夹}/{文件名}",
	}
	if err := flags.applyMappings(got); err != nil || !proto.Equal(got, want) {
		t.Errorf("settings = %v, %v; want %v", got, err, want)
	}

	if flags := (settingsFlags{values: []string{"1=永久"}}); flags.applyMappings(got) == nil {
		t.Error("a value without its heading is accepted")
	}
}

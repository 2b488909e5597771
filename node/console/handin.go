package console

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"dengbei/chunkstore/digest"
	"dengbei/node/client/gateway"
	"dengbei/node/client/sheet"
	"dengbei/node/console/internal/handin"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/papers/annual"
)

// The browser hashes a folder and sends the list; here it is read as a package and described. The browser signs that with its own key or
// the unit's, and sends the files through the JSON API. Nothing is kept here.
const (
	mostFiles       = 100_000
	describingBytes = 48 << 20 // of the list, and the catalogues and manifests that have to be read
)

func (c *console) handIn(v *visit) error {
	if v.value("file") != "" { // the headings are those of DA/T 46 in either language
		columns := []any{"档号", "题名", "责任者", "文号", "日期", "年度", "保管期限", "页数", "文件名"}
		return v.giveTable("目录", sheet.Table{Header: columns, Rows: func(func([]any) error) error { return nil }})
	}
	api := gateway.Prefix
	if !c.door {
		api = c.prefix + api[1:]
	}
	report, _ := annual.Parse([]byte(v.value("annual"))) // nil unless the form of an annual report has led here
	earlier, err := c.returnedPackage(v)
	return c.show(v, "hand-in", map[string]any{
		"API": api, "Files": mostFiles, "Bytes": describingBytes, "Report": report, "ReportFile": annual.FileName, "Earlier": earlier,
	}, err)
}

// returnedPackage returns what the unit has declared in the submission that the form corrects, or nil. The form proposes the same.
func (c *console) returnedPackage(v *visit) (*nodepb.SubmittedPackage, error) {
	id := v.value("corrects")
	if id == "" {
		return nil, nil
	}

	returned, err := c.Submissions.Show(v.ctx, &nodepb.ShowSubmissionRequest{Id: id, Packages: true})
	if len(returned.GetPackages()) != 1 { // the form makes one record
		return nil, err
	}
	return returned.GetPackages()[0], nil
}

// Each unit has one folder at a time in memory, and few take what their catalogues may beyond that.
var (
	describing sync.Map // by unit
	reading    = make(chan struct{}, 2)
)

const readingTime = 30 * time.Second

func (c *console) describe(v *visit) error {
	d, err := c.takeFolder(v)
	if err != nil {
		d = handin.Answer{Faults: []string{v.l.text("handin.rule", status.Convert(err).Message())}}
	}
	v.w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(v).Encode(d)
}

func (c *console) takeFolder(v *visit) (handin.Answer, error) {
	if _, busy := describing.LoadOrStore(c.unit(), nil); busy {
		return handin.Answer{Faults: []string{v.l.text("handin.busy")}}, nil
	}
	defer describing.Delete(c.unit())
	parts, err := v.upload(describingBytes)
	if err != nil {
		return handin.Answer{}, err
	}
	var f handin.Folder
	list := parts["folder"].content
	if bytes.Count(list, []byte(",")) > 8*mostFiles || json.Unmarshal(list, &f) != nil || len(f.Files) > mostFiles { // first what decoding would take
		return handin.Answer{}, invalid("%w", message.New("input.too_many_files", "n", fmt.Sprint(mostFiles)))
	}
	select {
	case reading <- struct{}{}:
		defer func() { <-reading }()
	case <-v.ctx.Done():
		return handin.Answer{}, v.ctx.Err()
	}
	return c.read(v, f, parts)
}

func (c *console) read(v *visit, f handin.Folder, parts map[string]part) (d handin.Answer, err error) {
	ctx, cancel := context.WithTimeout(v.ctx, readingTime)
	defer cancel()
	me, err := c.Accounts.Me(ctx, &nodepb.MeRequest{WithColumns: true})
	if err != nil {
		return d, err
	}
	contents := map[string][]byte{}
	for name, p := range parts {
		contents[name] = p.content
	}
	reader := handin.Reader{Unit: c.unit(), Centre: c.me.GetCode(), Columns: me.GetColumns(), Lang: v.l.lang}
	reader.IsRegistered = func(id digest.Digest) bool {
		known, err := c.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: id.Hex()})
		return err == nil && len(known.GetNumbers()) > 0
	}
	d, err = reader.Read(ctx, f, contents)
	if more := len(d.Questions) - shownRows; more > 0 {
		d.Questions = append(d.Questions[:shownRows], v.l.text("handin.more", more))
	}
	return d, err
}

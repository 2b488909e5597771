package record

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"
	"google.golang.org/grpc"

	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

// archive answers with records of these titles, newest first, two to a page.
type archive struct {
	nodepb.RecordsClient
	titles []string
	err    error // after the first page
}

func (a archive) List(_ context.Context, q *nodepb.ListRecordsRequest, _ ...grpc.CallOption) (*nodepb.ListRecordsReply, error) {
	r := &nodepb.ListRecordsReply{}
	from := uint64(len(a.titles))
	if q.GetBeforeSeq() > 0 {
		if a.err != nil {
			return nil, a.err
		}
		from = q.GetBeforeSeq()
	}
	for seq := from; seq > 0 && len(r.GetRecords()) < 2; {
		seq--
		r.Records = append(r.Records, &nodepb.Record{Title: a.titles[seq], Files: seq, Undisclosed: seq == 0, Record: &registrypb.Record{
			Seq: seq, Number: fmt.Sprintf("330102-2026-%06d-0", seq), RegisteredAtMillis: 1_780_000_000_000,
		}})
		r.NextBeforeSeq = seq
	}
	return r, nil
}

func TestExport(t *testing.T) {
	titles := []string{"=HYPERLINK(\"http://x\")", "+1", "-1", "@SUM(A1)", " =1", "＝1", "关于\"备份\"的通知, 第1号", "a\nb", "<&>", "plain"}
	records := pagesOf(t.Context(), archive{titles: titles}, &nodepb.ListRecordsRequest{})
	check := func(t *testing.T, rows [][]string, escape string) {
		t.Helper()
		if len(rows) != len(titles)+1 || rows[0][0] != "登记号 number" {
			t.Fatalf("%d rows, the first %q; want a header and %d", len(rows), rows[0], len(titles))
		}
		for i, row := range rows[1:] {
			seq := len(titles) - 1 - i
			want := titles[seq]
			if seq < 6 {
				want = escape + want
			}
			files := fmt.Sprint(seq)
			if seq == 0 {
				files = "未公开 not disclosed"
			}
			if row[4] != want || row[0] != fmt.Sprintf("330102-2026-%06d-0", seq) || row[1] != "2026-05-29 04:26:40" || row[6] != files {
				t.Errorf("row %d = %q; want title %q and %s files", i+1, row, want, files)
			}
		}
	}

	t.Run("CSV", func(t *testing.T) {
		var b bytes.Buffer
		if n, err := recordPager(records).table().CSV(&b); err != nil || n != len(titles) {
			t.Fatalf("CSV = %d, %v", n, err)
		}
		text, marked := strings.CutPrefix(b.String(), "\ufeff")
		rows, err := csv.NewReader(strings.NewReader(text)).ReadAll()
		if err != nil || !marked {
			t.Fatalf("marked %t, %v", marked, err)
		}
		check(t, rows, "'")
	})

	t.Run("XLSX", func(t *testing.T) {
		for _, lines := range []int{excelize.TotalRows, 5} {
			var b bytes.Buffer
			table := recordPager(records).table()
			table.Lines = lines
			if n, err := table.XLSX(&b); err != nil || n != len(titles) {
				t.Fatalf("XLSX = %d, %v", n, err)
			}
			book, err := excelize.OpenReader(&b)
			if err != nil {
				t.Fatal(err)
			}
			var rows [][]string
			for i, name := range book.GetSheetList() {
				sheet, err := book.GetRows(name)
				if err != nil || len(sheet) > lines {
					t.Fatalf("%s has %d lines, %v; want at most %d", name, len(sheet), err, lines)
				}
				for line := range sheet {
					if f, err := book.GetCellFormula(name, fmt.Sprint("E", line+1)); err != nil || f != "" {
						t.Errorf("formula %q, %v; want none", f, err)
					}
				}
				rows = append(rows, sheet[min(i, 1):]...) // one header is enough
			}
			check(t, rows, "")
			if err := book.Close(); err != nil {
				t.Error(err)
			}
		}
	})

	t.Run("an error in the middle", func(t *testing.T) {
		gone := errors.New("gone")
		broken := pagesOf(t.Context(), archive{titles: titles, err: gone}, &nodepb.ListRecordsRequest{})
		for _, write := range []func(*bytes.Buffer) (int, error){
			func(b *bytes.Buffer) (int, error) { return recordPager(broken).table().CSV(b) }, func(b *bytes.Buffer) (int, error) { return recordPager(broken).table().XLSX(b) },
		} {
			if _, err := write(&bytes.Buffer{}); !errors.Is(err, gone) {
				t.Errorf("write: %v; want %v", err, gone)
			}
		}
	})
}

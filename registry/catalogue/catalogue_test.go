package catalogue

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"dengbei/chunkstore/chunktest/ramdisk"
	"dengbei/registry/registrypb"
)

func TestMain(m *testing.M) {
	ramdisk.Use()
	goleak.VerifyTestMain(m)
}

// records is a Source in memory.
type records struct {
	mu      sync.Mutex           // guards the fields
	all     []*registrypb.Record // nil where the log has a notice or a policy
	ended   []*registrypb.Record // in the order of the notices
	changed chan struct{}
	err     error
}

func newRecords(titles ...string) *records {
	s := &records{changed: make(chan struct{})}
	s.add(titles...)
	return s
}

func (s *records) add(titles ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, title := range titles {
		n := len(s.all)
		id := sha256.Sum256([]byte(title))
		authority := []string{"330102", "330300"}[n%2]
		s.all = append(s.all, &registrypb.Record{Seq: uint64(n), Number: fmt.Sprintf("%s-2026-%06d-0", authority, n), Authority: authority,
			Registrant: authority + "/rsj", Class: "STANDARD", RegisteredAtMillis: int64(1000 + n), Submission: id[:],
			Content: &registrypb.NewRecord{Title: title}})
	}
	close(s.changed)
	s.changed = make(chan struct{})
}

// end appends a notice of a kind about each of some records.
func (s *records) end(kind Ended, seqs ...int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, seq := range seqs {
		s.all[seq].Ended = &registrypb.Notice{Seq: uint64(len(s.all)), Kind: uint32(kind)}
		s.ended = append(s.ended, s.all[seq])
		s.all = append(s.all, nil)
	}
}

func (s *records) Ended(seq uint64, limit int) ([]*registrypb.Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []*registrypb.Record
	for _, r := range s.ended {
		if r.GetEnded().GetSeq() >= seq && len(out) < limit {
			out = append(out, r)
		}
	}
	return out, s.err
}

func (s *records) Size() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return uint64(len(s.all))
}

func (s *records) Records(seq uint64, limit int) ([]*registrypb.Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []*registrypb.Record
	for _, r := range s.all[seq:] {
		if r != nil && len(out) < limit {
			out = append(out, r)
		}
	}
	return out, s.err
}

func (s *records) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

func openTest(t *testing.T, path string, opts Options) *Catalogue {
	t.Helper()
	c, err := Open(path, opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

func catchUp(t *testing.T, c *Catalogue, src Source, want uint64) {
	t.Helper()
	if w, err := c.CatchUp(t.Context(), src); err != nil || w != want {
		t.Fatalf("CatchUp = %d, %v; want %d", w, err, want)
	}
}

func seqs(t *testing.T, c *Catalogue, f Filter) string {
	t.Helper()
	rows, _, err := c.List(t.Context(), f)
	if err != nil {
		t.Fatalf("List(%+v): %v", f, err)
	}
	var out []uint64
	for _, r := range rows {
		out = append(out, r.Seq)
	}
	return fmt.Sprint(out)
}

func TestTextIsListedInEitherOrder(t *testing.T) {
	c, zero := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{}), uint64(0)
	catchUp(t, c, newRecords("通知", "通知", "批复", "通知", "通知"), 5)
	if got := seqs(t, c, Filter{Text: "通知", Limit: 2}) + seqs(t, c, Filter{Text: "通知", Limit: 2, AfterSeq: &zero}); got != "[4 3][1 3]" {
		t.Errorf("the newest two, and the two after the first: %s; want [4 3][1 3]", got)
	}
}

func TestList(t *testing.T) {
	src := newRecords("关于档案登记备份的通知", "浙委办〔2009〕140号 档案馆库建设", "J019-WS·2023·D30·003-0005", "备份登记 表", "", `it's "quoted" (x) AND NOT`)
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{})
	catchUp(t, c, src, 6)
	zero := uint64(0)
	for _, tt := range []struct {
		name string
		give Filter
		want string
	}{
		{"everything, newest first", Filter{}, "[5 4 3 2 1 0]"},
		{"oldest first", Filter{AfterSeq: &zero, Limit: 2}, "[1 2]"},
		{"continued", Filter{BeforeSeq: 3}, "[2 1 0]"},
		{"limited", Filter{Limit: 2}, "[5 4]"},
		{"by authority", Filter{Authorities: []string{"330300"}}, "[5 3 1]"},
		{"by several", Filter{Authorities: []string{"330300", "330102", "330105"}}, "[5 4 3 2 1 0]"},
		{"a page of several", Filter{Authorities: []string{"330300", "330102"}, Limit: 3, BeforeSeq: 5}, "[4 3 2]"},
		{"by several, oldest first", Filter{Authorities: []string{"330300", "330102"}, AfterSeq: &zero, Limit: 2}, "[1 2]"},
		{"by authority and class", Filter{Authorities: []string{"330300"}, Class: "STANDARD", Registrant: "330300/rsj"}, "[5 3 1]"},
		{"by registrant", Filter{Registrant: "330102/rsj"}, "[4 2 0]"},
		{"by class", Filter{Class: "CRITICAL"}, "[]"},
		{"by time", Filter{Since: 1001, Until: 1003}, "[2 1]"},
		{"since", Filter{Since: 1004}, "[5 4]"},
		{"until", Filter{Until: 1001}, "[0]"},
		{"at no time", Filter{Since: 1003, Until: 1003}, "[]"},
		{"before all", Filter{Until: 1}, "[]"},
		{"after all", Filter{Since: 2000}, "[]"},
		{"from a position", Filter{FromSeq: 4}, "[5 4]"},
		{"two characters", Filter{Text: "档案"}, "[1 0]"},
		{"one character", Filter{Text: "馆"}, "[1]"},
		{"characters in this order only", Filter{Text: "登记备份"}, "[0]"},
		{"two words in any order", Filter{Text: "备份 登记"}, "[3 0]"},
		{"part of a call number", Filter{Text: "D30·003"}, "[2]"},
		{"number of a document", Filter{Text: "〔2009〕140号"}, "[1]"},
		{"case of letters", Filter{Text: "j019"}, "[2]"},
		{"words of the query language", Filter{Text: `AND NOT "`}, "[5]"},
		{"an operator", Filter{Text: "title:x*"}, "[]"},
		{"nothing but signs", Filter{Text: `"*-(`}, "[]"},
		{"blanks", Filter{Text: "  "}, "[5 4 3 2 1 0]"},
		{"text and authority", Filter{Text: "档案", Authorities: []string{"330102"}}, "[0]"},
		{"text, continued", Filter{Text: "登记", BeforeSeq: 3}, "[0]"},
		{"text, oldest first", Filter{Text: "登记", AfterSeq: &zero}, "[3]"},
		{"text from a position", Filter{Text: "登记", FromSeq: 3}, "[3]"},
		{"text within a time", Filter{Text: "登记", Since: 1001}, "[3]"},
		{"Latin and Chinese in one word", Filter{Text: "140号"}, "[1]"},
		{"Latin and Chinese apart", Filter{Text: "ws 2023"}, "[2]"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := seqs(t, c, tt.give); got != tt.want {
				t.Errorf("List(%+v) = %s; want %s", tt.give, got, tt.want)
			}
		})
	}
	rows, w, err := c.List(t.Context(), Filter{Limit: 1, BeforeSeq: 1})
	if err != nil || w != 6 || len(rows) != 1 {
		t.Fatalf("List = %v, %d, %v", rows, w, err)
	}
	if r := rows[0]; r.Number != "330102-2026-000000-0" || r.Title != "关于档案登记备份的通知" || r.RegisteredAt != 1000 || len(r.Submission) != 32 {
		t.Errorf("row = %+v", r)
	}
}

func TestUnsealedTitles(t *testing.T) {
	src := newRecords("open title", "")
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{Unseal: func(r *registrypb.Record) (Details, bool) {
		return Details{Title: "密封的题名", Files: 3, Bytes: 4096}, r.GetSeq() == 1
	}})
	catchUp(t, c, src, 2)
	rows, _, err := c.List(t.Context(), Filter{Text: "题名"})
	if err != nil || len(rows) != 1 || rows[0].Seq != 1 || rows[0].Files != 3 || rows[0].Bytes != 4096 {
		t.Errorf("List(题名) = %+v, %v; want the unsealed record with 3 files", rows, err)
	}
	if got := seqs(t, c, Filter{Text: "open"}); got != "[0]" {
		t.Errorf("List(open) = %s; want [0]", got)
	}
}

func TestCatalogueIsRebuilt(t *testing.T) {
	path := filepath.Join(t.TempDir(), "目录 #1?.db")
	src := newRecords("一", "二", "三")
	fill := func() {
		t.Helper()
		c, err := Open(path, Options{})
		if err != nil {
			t.Fatal(err)
		}
		catchUp(t, c, src, src.Size())
		if got := seqs(t, c, Filter{Text: "三"}); got != "[2]" {
			t.Errorf("List(三) = %s; want [2]", got)
		}
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
	fill()
	fill() // nothing to do
	for _, damage := range []struct {
		name string
		do   func() error
	}{
		{"deleted", func() error { return os.Remove(path) }},
		{"emptied", func() error { return os.Truncate(path, 0) }},
		{"not a database", func() error { return os.WriteFile(path, []byte("this is no database, not at all"), 0o600) }},
		{"another form", func() error {
			c, err := Open(path, Options{})
			if err != nil {
				return err
			}
			return errors.Join(c.exec(t.Context(), "PRAGMA user_version = 99"), c.Close())
		}},
	} {
		t.Run(damage.name, func(t *testing.T) {
			if err := damage.do(); err != nil {
				t.Fatal(err)
			}
			fill()
		})
	}
}

func TestCatchUpBeginsAnewForAnotherState(t *testing.T) {
	path := filepath.Join(t.TempDir(), "catalogue.db")
	c := openTest(t, path, Options{})
	catchUp(t, c, newRecords("甲", "乙", "丙"), 3)
	for _, tt := range []struct {
		name string
		src  *records
		want string
	}{
		{"shorter", newRecords("甲"), "[0]"},
		{"longer with another past", newRecords("子", "丑"), "[1 0]"},
	} {
		catchUp(t, c, tt.src, tt.src.Size())
		if got := seqs(t, c, Filter{}); got != tt.want {
			t.Errorf("%s state: List = %s; want %s", tt.name, got, tt.want)
		}
	}
	if got := seqs(t, c, Filter{Text: "甲"}); got != "[]" {
		t.Errorf("List(甲) = %s; want nothing of the former state", got)
	}
}

// A log begins with a policy. That is no reason to fill the catalogue again and again.
func TestCatchUpKnowsALogWithoutRecords(t *testing.T) {
	src := newRecords()
	src.all = append(src.all, nil)
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{})
	if w, err := c.CatchUp(t.Context(), src); err != nil || w != 1 {
		t.Fatalf("CatchUp = %d, %v; want 1", w, err)
	}
	for _, title := range []string{"one", "two"} {
		if same, err := c.follows(t.Context(), src, 1); err != nil || !same {
			t.Errorf("follows = %v, %v with %d leaves; want the same log", same, err, src.Size())
		}
		src.add(title)
	}
}

func TestCatchUpInBatches(t *testing.T) {
	src := newRecords()
	for i := range 2*batchSize + 7 {
		src.add(fmt.Sprint("第", i, "件"))
	}
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{})
	catchUp(t, c, src, src.Size())
	if got := seqs(t, c, Filter{Text: fmt.Sprint("第", batchSize, "件")}); got != fmt.Sprint([]int{batchSize}) {
		t.Errorf("List = %s; want [%d]", got, batchSize)
	}
	src.err = errors.New("disk")
	src.add("一")
	if w, err := c.CatchUp(t.Context(), src); err == nil || w != src.Size()-1 {
		t.Errorf("CatchUp with a broken source = %d, %v; want an error", w, err)
	}
}

// A notice takes a position of the log, and the record that it ended out of those in force.
func TestNotices(t *testing.T) {
	src := newRecords("一", "二", "三")
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{})
	catchUp(t, c, src, 3)
	src.end(Cancelled, 0, 2)
	catchUp(t, c, src, 5)
	catchUp(t, c, src, 5) // and knows its source again
	src.add("四")
	src.end(Superseded, 1)
	catchUp(t, c, src, 7)
	for _, again := range []bool{false, true} {
		if again {
			if err := c.reset(); err != nil {
				t.Fatal(err)
			}
			catchUp(t, c, src, 7)
		}
		for _, tt := range []struct {
			give Filter
			want string
		}{
			{Filter{}, "[5 2 1 0]"}, {Filter{Ended: InForce}, "[5]"}, {Filter{Ended: Cancelled}, "[2 0]"}, {Filter{Ended: Superseded}, "[1]"},
			{Filter{Ended: Cancelled, Authorities: []string{"330102"}, BeforeSeq: 2}, "[0]"}, {Filter{Ended: Cancelled, Text: "三"}, "[2]"},
			{Filter{Since: 1002}, "[5 2]"}, {Filter{Since: 1003}, "[5]"}, {Filter{Since: 1006}, "[]"}, {Filter{Until: 1003}, "[2 1 0]"},
		} {
			if got := seqs(t, c, tt.give); got != tt.want {
				t.Errorf("List(%+v) = %s; want %s", tt.give, got, tt.want)
			}
		}
		all, _, err := c.Statistics(t.Context())
		if got := fmt.Sprint(all); err != nil || got != "[{330102 1970 STANDARD 2 0 0 2} {330300 1970 STANDARD 2 0 0 1}]" {
			t.Errorf("Statistics = %s, %v; want 2 and 1 of 4 records ended", got, err)
		}
	}
}

// More notices than one turn takes are all read.
func TestManyNotices(t *testing.T) {
	src := newRecords(make([]string, 2*batchSize+10)...)
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{})
	for seq := range src.all {
		src.end(Cancelled, seq)
	}
	catchUp(t, c, src, src.Size())
	if got := seqs(t, c, Filter{Ended: InForce}); got != "[]" {
		t.Errorf("records in force: %s; want none", got)
	}
}

func TestFollow(t *testing.T) {
	src := newRecords("一")
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{})
	ctx, cancel := context.WithCancel(t.Context())
	seen := make(chan struct{}, 10)
	c.opts.Unseal = func(*registrypb.Record) (Details, bool) { seen <- struct{}{}; return Details{}, false }
	done := make(chan error)
	go func() { done <- c.Follow(ctx, src) }()
	<-seen
	src.add("二")
	<-seen
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("Follow: %v; want context.Canceled", err)
	}
}

// slow is a source that takes its time.
type slow struct {
	*records
	reads int
}

func (s *slow) Records(seq uint64, limit int) ([]*registrypb.Record, error) {
	s.reads++
	time.Sleep(5 * time.Millisecond)
	return s.records.Records(seq, limit)
}

func TestFollowGathersUnderLoad(t *testing.T) {
	path := filepath.Join(t.TempDir(), "catalogue.db")
	synctest.Test(t, func(t *testing.T) {
		src := &slow{records: newRecords("一")}
		c, err := Open(path, Options{})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- c.Follow(ctx, src) }()
		settled := func() uint64 {
			t.Helper()
			synctest.Wait()
			w, err := c.Watermark(ctx)
			if err != nil {
				t.Fatal(err)
			}
			return w
		}
		time.Sleep(time.Minute) // nothing happens meanwhile
		before, began := src.reads, time.Now()
		src.add("二")
		time.Sleep(10 * time.Millisecond) // two reads
		if got := settled(); got != 2 {
			t.Errorf("a single record: the catalogue is at %d after %v; want 2", got, time.Since(began))
		}
		for time.Since(began) < time.Second {
			src.add("三")
			time.Sleep(time.Millisecond)
		}
		if busy := time.Duration(src.reads-before) * 5 * time.Millisecond; busy > time.Second/4 {
			t.Errorf("a thousand records within a second kept the follower busy for %v; want a fifth of it", busy)
		}
		time.Sleep(time.Second)
		if got := settled(); got != src.Size() {
			t.Errorf("afterwards the catalogue is at %d; want %d", got, src.Size())
		}
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Errorf("Follow: %v; want context.Canceled", err)
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
}

// A state that was replaced leaves its channel closed and answers nothing: following it must end, not spin.
func TestFollowEndsWithItsSource(t *testing.T) {
	for _, titles := range [][]string{nil, {"一"}} {
		src := newRecords(titles...)
		c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{})
		catchUp(t, c, src, src.Size())
		src.err = errors.New("closed")
		close(src.changed)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		if err := c.Follow(ctx, src); !errors.Is(err, src.err) {
			t.Errorf("Follow of a closed source with %d records = %v; want %v", len(titles), err, src.err)
		}
		cancel()
	}
}

func TestRefillReadsWhatCanBeUnsealedNow(t *testing.T) {
	src := newRecords("", "")
	var keys atomic.Bool
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{Unseal: func(*registrypb.Record) (Details, bool) {
		return Details{Title: "密封的题名"}, keys.Load()
	}})
	catchUp(t, c, src, 2)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- c.Follow(ctx, src) }()
	keys.Store(true)
	c.Refill()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for late := time.After(10 * time.Second); ; {
		if got := seqs(t, c, Filter{Text: "密封"}); got == "[1 0]" {
			break
		}
		select {
		case <-tick.C:
		case <-late:
			t.Fatal("the titles that can be unsealed now are not found")
		}
	}
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("Follow: %v; want context.Canceled", err)
	}
}

func TestFollowFallsBehindAFlood(t *testing.T) {
	path := filepath.Join(t.TempDir(), "catalogue.db")
	synctest.Test(t, func(t *testing.T) {
		const each = 100 * time.Millisecond // of a batch, and as many records come meanwhile
		var busy atomic.Int64
		c, err := Open(path, Options{Unseal: func(r *registrypb.Record) (Details, bool) {
			if r.GetSeq()%batchSize == 0 {
				busy.Add(int64(each))
				time.Sleep(each)
			}
			return Details{}, false
		}})
		if err != nil {
			t.Fatal(err)
		}
		src := newRecords()
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- c.Follow(ctx, src) }()
		const flood = 4 * time.Second
		for range flood / each {
			src.add(make([]string, batchSize+1)...)
			time.Sleep(each)
		}
		worked := time.Duration(busy.Load())
		if worked > flood/7 || worked < flood/20 {
			t.Errorf("a flood of %v kept the follower busy for %v; want a batch in a second", flood, worked)
		}
		time.Sleep(flood - worked + 3*rushLook + each)
		if w, err := c.Watermark(ctx); err != nil || w != src.Size() {
			t.Errorf("afterwards the catalogue is at %d, %v; want %d, without more rests", w, err, src.Size())
		}
		cancel()
		if err := errors.Join(<-done, c.Close()); !errors.Is(err, context.Canceled) {
			t.Errorf("Follow: %v; want context.Canceled", err)
		}
	})
}

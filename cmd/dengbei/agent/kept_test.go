package agent

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dengbei/cmd/dengbei/term"
)

// wordsCentre has a word of its own for each dump.
type wordsCentre struct {
	*centre
	words map[string]Word // by the title, with a blank after it
}

func (c wordsCentre) Show(_ context.Context, id string) (Word, error) {
	w := c.words[c.have[id]]
	w.Numbers = []string{"N" + id[:8]}
	return w, nil
}

func TestDumpsStayUntilAHolderHasThem(t *testing.T) {
	alone, copied := Word{State: registered}, Word{State: registered, Copied: true}
	suspect, incomplete := Word{State: registered, Suspect: "collapsed"}, Word{State: registered, Incomplete: true}
	copiedSuspect := Word{State: registered, Suspect: "collapsed", Copied: true}

	for _, tt := range []struct {
		name   string
		nights []Word
		step   time.Duration // of the clock
		want   []int         // the nights whose dumps stay
	}{
		{"the holder has it", []Word{copied}, time.Hour, nil},
		{"only the newest of a lone centre", []Word{alone, alone, alone}, time.Hour, []int{2}},
		{"the newest sound one too", []Word{alone, alone, suspect, suspect}, time.Hour, []int{1, 3}},
		{"the best of each kind", []Word{alone, incomplete, incomplete, suspect}, time.Hour, []int{0, 2, 3}},
		{"a copy of a suspect one replaces no sound one", []Word{alone, copiedSuspect}, time.Hour, []int{0}},
		{"a copy of a sound one replaces all", []Word{alone, suspect, copied}, time.Hour, nil},
		{"one that waits replaces none", []Word{alone, {State: "inspected"}}, time.Hour, []int{0, 1}},
		{"a suspect one replaces no refused one", []Word{{State: refused}, suspect}, time.Hour, []int{0, 1}},
		{"the clock is set back", []Word{alone, alone}, -time.Hour, []int{1}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := wordsCentre{&centre{have: map[string]string{}}, map[string]Word{}}
			a := newAgent(t, c.centre, Job{Name: "j", MySQL: &MySQL{Database: "x"}, Every: time.Minute})
			now := time.Now()
			a.centre, a.now = c, func() time.Time { return now }

			var dumps []string
			left := func() (nights []int) {
				a.journals[0] = nil // as after a restart
				if err := a.Once(t.Context()); err != nil {
					t.Fatal(err)
				}
				for night, dump := range dumps {
					if _, err := os.Stat(dump); err == nil {
						nights = append(nights, night)
					}
				}
				return nights
			}

			var got []int
			for _, word := range tt.nights {
				now = now.Add(tt.step)
				title := "j " + now.In(term.ArchiveTime).Format("2006-01-02 150405")
				dumps, c.words[title+" "] = append(dumps, filepath.Join(a.config.State, "j", spoolName, title)), word
				put(t, filepath.Join(dumps[len(dumps)-1], "database.sql"), title)
				got = left()
			}
			if !slices.Equal(got, tt.want) || !slices.Equal(left(), tt.want) {
				t.Errorf("the dumps of nights %v stay; want %v", got, tt.want)
			}
			if s, err := a.config.Statuses(now); err != nil || s[0].Kept != len(tt.want) {
				t.Errorf("the status is %+v, %v; want %d kept", s, err, len(tt.want))
			}

			for title := range c.words {
				c.words[title] = copied
			}
			if got := left(); len(got) > 0 {
				t.Errorf("the holder has all, and the dumps of nights %v stay", got)
			}
		})
	}
}

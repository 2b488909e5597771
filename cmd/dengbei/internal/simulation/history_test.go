//go:build e2e && linux

package simulation

import (
	"cmp"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// step is one event of a history. Its seed decides the event's choices, so that other steps can be left out.
type step struct {
	event string
	seed  uint64
}

type history []step

func (h history) String() string {
	words := make([]string, len(h))
	for i, s := range h {
		words[i] = fmt.Sprintf("%s:%d", s.event, s.seed)
	}
	return strings.Join(words, " ")
}

// in returns the text of a history with its layout.
func (h history) in(l layout) string { return l.String() + " " + h.String() }

// parseHistory reads what [history.in] writes. The layout may be missing, and a missing seed is 0.
func parseHistory(text string) (l layout, h history, err error) {
	l, words := usualLayout(), strings.Fields(text)
	if len(words) > 0 && strings.HasPrefix(words[0], "@") {
		if l, err = parseLayout(words[0]); err != nil {
			return l, nil, err
		}
		words = words[1:]
	}

	for _, word := range words {
		name, number, _ := strings.Cut(word, ":")
		seed, err := strconv.ParseUint(cmp.Or(number, "0"), 10, 64)
		if _, known := eventNamed(name); err != nil || !known {
			return l, nil, fmt.Errorf("%q is not EVENT:SEED", word)
		}
		h = append(h, step{name, seed})
	}
	return l, h, nil
}

// source yields the steps to try in a world.
type source func(*world) iter.Seq[step]

func (h history) steps(*world) iter.Seq[step] { return slices.Values(h) }

// randomKinds returns the names of the events that a history draws from, each as often as its weight says. It leaves out a third of the
// kinds, so that the rare ones among the rest meet (swarm testing).
func randomKinds(seed uint64, without []string) (weighted []string) {
	random := rand.New(rand.NewPCG(seed, 2))
	for _, e := range events() {
		chosen := random.IntN(3) > 0 || e.name == "submit" || e.name == "resume" // without these little else can happen
		if chosen && !slices.Contains(without, e.name) {
			weighted = append(weighted, slices.Repeat([]string{e.name}, e.weight)...)
		}
	}
	return weighted
}

// randomSteps draws steps until so many events have happened. They span a year for every ten.
func randomSteps(seed uint64, count int, without []string) source {
	weighted := randomKinds(seed, without)
	return func(w *world) iter.Seq[step] {
		return func(yield func(step) bool) {
			random := rand.New(rand.NewPCG(seed, 0))
			for range 100 * count {
				next := step{weighted[random.IntN(len(weighted))], random.Uint64N(1000)}
				lacking := time.Duration(min(len(w.done), count))*(year/10) - w.passed
				switch full := len(w.done) >= count; {
				case lacking > year, lacking > 0 && full:
					next.event = "months"
				case full:
					return
				}
				if !yield(next) {
					return
				}
			}
		}
	}
}

// shrink drops ever smaller runs of steps while the history still fails (delta debugging). One try takes up to minutes, so large runs go
// first. fails returns the steps up to the failure, or nil.
func shrink(h history, fails func(history) history) history {
	for size := len(h) / 2; size > 0; size /= 2 {
		for end := len(h); end > 0; end -= size {
			if shorter := fails(slices.Concat(h[:max(end-size, 0)], h[end:])); shorter != nil {
				h, end = shorter, min(end, len(shorter)+size)
			}
		}
	}
	return h
}

func TestShrink(t *testing.T) {
	_, h, err := parseHistory(strings.Repeat("submit:1 kill:2 ", 20) + "hold:3 " + strings.Repeat("days:4 ", 30) + "purge:5 submit")
	if err != nil {
		t.Fatal(err)
	}
	tries := 0
	got := shrink(h, func(h history) history {
		tries++
		if hold, purge := slices.Index(h, step{"hold", 3}), slices.Index(h, step{"purge", 5}); hold >= 0 && purge > hold {
			return h[:purge+1]
		}
		return nil
	})
	if got.String() != "hold:3 purge:5" || tries > 30 {
		t.Errorf("%d tries left %s", tries, got)
	}
}

// until ends a source at an instant of [realTime].
func (steps source) until(end time.Duration) source {
	return func(w *world) iter.Seq[step] {
		return func(yield func(step) bool) {
			for s := range steps(w) {
				if realTime() > end || !yield(s) {
					return
				}
			}
		}
	}
}

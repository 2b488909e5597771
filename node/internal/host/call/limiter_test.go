package call

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"dengbei/node/rpc"
)

func TestQuestionsAreLimitedPerCaller(t *testing.T) {
	const atOnce = 200
	q := NewLimiter(atOnce, 5)
	now := time.Now()
	for i := range atOnce {
		if err := q.Ask("a", now); err != nil {
			t.Fatalf("question %d: %v", i+1, err)
		}
	}
	if err := q.Ask("a", now); !errors.Is(err, rpc.ErrTooOften) || !strings.Contains(err.Error(), "in 1 s") {
		t.Errorf("one more at once: %v; want %v and when to ask again", err, rpc.ErrTooOften)
	}
	if err := q.Ask("b", now); err != nil {
		t.Errorf("another caller: %v", err)
	}
	if err := q.Ask("a", now.Add(time.Second)); err != nil {
		t.Errorf("a second later: %v", err)
	}
	for i := range 3000 {
		if err := q.Ask(fmt.Sprint(i), now.Add(time.Duration(i)*time.Second)); err != nil {
			t.Fatal(err)
		}
	}
	if len(q.spent) > 1100 {
		t.Errorf("%d callers are remembered that asked nothing lately", len(q.spent))
	}
}

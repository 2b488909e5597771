package amendment

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry/registrypb"
)

// noticesAtOnce is how many ended records one run of the job looks at.
const noticesAtOnce = 256

// Job returns the job that runs [Service.KeepDeferred].
func (s *Service) Job() job.Job {
	return job.Job{
		Name: "left-out-items", Every: time.Minute, Run: job.Batches(s.KeepDeferred),
		Failure: job.Warn("items that amendments have left out are not back in the holdings"),
	}
}

// KeepDeferred brings back the items that amendments have left out while a member of an earlier release kept the registry from noting them.
// It returns how many ended records it has looked at. One goroutine at a time may call it.
func (s *Service) KeepDeferred(ctx context.Context) (int, error) {
	if recovering, err := s.c.Repositories.Recovering(); err != nil || recovering {
		return 0, err
	}

	ended, err := s.c.Ledger.State().Ended(s.nextNotice, noticesAtOnce)
	for _, old := range ended {
		if err := s.keepDeferred(ctx, old); err != nil {
			return 0, err
		}
		s.nextNotice = old.GetEnded().GetSeq() + 1
	}
	return len(ended), err
}

func (s *Service) keepDeferred(ctx context.Context, old *registrypb.Record) error {
	state := s.c.Ledger.State()
	settled := len(old.GetLeftOut()) > 0 || old.GetWithdrawnAtMillis() != 0 || old.GetDestroyedAtMillis() != 0
	if settled || old.GetEnded().GetSuccessor() == "" || !state.Keeps(s.c.Centre, old) {
		return nil
	}
	amendment, err := state.RecordByNumber(old.GetEnded().GetSuccessor())
	if err != nil {
		return err
	}

	hidden, _ := s.c.Keys.OpenRecord(amendment) // a blocked one is looked at again after the next start
	items := parseRanges(hidden.Fields[sealedDeferred])
	if len(items) == 0 {
		return nil
	}
	return s.register(ctx, &registrypb.ChangeLeftOut{Id: ledger.NewDatedID(time.Now()), Seq: old.GetSeq(), Items: items})
}

// formatRanges writes ranges as "1-3 7".
func formatRanges(ranges []*registrypb.ItemRange) string {
	var words []string
	for _, x := range ranges {
		switch x.GetLast() {
		case x.GetFirst():
			words = append(words, fmt.Sprint(x.GetFirst()))
		case math.MaxUint32:
			words = append(words, fmt.Sprintf("%d-", x.GetFirst()))
		default:
			words = append(words, fmt.Sprintf("%d-%d", x.GetFirst(), x.GetLast()))
		}
	}
	return strings.Join(words, " ")
}

// parseRanges is the inverse of [formatRanges]. What it does not understand stands for all items.
func parseRanges(text string) (ranges []*registrypb.ItemRange) {
	for word := range strings.FieldsSeq(text) {
		from, to, isRange := strings.Cut(word, "-")
		if !isRange {
			to = from
		}
		first, errFirst := strconv.ParseUint(from, 10, 32)
		last, errLast := strconv.ParseUint(cmp.Or(to, fmt.Sprint(uint32(math.MaxUint32))), 10, 32)
		if errFirst != nil || errLast != nil {
			return allItems()
		}
		ranges = append(ranges, &registrypb.ItemRange{First: uint32(first), Last: uint32(last)})
	}
	return ranges
}

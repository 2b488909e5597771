package whereabouts

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// discover finds what can still turn up after an order: media, and copies that were given out.
func (s *Service) discover(ctx context.Context, order *registrypb.Release) ([]fact, error) {
	media, err := s.discoverMedia(ctx, order)
	if err != nil {
		return nil, err
	}
	given, err := s.givenOut(order)
	return slices.Concat(media, given), err
}

// discoverMedia finds the media of an order, and the days from which some may be unknown.
func (s *Service) discoverMedia(ctx context.Context, order *registrypb.Release) ([]fact, error) {
	media, err := s.media(ctx, order)
	if err != nil {
		return nil, err
	}
	days, err := s.unreadDays(order)
	return append(media, fact{Kind: kindUnknownMedia, Value: days}), err
}

func (s *Service) media(ctx context.Context, order *registrypb.Release) (facts []fact, _ error) {
	all, err := s.c.Offsite.AllCarriers()
	if err != nil || len(all.Entries()) == 0 {
		return nil, err
	}
	first, err := firstManifest(s.c.Ledger.State(), order)
	if err != nil {
		return nil, err
	}
	shares, err := s.mayShareFiles(order)
	if err != nil {
		return nil, err
	}
	affected, err := s.c.Offsite.AffectedCarriers(ctx, all, order, first)
	if err != nil {
		return nil, err
	}

	for _, a := range affected {
		if a.Evidence == offsite.OlderPacks && !shares {
			continue
		}

		finding := MayHave
		if a.Evidence == offsite.Traced {
			finding = Has
		}
		place := strings.TrimSpace(strings.ToUpper(a.Set) + " " + a.Place)
		facts = append(facts, fact{Kind: kindMedium, Subject: s.identity(a.Entry), Value: string(finding), Number: a.Number, Place: place})
	}
	return facts, nil
}

// identity names a carrier for good. Its number does not, since a merger can change that.
func (s *Service) identity(e *carrier.Entry) string {
	return fmt.Sprint(e.Centre, " ", s.c.Offsite.AsLabelled(e).Number, " ", e.Written.Unix())
}

// Sealed fields of a disposal's order. Their values are separated by spaces.
const (
	SealedKeptBy     = "kept_by"    // numbers of the records that kept one of the destroyed files
	SealedUnsearched = "unsearched" // repositories that could not be searched in full for those
)

// mayShareFiles reports whether an earlier order may have destroyed a file that an order's records have too. Each disposal has sealed which
// records kept one of its files.
func (s *Service) mayShareFiles(order *registrypb.Release) (bool, error) {
	state := s.c.Ledger.State()
	var numbers []string
	for _, seq := range storage.OrderedRecords(order) {
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return false, err
		}
		numbers = append(numbers, rec.GetNumber())
	}

	all, err := state.Releases(order.GetRepository())
	if err != nil {
		return false, err
	}
	for _, earlier := range all {
		if earlier.GetManifestSequence() >= order.GetManifestSequence() {
			continue
		}
		hidden, _ := s.c.Keys.OpenHidden(earlier.GetSealed()) // what cannot be read was not compared
		keptBy, compared := hidden.Fields[SealedKeptBy]
		shares := slices.ContainsFunc(strings.Fields(keptBy), func(number string) bool { return slices.Contains(numbers, number) })
		if !compared || shares || hidden.Fields[SealedUnsearched] != "" {
			return true, nil
		}
	}
	return false, nil
}

// reportDelay is how long after an order a carrier with its content may be reported: writing one takes hours, and clocks differ.
const reportDelay = 24 * time.Hour

// unreadDays returns the days of the unreadable reports on carriers that may have the content of an order, or nothing.
func (s *Service) unreadDays(order *registrypb.Release) (string, error) {
	unread, err := s.c.Offsite.UnreadReports()
	if err != nil || len(unread) == 0 {
		return "", err
	}
	since, err := storage.StoredSince(s.c.Ledger.State(), storage.OrderedRecords(order))
	if err != nil {
		return "", err
	}

	until := order.GetReleasedAtMillis() + reportDelay.Milliseconds()
	unread = slices.DeleteFunc(unread, func(at int64) bool { return at < since || at > until })
	return offsite.Days(unread), nil
}

// maxTimes is how many times one fact has, so that it fits into an entry.
const maxTimes = 2000

// givenOut finds the restores and exports of each record of an order while it had what the order destroyed. It leaves out the events of
// the repository: the recovery of a centre restores that, and gives nothing out.
func (s *Service) givenOut(order *registrypb.Release) (facts []fact, _ error) {
	state := s.c.Ledger.State()
	for _, seq := range slices.Concat(order.GetRecords(), order.GetItemRecords()) {
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return nil, err
		}

		var times []int64
		whole := slices.Contains(order.GetRecords(), seq)
		err = state.RecordEvents(seq, []life.Event{life.Restored}, func(e *registrypb.Event) {
			if whole || e.GetAtMillis() <= order.GetReleasedAtMillis() {
				times = append(times, e.GetAtMillis())
			}
		})
		if err != nil {
			return nil, err
		}

		for some := range slices.Chunk(times, maxTimes) {
			facts = append(facts, fact{Kind: kindGivenOut, Subject: rec.GetNumber(), Millis: some})
		}
	}
	return facts, nil
}

package recordinfo

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// remainderBatch begins the batch of a remainder: the items of a blocked record that are not classified. That record's number follows.
const remainderBatch = "dengbei/remainder/"

// movedElement has the ordinals that a remainder's items had, as runs: "1-3、5-5".
const movedElement = "原登记件号"

// MarkRemainder makes a submission of one record the remainder of a blocked one, with the items of some ascending ordinals.
func MarkRemainder(sub *intake.Submission, number string, ordinals []int) {
	var runs []string
	for rest := ordinals; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n] == rest[0]+n {
			n++
		}
		runs, rest = append(runs, fmt.Sprintf("%d-%d", rest[0], rest[n-1])), rest[n:]
	}

	sub.Batch = remainderBatch + number
	sub.Records[0].Metadata = append(sub.Records[0].Metadata, intake.Element{Name: movedElement, Value: strings.Join(runs, "、")})
}

// RemainderOf returns the number of the blocked record that a batch is the remainder of, or "".
func RemainderOf(batch string) string {
	if number, ok := strings.CutPrefix(batch, remainderBatch); ok {
		return number
	}
	return ""
}

// IsRemainder reports whether a batch is that of a remainder.
func IsRemainder(batch string) bool { return strings.HasPrefix(batch, remainderBatch) }

// MovedOrdinals returns what [MarkRemainder] has noted.
func MovedOrdinals(sub *intake.Submission) (ordinals []int, _ error) {
	metadata := sub.Records[0].Metadata
	for _, e := range slices.Backward(metadata) { // the items of an earlier remainder may have such an element too
		if e.Name != movedElement {
			continue
		}

		for run := range strings.SplitSeq(e.Value, "、") {
			from, to, _ := strings.Cut(run, "-")
			first, errFirst := strconv.Atoi(from)
			last, errLast := strconv.Atoi(to)
			if errFirst != nil || errLast != nil {
				return nil, fmt.Errorf("remainder %s has the items %.40q", sub.Batch, run)
			}
			for ordinal := first; ordinal <= last; ordinal++ {
				ordinals = append(ordinals, ordinal)
			}
		}
		return ordinals, nil
	}
	return nil, fmt.Errorf("remainder %s names no items", sub.Batch)
}

// PresentID returns the ID under which an item is found. That is another one only if its record is blocked or purged, and the item is
// [registry.Reader.Spared]. Whatever is wrong with an ID is left to the reader of its record.
func PresentID(state *registry.State, id item.ID) item.ID {
	rec, err := state.RecordByNumber(id.Record)
	if err != nil {
		return id
	}
	v, _, _ := state.Spared(registry.Version{Record: rec, Ordinal: id.Ordinal}) // in doubt it stays blocked
	return item.ID{Record: v.Record.GetNumber(), Ordinal: v.Ordinal}
}

// PresentIDs is [PresentID] for texts. One that is no ID stays as it is.
func PresentIDs(state *registry.State, texts ...string) (present []string) {
	for _, text := range texts {
		if id, err := item.ParseID(text); err == nil {
			text = PresentID(state, id).String()
		}
		present = append(present, text)
	}
	return present
}

package continuity

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Links returns the pairs of a continuation as the registry takes them, without a signature.
func (s *Service) Links(c *Continuation) (*registrypb.ItemLinks, error) {
	links := c.links(c.Pairs)

	// Only an amendment can be linked later. Another record does without the links that pass nothing on, if not all fit.
	if !c.isAmendment && len(links) > registry.MaxItemLinks {
		lineage := s.c.Ledger.State().Lineage()
		links = c.links(slices.DeleteFunc(slices.Clone(c.Pairs), func(p Pair) bool { return !p.isWorkedOn() && !p.restricts(lineage, c.Lines[p.Line-1]) }))
		if err := lineage.Err(); err != nil {
			return nil, err
		}
	}

	scans, err := s.cancelledScans(links)
	return &registrypb.ItemLinks{Links: links, Scans: scans}, err
}

func (c *Continuation) links(pairs []Pair) (links []*registrypb.ItemLink) {
	for _, p := range pairs {
		links = append(links, p.link(c.Lines[p.Line-1]))
	}
	return joinRuns(links)
}

func (p Pair) link(line *item.Item) *registrypb.ItemLink {
	// A remainder has the registered files, whatever take-overs have brought, unless it has drawn the item's pages anew.
	movedAsItWas := p.moved && itemlist.SameContent(p.Current.Item.Files, line.Files)
	l := &registrypb.ItemLink{
		Other: p.Record.GetSeq(), First: uint32(p.Line), OtherFirst: uint32(p.Ordinal), Count: 1, Guessed: p.Guessed, Replaces: p.Replaces,
		SameFiles: movedAsItWas || p.Current != nil && itemlist.SameContent(p.Current.SourceFiles(), line.Files),
	}
	l.Closed, l.Extended, l.Tightened = p.compare(line)
	return l
}

// joinRuns makes one link of those that follow each other on both sides and say the same. A line with several stays apart.
func joinRuns(links []*registrypb.ItemLink) (runs []*registrypb.ItemLink) {
	isAlone := func(i int) bool {
		sameLine := func(j int) bool { return j >= 0 && j < len(links) && links[j].GetFirst() == links[i].GetFirst() }
		return !sameLine(i-1) && !sameLine(i+1)
	}

	for i, l := range links {
		if i > 0 && isAlone(i-1) && isAlone(i) {
			last := runs[len(runs)-1]
			next := proto.CloneOf(last)
			next.First, next.OtherFirst, next.Count = last.GetFirst()+last.GetCount(), last.GetOtherFirst()+last.GetCount(), 1
			if proto.Equal(next, l) {
				last.Count++
				continue
			}
		}
		runs = append(runs, proto.CloneOf(l))
	}
	return runs
}

// cancelledScans returns the positions of the records of scans that went with the import of some linked items. A scan that officers
// have cancelled by itself was wrong, and a lost one would keep its item from every reader.
func (s *Service) cancelledScans(links []*registrypb.ItemLink) (seqs []uint64, _ error) {
	state, seen := s.c.Ledger.State(), map[uint64]bool{}
	lineage := state.Lineage()
	for _, l := range links {
		if l.GetGuessed() || l.GetCopied() || seen[l.GetOther()] {
			continue
		}
		seen[l.GetOther()] = true

		earlier, err := state.RecordBySeq(l.GetOther())
		if err != nil {
			return nil, err
		}
		for _, x := range lineage.Scans(earlier) { // those of a remainder may have been made before it
			if !x.Own {
				continue
			}
			scans, err := state.BehindBlock(x.Record.GetSeq())
			if err != nil {
				return nil, err
			}
			if s.c.CancelledWithImport(scans) && scans.GetDestroyedAtMillis() == 0 && !registry.Lost(scans) {
				seqs = append(seqs, scans.GetSeq())
			}
		}
	}
	slices.Sort(seqs)
	return slices.Compact(seqs), lineage.Err()
}

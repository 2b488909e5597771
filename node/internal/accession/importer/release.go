package importer

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// keptOut is a decision about an item that only two officers can overrule.
type keptOut struct {
	release      string // for [answer.Released]
	record, date string // as in [nodepb.KeptOut]
	row          uint32
}

// KeptOut implements [nodepb.ImportChecksServer].
func (s Server) KeptOut(ctx context.Context, req *nodepb.KeptOutRequest) (*nodepb.KeptOutReply, error) {
	_, plan, err := s.planned(ctx, req.GetId())
	if err != nil {
		return nil, err
	}

	questions, err := s.openQuestions(plan, req.GetItems())
	if err != nil {
		return nil, err
	}
	return &nodepb.KeptOutReply{KeptOut: decisionsOf(questions)}, nil
}

// decisionsOf returns what the second officer is told, the oldest decision first.
func decisionsOf(questions map[importplan.Key]question) []*nodepb.KeptOut {
	decisions := map[keptOut]*nodepb.KeptOut{}
	for _, q := range questions {
		for _, k := range q.keptOut {
			same := keptOut{record: k.record, date: k.date}
			if decisions[same] == nil {
				decisions[same] = &nodepb.KeptOut{Record: k.record, Date: k.date}
			}
			decisions[same].Rows = append(decisions[same].Rows, k.row)
		}
	}

	for _, d := range decisions {
		slices.Sort(d.Rows)
	}
	return slices.SortedFunc(maps.Values(decisions), func(a, b *nodepb.KeptOut) int {
		return cmp.Or(cmp.Compare(a.GetDate(), b.GetDate()), cmp.Compare(a.GetRecord(), b.GetRecord()))
	})
}

// checkKeptOut refuses an answer that lets items in without stating why they were out. One that states it waits for a second officer.
func checkKeptOut(stated []*nodepb.KeptOut, questions map[importplan.Key]question, next importplan.State) error {
	var want []*nodepb.KeptOut
	if next == importplan.Waiting {
		want = decisionsOf(questions)
	}

	if !slices.EqualFunc(stated, want, func(a, b *nodepb.KeptOut) bool { return proto.Equal(a, b) }) {
		return message.New("imports.kept_out").Wrap(rpc.ErrState)
	}
	return nil
}

// CheckAnswer refuses an answer that would not tell the second officer the truth.
func (s *Service) CheckAnswer(ctx context.Context, req *nodepb.AnswerImportRequest) error {
	_, _, _, err := s.toAnswer(ctx, req)
	return err
}

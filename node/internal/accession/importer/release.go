package importer

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// keptOut is a decision about an item that only two officers can overrule.
type keptOut struct {
	release                 string // for [answer.Released]
	record, destroyed, date string // as in [nodepb.KeptOut]
	row                     uint32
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
			same := keptOut{record: k.record, destroyed: k.destroyed, date: k.date}
			if decisions[same] == nil {
				decisions[same] = &nodepb.KeptOut{Record: k.record, Destroyed: k.destroyed, Date: k.date}
			}
			decisions[same].Rows = append(decisions[same].Rows, k.row)
		}
	}

	if damage := damageIn(questions); damage != nil {
		decisions[keptOut{}] = damage
	}
	for _, d := range decisions {
		slices.Sort(d.Rows)
	}
	return slices.SortedFunc(maps.Values(decisions), func(a, b *nodepb.KeptOut) int {
		return cmp.Or(cmp.Compare(a.GetDate(), b.GetDate()), cmp.Compare(a.GetRecord(), b.GetRecord()), cmp.Compare(a.GetDestroyed(), b.GetDestroyed()))
	})
}

// damageOf returns the question that two officers answer to take a damaged file in, or "" for any other problem.
func damageOf(p *nodepb.ImportProblem) string {
	if p.GetKind() != importplan.KindInspection {
		return ""
	}
	return paramOf(p, questionParam)
}

// damageIn returns nil if no item is damaged. The digest makes an approval void for other bytes.
func damageIn(questions map[importplan.Key]question) *nodepb.KeptOut {
	var findings []string
	var rows []uint32
	for _, q := range questions {
		if len(q.damage) > 0 {
			findings, rows = append(findings, q.damage...), append(rows, q.row)
		}
	}
	if len(rows) == 0 {
		return nil
	}

	slices.Sort(findings)
	return &nodepb.KeptOut{Rows: rows, Damage: digest.Of([]byte(strings.Join(findings, " "))).Hex()}
}

// checkKeptOut refuses an answer that lets items in without stating why they were out. One that states it waits for a second officer.
func checkKeptOut(stated []*nodepb.KeptOut, questions map[importplan.Key]question, next importplan.State) error {
	var want []*nodepb.KeptOut
	if next == importplan.Waiting {
		want = decisionsOf(questions)
	} else if damageIn(questions) != nil {
		return message.New("imports.only_damaged").Wrap(rpc.ErrState)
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

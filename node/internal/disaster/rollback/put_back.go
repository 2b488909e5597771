package rollback

import (
	"context"
	"encoding/hex"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
)

// putBackView lists what only this server has, if its registry was put back too. It names no title, so administrators may read it.
func (s *Service) putBackView(ctx context.Context) (*nodepb.PutBackServer, error) {
	p := s.cfg.Witnessing.PutBack()
	if p == nil {
		return nil, nil
	}
	v := &nodepb.PutBackServer{Witness: p.Proof.Witness, DetectedAtMillis: call.MillisOf(p.Detected), Compared: p.Shared != nil}

	waiting := []intake.Phase{intake.Received, intake.Inspected, intake.Accepted, intake.Snapshotted}
	for _, sub := range s.cfg.Quarantine.List(intake.Filter{Phases: waiting, Limit: maxLostEntries}) {
		v.Submissions = append(v.Submissions, &nodepb.LostEntry{AtMillis: call.MillisOf(sub.ReceivedAt), Actor: sub.Registrant, Object: sub.ID.Hex()})
	}

	var err error
	if v.Restrictions, err = s.ownRestrictions(ctx, p); err != nil {
		return nil, err
	}

	records, err := s.cfg.Witnessing.RegisteredAlone(maxLostEntries)
	for _, r := range records {
		v.Records = append(v.Records, &nodepb.LostEntry{
			AtMillis: r.GetRegisteredAtMillis(), Actor: r.GetRegistrant(), Object: r.GetNumber(), Submission: hex.EncodeToString(r.GetSubmission()),
		})
	}
	v.More = max(len(v.Records), len(v.Submissions), len(v.Restrictions)) == maxLostEntries
	return v, err
}

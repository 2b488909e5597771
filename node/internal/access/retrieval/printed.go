package retrieval

import (
	"encoding/hex"
	"slices"
	"time"

	"dengbei/node/internal/host/datadir"
	"dengbei/registry"
)

// printedUses are the recent approved requests under which a reader's copy was drawn. The registry counts only downloads.
type printedUses struct {
	IDs []string `json:"ids"`
}

func (s *Service) printed() (p printedUses, _ error) {
	err := datadir.LoadProgress(s.cfg, s.log, datadir.PrintedUses, "", &p)
	return p, err
}

// NotePrinted ends the reminder of the request under which a page of a copy was drawn. After a failure the reminder stays.
func (s *Service) NotePrinted(d *Document) {
	if d.Copy == nil || d.opened {
		return
	}
	s.printing.Lock()
	defer s.printing.Unlock()

	p, err := s.printed()
	if id := hex.EncodeToString(d.use); err == nil && !slices.Contains(p.IDs, id) {
		oldest := hex.EncodeToString(registry.VerificationsSince(time.Now().Add(-approvalNews).UnixMilli()))
		p.IDs = append(slices.DeleteFunc(p.IDs, func(other string) bool { return other < oldest }), id)
		err = datadir.SaveProgress(s.cfg, datadir.PrintedUses, "", p)
	}
	if err != nil {
		s.log.Warn("a request whose copy was printed stays in the inbox", "err", err)
	}
}

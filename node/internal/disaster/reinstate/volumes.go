package reinstate

import (
	"bytes"
	"cmp"
	"slices"

	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// recallVolumes notes the volumes that this server's own profile has, and its data directory has forgotten.
func (s *Service) recallVolumes() error {
	s.recalling.Lock()
	defer s.recalling.Unlock()

	all, err := s.c.Ledger.State().Profiles(s.c.Node.Centre)
	i := slices.IndexFunc(all, func(x *registrypb.Profile) bool { return registry.ServerID(x.GetCode(), x.GetSerial()) == s.c.ServerID })
	if i < 0 || bytes.Equal(all[i].GetSealed(), s.recalled) {
		return err
	}
	p, _, unread := s.unseal(all[i])
	if unread != nil { // a purge must not wait for keys that may never return
		return nil
	}

	forgotten, err := s.c.Volumes.Recall(p.Volumes)
	for _, v := range forgotten {
		what := message.New("volume.forgotten", "volume", v.Name, "location", cmp.Or(v.Location, v.ID))
		s.c.Incidents.Raise(alarm.Volume, what, message.New("volume.add_again"))
	}
	if err == nil {
		s.recalled = all[i].GetSealed()
	}
	return err
}

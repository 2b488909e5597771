package node

import (
	"slices"
	"strings"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
)

func (n *Node) wantAlarmAbout(t *testing.T, path string) {
	t.Helper()
	if texts := fixture.AlarmTexts(&n.alarms); !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, path) }) {
		t.Errorf("alarms %q; want one about %s", texts, path)
	}
}

func TestDamageToTheFilesOfOrdersRaisesAlarms(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	record := w.Expired(t, "a record")[0]
	id := record.GetRepository()
	files := []string{datadir.OrderNotes.File(w.cfg, id), datadir.OrderRequests.Path(w.cfg), datadir.DamagedFiles.File(w.cfg, id),
		datadir.SurplusCopies.Path(w.cfg)}
	for _, path := range files {
		fixture.Must(t, datadir.WriteFile(path, []byte(`{"issued":[`)))
	}

	w.rewire(t)
	s := w.base.Storage
	fixture.Must(t, s.FollowAll(t.Context()))
	_, err := s.Requests()
	fixture.Must(t, err)
	_, err = w.base.Repos.Damaged(id)
	fixture.Must(t, err)

	for _, path := range files {
		w.wantAlarmAbout(t, path)
	}
	fixture.Must(t, w.Restore(t, record.GetNumber()))
}

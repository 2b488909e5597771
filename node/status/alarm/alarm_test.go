package alarm

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"dengbei/node/status/message"
)

var noon = time.Date(2027, 1, 4, 12, 0, 0, 1, time.UTC)

func TestIncidentsOutlastARestartUntilAcknowledged(t *testing.T) {
	path := filepath.Join(t.TempDir(), "later", "alarms.json")
	b := &Board{}
	restart := func() []Alarm {
		if err := b.Save(); err != nil {
			t.Fatal(err)
		}
		b = &Board{}
		b.Load(path, noon)
		return b.Incidents()
	}
	restart()
	b.Raise(Lost, "a\xff", noon)
	b.Raise(Lost, "a\xff", noon.Add(time.Hour))
	id := b.Incidents()[0].ID()
	if b.Save() == nil || os.Mkdir(filepath.Dir(path), 0o700) != nil {
		t.Fatal("saved into no directory")
	}
	if all := restart(); len(all) != 1 || all[0].ID() != id || all[0].Times != 2 {
		t.Fatalf("after a write that failed and one that did not: %+v", all)
	}
	if b.Acknowledge(id); len(restart()) != 0 {
		t.Error("it is back")
	}
	if err := os.WriteFile(path, []byte(`[{"kind`), 0o600); err != nil || len(restart()) != 1 {
		t.Errorf("nobody is told of a damaged file: %v", err)
	}
	if b.Raise(Lost, "a\xff", noon.Add(2*time.Hour)); b.Incidents()[1].ID() == id {
		t.Error("what comes again would count as told")
	}
}

func TestAFloodHidesNothing(t *testing.T) {
	var b Board
	b.Raise(Forged, "once", noon)
	for i := range 1000 {
		b.Raise(Holder, fmt.Sprint(i), noon)
	}
	if all := b.Incidents(); len(all) != mostOfKind+1 || all[0].Text != "once" || all[1].Text != "0" || all[mostOfKind].Text != "999" {
		t.Errorf("%+v", all)
	}
}

func TestConditionsLastAsLongAsTheirCause(t *testing.T) {
	var b Board
	b.Raise(Healed, "x", noon)
	quorum := []Alarm{{Kind: Quorum}}
	b.With(quorum, noon)
	if a := b.With(quorum, noon.Add(time.Hour))[0]; a.Kind != Quorum || a.Since != noon || a.Incident() {
		t.Errorf("first is %+v", a)
	}
	if len(b.With(nil, noon)) != 1 || b.With(quorum, noon.Add(time.Hour))[0].Since == noon {
		t.Error("it has not ended")
	}
}

func TestWhatIsHeldOrLogged(t *testing.T) {
	var b Board
	log := b.Logger(slog.New(slog.NewTextHandler(io.Discard, nil)), Failure)
	log.Warn("slight")
	log.Error("grave", "file", "a")
	b.Hold(LeftOut, "x")
	b.Hold(LeftOut, "x")
	b.Acknowledge(b.With(nil, noon)[0].ID())
	if all := b.With(nil, noon); len(all) != 2 || all[0].Kind != LeftOut || all[1].Text != "grave: file=a" {
		t.Errorf("%+v", all)
	}
}

func TestEveryKindHasItsTexts(t *testing.T) {
	for _, k := range Kinds() {
		if k.What("en") == string(k) || strings.HasSuffix(k.Advice("en"), ".advice") {
			t.Errorf("%s has no name or no advice", k)
		}
	}
}

func TestCodesOutlastARestart(t *testing.T) {
	path, what := filepath.Join(t.TempDir(), "alarms.json"), message.New("link.unsteady", "centre", "330200")
	var before, after Board
	before.Load(path, noon)
	before.Raise(Line, what.Text, noon) // as an earlier release did
	id := before.Incidents()[0].ID()
	before.RaiseError(Line, "", what, noon)
	if err := before.Save(); err != nil {
		t.Fatal(err)
	}
	after.Load(path, noon)
	after.HoldError(Line, what)
	after.HoldError(Line, what)
	all := after.With([]Alarm{New(Line, what)}, noon)
	if len(all) != 3 || all[0].ID() != id || all[0].Times != 2 {
		t.Fatalf("alarms %+v; want the same incident and two conditions", all)
	}
	for _, a := range all {
		if !reflect.DeepEqual(a.Message, what) {
			t.Errorf("message %#v; want %#v", a.Message, what)
		}
	}
}

func TestAcknowledgementOutlastsACrash(t *testing.T) {
	for name, acknowledge := range map[string]func(b *Board, id string){
		"alone":   func(b *Board, id string) { b.Acknowledge(id) },
		"jointly": func(b *Board, id string) { b.AcknowledgeJointly(id, "a"); b.AcknowledgeJointly(id, "b") },
	} {
		path := filepath.Join(t.TempDir(), "alarms.json")
		var before, after Board
		before.Load(path, noon)
		before.Raise(Clock, "wrong", noon)
		if err := before.Save(); err != nil {
			t.Fatal(err)
		}
		acknowledge(&before, before.Incidents()[0].ID())
		if after.Load(path, noon); len(after.Incidents()) != 0 {
			t.Errorf("%s: the alarm is back", name)
		}
	}
}

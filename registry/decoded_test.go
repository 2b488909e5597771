package registry

import (
	"slices"
	"testing"

	"dengbei/registry/registrypb"
)

func TestDecodedCommandsAreGivenOnceAndForTheirEntryAlone(t *testing.T) {
	entry, err := EncodeEntry(testNetwork()...)
	if err != nil {
		t.Fatal(err)
	}
	overtaken, twin, kept := slices.Clone(entry), slices.Clone(entry), []*registrypb.Command{{}}
	var d decoded
	isKept := func(data []byte) bool {
		commands, _ := d.take(data) // a part of an entry is none
		return len(commands) > 0 && commands[0] == kept[0]
	}
	d.keep(overtaken, kept)
	d.keep(entry, kept)
	for _, step := range []struct {
		name string
		data []byte
		want bool
	}{{"no bytes", nil, false}, {"other bytes", twin, false}, {"its beginning", entry[:1], false}, {"the entry", entry, true}, {"the entry again", entry, false},
		{"the one before it", overtaken, false}} {
		if got := isKept(step.data); got != step.want {
			t.Errorf("%s: kept = %v; want %v", step.name, got, step.want)
		}
	}
	d.keep(entry, kept)
	d.keep(make([]byte, maxDecodedBytes), kept)
	if isKept(entry) || d.bytes > maxDecodedBytes {
		t.Errorf("%d bytes are kept, with the oldest entry", d.bytes)
	}
}

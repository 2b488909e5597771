package checkpoint

import (
	"encoding/binary"
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/fixture"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func TestRecheckFindsWhatWasChanged(t *testing.T) {
	for _, tt := range []struct {
		name   string
		key    func(second registry.Number) []byte // nil: nothing is changed
		change func(testing.TB, []byte) []byte
	}{
		{"nothing", nil, nil},
		{"a leaf", func(registry.Number) []byte { return binary.BigEndian.AppendUint64([]byte{'b'}, 1) }, fixture.FlipLast},
		{"a record's title", func(registry.Number) []byte { return fixture.RecordKey(1) }, fixture.ChangeTitle},
		{"whose a number is", func(n registry.Number) []byte {
			return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint16([]byte("c"+n.Authority), uint16(n.Year)), n.Serial)
		}, fixture.FlipLast},
		{"the leaf of a notice", func(registry.Number) []byte { return binary.BigEndian.AppendUint64([]byte{'b'}, 4) }, fixture.FlipLast},
		{"which record a notice ended", func(registry.Number) []byte { return binary.BigEndian.AppendUint64([]byte{'o'}, 4) }, fixture.FlipLast},
		{"a record that has ended, to one in force", func(registry.Number) []byte { return fixture.RecordKey(2) }, func(t testing.TB, b []byte) []byte {
			r := &registrypb.Record{}
			err := proto.Unmarshal(b, r)
			r.Ended = nil
			if err == nil {
				b, err = proto.Marshal(r)
			}
			if err != nil {
				t.Fatal(err)
			}
			return b
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			state := fixture.OpenLog(t, dir)
			_, vkey := fixture.NewLogKey(t)
			fixture.BeginLog(t, state, vkey, 4)
			fixture.CancelRecord(t, state, 2)
			root := fixture.RootAt(t, state, 5)
			fixture.Apply(t, state, &registrypb.Command{Kind: &registrypb.Command_PublishCheckpoint{PublishCheckpoint: &registrypb.PublishCheckpoint{
				Size: 5, Root: root[:], Note: []byte("note")}}})
			second, err := state.RecordBySeq(1)
			if err != nil {
				t.Fatal(err)
			}
			number, err := registry.ParseNumber(second.GetNumber())
			if err := errors.Join(err, state.Close()); err != nil {
				t.Fatal(err)
			}
			if tt.key != nil {
				fixture.ChangeState(t, dir, tt.key(number), tt.change)
			}
			if err := RecheckLog(t.Context(), fixture.OpenLog(t, dir), 0); errors.Is(err, ErrOwnLog) != (tt.key != nil) || err != nil && tt.key == nil {
				t.Errorf("recheckLog = %v; want errOwnLog: %t", err, tt.key != nil)
			}
		})
	}
}

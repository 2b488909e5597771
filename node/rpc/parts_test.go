package rpc

import (
	"errors"
	"io/fs"
	"reflect"
	"slices"
	"strings"
	"testing"

	"dengbei/node/status/message"
)

func TestCodesCrossGRPC(t *testing.T) {
	inner, outer := message.New("about.record", "record", "7"), message.New("about.centre", "centre", "330200")
	err := fromStatus(ToStatus(outer.Wrap(fromStatus(ToStatus(inner.Wrap(ErrState))))))
	if got, want := message.Of(err).Parts, slices.Concat(outer.Parts, inner.Parts); !reflect.DeepEqual(got, want) || !errors.Is(err, ErrState) {
		t.Errorf("after two nodes: %v with %v; want ErrState with %v", err, got, want)
	}
	for reason, give := range map[string]error{
		"INTERNAL": inner.Wrap(fs.ErrClosed),
		"STATE":    message.New("about.record", "record", strings.Repeat("7", maxDetailBytes)).Wrap(ErrState),
	} {
		if e, _ := errors.AsType[*Error](fromStatus(ToStatus(give))); e.Reason != reason || e.Coded() != nil {
			t.Errorf("reason %s with %v; want %s without codes", e.Reason, e.Coded(), reason)
		}
	}
}

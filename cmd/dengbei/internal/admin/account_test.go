package admin

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
)

func TestALimitThatIsNotRepeatedStays(t *testing.T) {
	fonds, units := []string{"330102/J001"}, []string{"330102/minzheng"}
	for _, tt := range []struct {
		name          string
		given, want   *nodepb.Limits
		setsClearance bool
	}{
		{"a unit", &nodepb.Limits{Units: units}, &nodepb.Limits{Units: units, PublicOnly: true}, false},
		{"public records", &nodepb.Limits{PublicOnly: true}, &nodepb.Limits{Fonds: fonds, PublicOnly: true}, true},
		{"not only public records", &nodepb.Limits{}, &nodepb.Limits{Fonds: fonds}, true},
	} {
		if keepLimits(tt.given, &nodepb.Limits{Fonds: fonds, PublicOnly: true}, tt.setsClearance); !proto.Equal(tt.given, tt.want) {
			t.Errorf("%s: the limits are %v; want %v", tt.name, tt.given, tt.want)
		}
	}
}

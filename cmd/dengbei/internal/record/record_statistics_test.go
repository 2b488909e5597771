package record

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestUndisclosedIsNotNone(t *testing.T) {
	v := statisticsView{Tallies: []tallyView{{Code: "330100", Files: total{undisclosed: true}, Bytes: total{undisclosed: true}}, {Code: "330200", Files: total{n: 7}}}}
	var text strings.Builder
	v.text(&text)
	asJSON, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ got, want string }{
		{text.String(), "not disclosed\tnot disclosed\n"}, {text.String(), "7\t0\n"},
		{string(asJSON), `"files":null,"bytes":null`}, {string(asJSON), `"files":7,"bytes":0`},
	} {
		if !strings.Contains(tt.got, tt.want) {
			t.Errorf("%s has no %q", tt.got, tt.want)
		}
	}
}

package snapshotpath

import (
	"reflect"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func TestPathsAreThoseOfTheFormat(t *testing.T) {
	id, number := digest.Of(nil), registry.Number{Authority: "330282", Year: 2026, Serial: 1}.String()
	rec := &registrypb.Record{Number: number, Submission: id.Bytes(), Ordinal: 2}

	for _, tt := range []struct {
		built, want string
		parsed      Path
	}{
		{Bag(id, 2), "/records/" + id.Hex() + "/2", Path{Dir: Bags, Submission: id.Bytes(), Ordinal: 2}},
		{Bag(id, 0) + "/data/a.jsonl", "/records/" + id.Hex() + "/0/data/a.jsonl", Path{Dir: Bags, Submission: id.Bytes(), Below: "data/a.jsonl"}},
		{ItemListOf(rec), "/items/" + id.Hex() + "/2.jsonl", Path{Dir: ItemLists, Submission: id.Bytes(), Ordinal: 2}},
		{CorrectionsOf(rec), "/corrections/" + number + ".jsonl", Path{Dir: Corrections, Number: number}},
		{TextOf(rec), "/text/" + number, Path{Dir: Texts, Number: number}},
	} {
		if got, ok := Parse(tt.built); tt.built != tt.want || !ok || !reflect.DeepEqual(got, tt.parsed) {
			t.Errorf("Parse(%q) = %+v, %t; want %q with %+v", tt.built, got, ok, tt.want, tt.parsed)
		}
	}

	for _, path := range []string{"", "/records", Submission(id), Bag(id, -1), "/records/xy/0", "/text/1", "/logs/" + number} {
		if got, ok := Parse(path); ok {
			t.Errorf("Parse(%q) = %+v; want no record", path, got)
		}
	}
}

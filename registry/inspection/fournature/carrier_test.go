package fournature

import (
	"fmt"
	"testing"

	"dengbei/registry/intake"
)

func TestDeliveryOnCarriers(t *testing.T) {
	for c, want := range map[intake.Carrier]string{
		{ReadBytes: 4e9, ReadMillis: 600_000}:   "[PASS PASS MANUAL MANUAL]",
		{ReadBytes: 100, ReadMillis: 2000}:      "[PASS PASS MANUAL MANUAL]",
		{ReadBytes: 4e9, ReadMillis: 6_000_000}: "[PASS WARN MANUAL MANUAL]",
		{Unreadable: 1}:                         "[PASS WARN MANUAL MANUAL]",
		{Useless: true}:                         "[PASS WARN MANUAL MANUAL]",
		{Extra: 1}:                              "[MANUAL PASS MANUAL MANUAL]",
	} {
		p := pack(t, map[string][]byte{"a.txt": []byte("正文\n")})
		p.Readings = []Reading{CarrierReading([]intake.Carrier{c})}
		var got []Result
		for _, item := range p.Readings[0].Items {
			_, i := inspectOne(t, p, nil, item)
			got = append(got, i.Result)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%+v: %v; want %s", c, got, want)
		}
	}
}

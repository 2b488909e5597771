package settings

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestEntriesMoveWithoutSecrets(t *testing.T) {
	lost, _, _ := open(t, original+`  smtp: {server: "mail.example.org:587", from: a@example.org, user: SECRET, password_file: SECRET}
  rules:
    - {name: 值班, mail: [b@example.org], digest_at: "08:00"} # SECRET
    - {name: robot, webhook: "https://robot.example.org/SECRET"}
traces: {collector: "https://traces.example.org/?key=SECRET"}
scrub_every: &week 168h
drill_every: *week
---
coverage_targets: targets.yaml
volumes: [{name: disk2, path: disk2}]
`)
	all, err := lost.Entries()
	if text := fmt.Sprint(all); err != nil || strings.Contains(text, "SECRET") || strings.Contains(text, "7400") {
		t.Fatalf("Entries = %s, %v; want no secret and no address", text, err)
	}
	s, ctx, _ := open(t, original)
	var held []string
	ready := slices.DeleteFunc(all, func(e Entry) bool {
		if e.Manual || s.MissingFile(e) != "" {
			held = append(held, e.Name)
		}
		return e.Manual
	})
	if got := fmt.Sprint(held); got != "[robot traces coverage_targets disk2]" {
		t.Errorf("entries that need something: %s", got)
	}
	if err := s.Put(ctx, ready); err != nil {
		t.Fatal(err)
	}
	if got, err := s.Entries(); err != nil || !reflect.DeepEqual(got, ready) {
		t.Errorf("afterwards %v, %v; want %v", got, err, ready)
	}
}

package config

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestVolumes(t *testing.T) {
	bucket := func(change func(*Volume)) []Volume {
		v := Volume{Name: "s3", Endpoint: "https://s3.example.org:9000/", Bucket: "archive", Prefix: "/a/b/", CapacityBytes: 1, CredentialsFile: "/s3.env"}
		change(&v)
		return []Volume{v}
	}
	for _, tt := range []struct {
		give []Volume
		want string
	}{
		{append(bucket(func(*Volume) {}), Volume{Name: "a", Path: "/srv/data2"}), "<nil>"},
		{[]Volume{{Name: "data", Path: "/a"}}, "name"},
		{[]Volume{{Name: "../a", Path: "/a"}}, "name"},
		{[]Volume{{Name: "a"}}, "needs a path or an endpoint"},
		{[]Volume{{Name: "a", Path: "/srv/data/held"}}, "overlap"},
		{[]Volume{{Name: "a", Path: "/a/b"}, {Name: "b", Path: "/a/"}}, "overlap"},
		{[]Volume{{Name: "a", Path: "/a"}, {Name: "a", Path: "/b"}}, "two volumes"},
		{bucket(func(v *Volume) { v.Path = "/a" }), "give one of them"},
		{bucket(func(v *Volume) { v.Endpoint = "s3.example.org:9000" }), "must begin with https://"},
		{bucket(func(v *Volume) { v.Endpoint = "https://id:hidden@s3.example.org" }), "want https://HOST"},
		{bucket(func(v *Volume) { v.Prefix = "a/../b" }), "prefix"},
		{bucket(func(v *Volume) { v.CapacityBytes = 0 }), "capacity_bytes"},
		{bucket(func(v *Volume) { v.CredentialsFile = "" }), "credentials_file"},
	} {
		got := fmt.Sprint(Config{DataDir: "/srv/data", Volumes: tt.give}.validateVolumes())
		if !strings.Contains(got, tt.want) || strings.Contains(got, "hidden") {
			t.Errorf("volumes %+v: %s; want %q", tt.give, got, tt.want)
		}
	}
}

func TestNeedsRestart(t *testing.T) {
	const before, added = "data_dir: data\ncentre: \"330102\"\n", "volumes: [{name: a, path: disk}]\n"
	path := write(t, before)
	running, err := Load(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		text        string
		inUse, want bool
	}{
		{before, false, false}, {before + added, true, false}, {before + added, false, true}, {before + added + "log_level: warn\n", true, true},
	} {
		if err := os.WriteFile(path, []byte(tt.text), 0o600); err != nil {
			t.Fatal(err)
		}
		now, err := Load(path)
		if !tt.inUse {
			now.Volumes = nil
		}
		if got := running.NeedsRestart(now.Volumes); got != tt.want || err != nil {
			t.Errorf("%q with the volumes %v in use: %t, %v; want %t", tt.text, now.Volumes, got, err, tt.want)
		}
	}
}

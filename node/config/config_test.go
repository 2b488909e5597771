package config

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
)

func write(t *testing.T, text string) string {
	t.Helper()
	p := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(p, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestLoadFillsDefaults(t *testing.T) {
	p := write(t, "data_dir: data\ncentre: \"330102\"\npeer:\n  listen: 127.0.0.1:7400\nfailure_domain:\n  site: a\n")
	c, err := Load(p)
	if err != nil {
		t.Fatal(err)
	}
	if want := filepath.Join(filepath.Dir(p), "data"); c.DataDir != want {
		t.Errorf("DataDir = %s; want %s, beside the file", c.DataDir, want)
	}
	if c.Peer.Advertise != "127.0.0.1:7400" || c.Timing != "wan" || c.Domain.Site != "a" || c.Gossip.Listen != "0.0.0.0:7401" || c.ReserveBytes != 2<<30 {
		t.Errorf("Load = %+v; want defaults filled in", c)
	}
	if c, err = Load(write(t, "data_dir: data\ncentre: \"330102\"\nreserve_bytes: 0\n")); err != nil || c.ReserveBytes != 0 {
		t.Errorf("Load of an explicit 0 = %+v, %v; want nothing reserved", c, err)
	}
}

func TestLoadReadsWhatAChineseKeyboardTypes(t *testing.T) {
	typed := "data_dir：d\r\ncentre：“330102”\r\npeer：\r\n　listen：127.0.0.1：7400\r\nfailure_domain: {site：机房，power: 甲}\r\n"
	for _, e := range []encoding.Encoding{unicode.UTF8BOM, simplifiedchinese.GBK, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)} {
		text, err := e.NewEncoder().String(typed)
		if err != nil {
			t.Fatal(err)
		}
		if c, err := Load(write(t, text)); err != nil || c.Centre != "330102" || c.Peer.Listen != "127.0.0.1:7400" || c.Domain.Site != "机房" || c.Changed() {
			t.Errorf("Load in %v = %+v, %v", e, c, err)
		}
	}
}

func TestLoadFindsFilesOfTheInspection(t *testing.T) {
	p := write(t, "data_dir: d\ncentre: \"330102\"\ninspection:\n  scheme: yj.yaml\n  metadata_scheme: /etc/m.yaml\n  clamd: /run/clamav/clamd.ctl\n")
	c, err := Load(p)
	if want := (Inspection{Scheme: filepath.Join(filepath.Dir(p), "yj.yaml"), MetadataScheme: "/etc/m.yaml", Clamd: "/run/clamav/clamd.ctl"}); err != nil || !reflect.DeepEqual(c.Inspection, want) {
		t.Fatalf("Load = %+v, %v; want %+v", c.Inspection, err, want)
	}
}

func TestLoadReadsWitnesses(t *testing.T) {
	c, err := Load(write(t, "data_dir: d\ncentre: \"330102\"\nwitnesses:\n  - vkey: k\n    url: https://192.0.2.40:7443/witness\nwitness_for: [a, b]\n"))
	if err != nil || len(c.Witnesses) != 1 || c.Witnesses[0] != (Witness{VKey: "k", URL: "https://192.0.2.40:7443/witness"}) || len(c.WitnessFor) != 2 {
		t.Errorf("Load = %+v, %v; want a witness and two logs", c, err)
	}
}

func TestLoadTimeStamps(t *testing.T) {
	p := write(t, "data_dir: d\ncentre: \"330102\"\ntime_stamps:\n  authorities:\n    - url: https://tsa.example\n      roots: tsa.pem\n      weak_from: 2030-12-31\n")
	c, err := Load(p)
	if err != nil {
		t.Fatal(err)
	}
	a := c.TimeStamps.Authorities
	if len(a) != 1 || a[0].Roots != filepath.Join(filepath.Dir(p), "tsa.pem") || a[0].WeakFrom.Format(time.DateOnly) != "2030-12-31" || c.TimeStamps.Every != time.Hour {
		t.Errorf("TimeStamps = %+v; want the file beside the configuration, and defaults", c.TimeStamps)
	}
}

func TestLoadRefuses(t *testing.T) {
	for _, tt := range []struct{ name, give, want string }{
		{"unknown key", "data_dir: d\ncentre: \"330102\"\npear: 1\n", `unknown key "pear"`},
		{"a tab before a key", "data_dir: d\npeer:\n\tlisten: :1\n", "spaces instead of tabs"},
		{"a tab after a value", "data_dir: d\n\tcentre: 1\n", "spaces instead of tabs"},
		{"a backslash in double quotes", "data_dir: \"D:\\data\"\n", "single quotes"},
		{"no data directory", "centre: \"330102\"\n", "data_dir is empty"},
		{"code of five digits", "data_dir: d\ncentre: \"33010\"\n", "six-digit"},
		{"address without port", "data_dir: d\ncentre: \"330102\"\npeer:\n  listen: localhost\n", "peer.listen"},
		{"unknown timing", "data_dir: d\ncentre: \"330102\"\ntiming: fast\n", "timing"},
		{"less than nothing in reserve", "data_dir: d\ncentre: \"330102\"\nreserve_bytes: -1\n", "reserve_bytes"},
		{"files kept for less than no time", "data_dir: d\ncentre: \"330102\"\nkeep_turned_down: -1h\n", "keep_turned_down"},
		{"fewer copies than none", "data_dir: d\ncentre: \"330102\"\ncertificate_copies: -1\n", "certificate_copies"},
		{"more witnesses than a note holds", "data_dir: d\ncentre: \"330102\"\nwitnesses:\n" + strings.Repeat("  - vkey: k\n", 17), "17 witnesses"},
		{"a time-stamping authority without roots", "data_dir: d\ncentre: \"330102\"\ntime_stamps:\n  authorities:\n    - url: https://tsa.example\n", "root certificates"},
		{"a time-stamping authority by mail", "data_dir: d\ncentre: \"330102\"\ntime_stamps:\n  authorities:\n    - url: mailto:tsa@example\n", "url"},
		{"an unknown key of one", "data_dir: d\ncentre: \"330102\"\ntime_stamps:\n  authorities:\n    - uri: https://tsa.example\n", `unknown key "time_stamps.authorities.0.uri"`},
		{"a day that is none", "data_dir: d\ncentre: \"330102\"\ntime_stamps:\n  authorities:\n    - url: https://tsa.example\n      roots: r\n      weak_from: soon\n", "weak_from"},
		{"time-stamps without a pause", "data_dir: d\ncentre: \"330102\"\ntime_stamps:\n  every: 0s\n  authorities:\n    - url: https://tsa.example\n      roots: r\n", "every"},
		{"inspections without a pause", "data_dir: d\ncentre: \"330102\"\npreservation:\n  every: 1h\n", "every"},
		{"inspections at an hour that is none", "data_dir: d\ncentre: \"330102\"\npreservation:\n  hours: 20-25\n", "hours"},
		{"an unknown key of a link", "data_dir: d\ncentre: \"330102\"\nlinks:\n  - rate: 1\n", `unknown key "links.0.rate"`},
		{"a link that is too slow", "data_dir: d\ncentre: \"330102\"\nlinks:\n  - bytes_per_second: 1000\n", "closed: true"},
		{"a link that is closed and limited", "data_dir: d\ncentre: \"330102\"\nlinks:\n  - closed: true\n    bytes_per_second: 65536\n", "give one of them"},
		{"a day that no week has", "data_dir: d\ncentre: \"330102\"\nlinks:\n  - closed: true\n    days: 0-5\n", "Monday is 1"},
		{"an hour that no day has", "data_dir: d\ncentre: \"330102\"\nlinks:\n  - closed: true\n    hours: 8-25\n", "two hours"},
		{"a link to nowhere", "data_dir: d\ncentre: \"330102\"\nlinks:\n  - closed: true\n    centre: hangzhou\n", "six-digit"},
		{"a quota of nothing", "data_dir: d\ncentre: \"330102\"\nquotas:\n  - owner: \"330200\"\n", "end the agreement"},
		{"two quotas of one owner", "data_dir: d\ncentre: \"330102\"\nquotas:\n  - bytes: 1\n  - bytes: 2\n", "has two"},
		{"no place on earth", "data_dir: d\ncentre: \"330102\"\nlatitude: 91\n", "place on earth"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := Load(write(t, tt.give))
			if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("Load = %v; want ErrInvalid with %q", err, tt.want)
			}
		})
	}
}

func TestPreservationKeepsItsHours(t *testing.T) {
	for hours, want := range map[string]string{"": "every hour", "20-6": "20 21 22 23 0 1 2 3 4 5", "12-14": "12 13", "22-24": "22 23", "0-24": "every hour"} {
		open, first := []string(nil), time.Date(2026, 12, 24, 0, 30, 0, 0, time.UTC) // 8:30 in UTC+8
		for i := range 24 {
			if at := first.Add(time.Duration(i) * time.Hour); (Preservation{Hours: hours}).Open(at) {
				open = append(open, strconv.Itoa((at.Hour()+8)%24))
			}
		}
		got := strings.Join(open, " ")
		if len(open) == 24 {
			got = "every hour"
		}
		if got != want {
			t.Errorf("hours %q are %s; want %s", hours, got, want)
		}
	}
}

func TestLinksAndQuotas(t *testing.T) {
	c, err := Load(write(t, `data_dir: d
centre: "330102"
links:
  - {days: 1-5, hours: 8-18, bytes_per_second: 1250000}
  - {centre: 330200, hours: 22-4, closed: true}
quotas:
  - {owner: "330200", bytes: 1000}
  - {bytes: 500}
`))
	if err != nil || len(c.Links) != 2 || c.Links[1].Centre != "330200" {
		t.Fatalf("Load = %+v, %v", c.Links, err)
	}
	for at, want := range map[string][2]bool{ // 2026-12-24 is a Thursday
		"2026-12-24T00:00:00Z": {true, false}, "2026-12-24T09:59:59Z": {true, false}, "2026-12-24T10:00:00Z": {false, false},
		"2026-12-23T23:59:59Z": {false, false}, "2026-12-25T23:59:00Z": {false, false}, "2026-12-26T02:00:00Z": {false, false},
		"2026-12-24T14:00:00Z": {false, true}, "2026-12-24T19:59:00Z": {false, true}, "2026-12-24T20:00:00Z": {false, false},
	} {
		instant, err := time.Parse(time.RFC3339, at)
		if err != nil {
			t.Fatal(err)
		}
		if got := [2]bool{c.Links[0].Fits(instant), c.Links[1].Fits(instant)}; got != want {
			t.Errorf("at %s the rules fit: %v; want %v", at, got, want)
		}
	}
	if a, b := c.QuotaOf("330200"), c.QuotaOf("330300"); a != 1000 || b != 500 {
		t.Errorf("quotas %d and %d; want 1000 and 500", a, b)
	}
}

func TestMakeDataDirRefusesOpenMode(t *testing.T) {
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	c := Config{DataDir: dir}
	if err := c.MakeDataDir(); !errors.Is(err, ErrInvalid) {
		t.Errorf("MakeDataDir on mode 0755 = %v; want ErrInvalid", err)
	}
}

func TestLoadReadsNoDeviceAndNothingHuge(t *testing.T) {
	huge := write(t, "")
	if err := os.Truncate(huge, 3<<30); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{huge, os.DevNull} {
		if _, err := Load(path); !errors.Is(err, ErrInvalid) {
			t.Errorf("Load(%s) = %v; want ErrInvalid", path, err)
		}
	}
}

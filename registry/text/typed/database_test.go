package typed

import "testing"

func TestDatesThatAreNone(t *testing.T) {
	for _, s := range []string{"1899-12-30", "1899/12/30 0:00:00", "18991230", "1900-01-01 00:00:00.000", "1900/1/0", "1753-01-01", "0001-01-01T00:00:00",
		"9999-12-31", "0000-00-00", "00000000", "  .  .  ", "/ / : :", "1970-01-01 08:00:00"} {
		if day, ok := ParseDate(s); ok || !IsEmptyDate(s) {
			t.Errorf("ParseDate(%q) = %v, %v; want an empty date", s, day, ok)
		}
	}
	for _, s := range []string{"120305", "190506", "12030501", "194□0000", "[19□□]"} {
		if day, ok := ParseDate(s); ok || IsEmptyDate(s) {
			t.Errorf("ParseDate(%q) = %v, %v; want it refused", s, day, ok)
		}
	}
	for s, want := range map[string]string{"198503": "1985-03", "200305": "2003-05", "1900-10": "1900-10", "1970-01-01": "1970-01-01", "1947□□□□": "1947"} {
		if day, _ := ParseDate(s); day.String() != want {
			t.Errorf("ParseDate(%q) = %v; want %s", s, day, want)
		}
	}
}

func TestSecrecyFlagsOfDatabases(t *testing.T) {
	for _, tt := range []struct {
		heading, value string
		want           Level
	}{
		{"是否涉密", "T", Secret}, {"是否涉密", "-1", Secret}, {"是否涉密", ".F.", Public}, {"是否涉密", "4", UnknownLevel},
		{"SFSM", "是", Secret}, {"is_secret", "true", Secret}, {"WJMJ", "机密", Confidential}, {"MJ", "F", Public}, {"MJ", "T", UnknownLevel},
	} {
		if got, named := LevelOf(tt.heading, tt.value); got != tt.want || !named {
			t.Errorf("LevelOf(%q, %q) = %v, %v; want %v", tt.heading, tt.value, got, named, tt.want)
		}
	}
	if NamesLevel("JZMJ") {
		t.Error("the floor area JZMJ is taken for a secrecy level")
	}
}

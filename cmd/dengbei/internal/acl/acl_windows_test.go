package acl

import (
	"strings"
	"testing"

	"golang.org/x/sys/windows"

	"dengbei/cmd/dengbei/internal/winservice"
)

// Wine stores only Unix modes, so the whole list is compared before it is set.
func TestOfficeAccessList(t *testing.T) {
	if got, want := winservice.SID("TrustedInstaller"), "S-1-5-80-956008885-3418522649-1831038044-1853292631-2271478464"; got != want {
		t.Errorf("SID(TrustedInstaller) = %s; want %s", got, want)
	}
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		t.Fatal(err)
	}
	security, err := private(true)
	if err != nil {
		t.Fatal(err)
	}
	readers, err := grantees(security, windows.FILE_READ_DATA)
	if want := user.User.Sid.String() + " S-1-5-18 S-1-5-32-544 " + winservice.SID("dengbei-agent"); err != nil || strings.Join(readers, " ") != want {
		t.Errorf("readers = %s, %v; want %s", readers, err, want)
	}
	if text := security.String(); !strings.HasPrefix(text, "D:P(") || strings.Count(text, ";OICI;") != strings.Count(text, "(") {
		t.Errorf("a directory gets %s; want it to inherit nothing, and to pass on all", text)
	}
}

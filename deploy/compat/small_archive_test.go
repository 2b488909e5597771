//go:build e2e

package compat

import (
	"encoding/json"
	"net/url"
	"os"
	"regexp"
	"testing"
)

// TestSmallArchive has a release set up an archive of two people, and kills it. Under this tree they must have their roles, their
// encrypted share files and the sealed envelope must open the keys, and one must be able to approve what the other asks.
func TestSmallArchive(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.since("0.4") }, func(t *testing.T, old build) {
		c := newStartedCentre(t)
		setupURL, kill := c.start(old)
		installer := c.found(setupURL, url.Values{
			"people": {"2"}, "third": {"envelope"},
			"name0": {"张敏"}, "account0": {"zhang"}, "roles0": {"registrar", "custodian", "operator", "security"},
			"name1": {"李强"}, "account1": {"li"}, "roles1": {"registrar", "custodian", "operator", "security", "auditor"},
		})

		first, second := c.enrolNext(installer, "zhang"), c.enrolNext(installer, "li")
		zhang, li := collectShare(first), collectShare(second)
		installer.confirmSheet()

		kill()
		if setupURL, _ = c.start(current); setupURL != "" {
			t.Errorf("the set-up begins again at %s", setupURL)
		}
		zhang.await("/healthz", `"quorum":true`)

		for _, h := range []shareHolder{zhang, li} {
			c.signIn(h.officer)
			c.command(h.passphrase+"\n", "escrow", "try", h.shareFile, "--as", h.account)
		}

		c.wantJSON(`{"staffing": "small"}`, "account", "staffing", "--as", zhang.account)
		c.wantJSON(`{"accounts": [
			{"name": "zhang", "roles": ["registrar", "custodian", "operator", "security"]},
			{"name": "li", "roles": ["registrar", "custodian", "operator", "security", "auditor"]}]}`,
			"account", "list", "--as", zhang.account)

		// One file and the envelope are two of the three shares.
		c.command(zhang.passphrase+"\n"+zhang.slip+"\n"+li.slip+"\n", "escrow", "present", zhang.shareFile, "--envelope", "--as", zhang.account)
		c.command("", "escrow", "try", "--as", li.account)

		c.byTwo(first, second, "account", "roles", zhang.account, "registrar", "custodian", "operator", "security", "auditor")
		c.wantJSON(`{"accounts": [{"name": "zhang", "roles": ["auditor"]}]}`, "account", "list", "--as", li.account)
	})
}

// shareHolder is an officer with what she has written down from the page of her share.
type shareHolder struct {
	officer
	passphrase string // of her file
	slip       string // her half of the envelope's passphrase
}

func collectShare(o officer) shareHolder {
	const page = "/console/share"
	h := shareHolder{
		officer:    o,
		passphrase: o.await(page, `id="passphrase"[^>]*>([^<]+)`),
		slip:       o.await(page, `id="slip"[^>]*>([^<]+)`),
	}

	link := o.await(page, `/console/share/collect\?[^"]+`)
	content := o.await(link, `(?s).*BEGIN AGE ENCRYPTED FILE.*`)
	check(o.t, os.WriteFile(o.shareFile, []byte(content), 0o600))

	return h
}

// wantJSON checks that the output of a command includes a JSON document.
func (c *startedCentre) wantJSON(want string, args ...string) {
	c.t.Helper()

	got := c.command("", append(args, "--json")...)
	if !includes(json.RawMessage(got), json.RawMessage(want)) {
		c.t.Errorf("%v = %s; want %s", args, got, want)
	}
}

var reviewID = regexp.MustCompile(`review approve ([0-9a-f]+)`)

// byTwo gives a command that must wait for a second officer, who then approves it.
func (c *startedCentre) byTwo(asks, approves officer, args ...string) {
	c.t.Helper()

	out, err := c.try("", append(args, "--as", asks.account)...)
	id := reviewID.FindStringSubmatch(out)
	if err == nil || id == nil {
		c.t.Fatalf("%v = %v; want a request for approval in\n%s", args, err, out)
	}

	c.command("", "review", "approve", id[1], "--as", approves.account)
}

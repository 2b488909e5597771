//go:build e2e

package e2e

import (
	"os"

	"dengbei/node/identity"
	"dengbei/node/officer/escrow"
)

// What a holder writes on paper is in files beside her share file.
const passphraseSuffix, slipSuffix = ".passphrase", ".slip"

// collectShare writes down what the open share page shows, downloads the file, and returns its path.
func (b *browser) collectShare() string {
	b.t.Helper()
	passphrase, slip := b.text(`document.querySelector("#passphrase").innerText`), b.text(`document.querySelector("#slip")?.innerText ?? ""`)
	file := b.download("#collect", "*share-*.age")
	must(b.t, os.WriteFile(file+passphraseSuffix, []byte(passphrase), 0o600), os.WriteFile(file+slipSuffix, []byte(slip), 0o600))
	return file
}

// chooseShare fills a form with a collected file and its passphrase.
func (b *browser) chooseShare(file string) *browser {
	b.t.Helper()
	passphrase, err := os.ReadFile(file + passphraseSuffix)
	must(b.t, err)
	return b.choose("[name=share]", file).fill("[name=passphrase]", string(passphrase))
}

func (w *walk) saveShares(c *started) {
	for i, role := range c.officers() {
		w.reload(c, role, "share", `document.querySelector("#collect")`)
		c.shares[role] = w.look("share").collectShare()
		file, err := escrow.OpenFile([]byte(textOf(w.t, c.shares[role])), textOf(w.t, c.shares[role]+passphraseSuffix))
		if err != nil || file.Centre.Index != i+1 || file.Centre.Code != c.code {
			w.t.Fatalf("%s has not share %d of %s: %v", role, i+1, c.code, err)
		}
	}
}

// shareFlags returns the flags with which a command reads the files of some holders.
func (c *started) shareFlags(flag string, holders ...identity.Role) (flags string) {
	for _, role := range holders {
		flags += " " + flag + " " + c.shares[role] + " --passphrase-file " + c.shares[role] + passphraseSuffix
	}
	return flags
}

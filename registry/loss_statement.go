package registry

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"

	"dengbei/registry/registrypb"
)

// LackStatement is what a holder signs (Ed25519, receipt key) about the files that a loss names: see docs/formats/loss.md.
func LackStatement(origin string, c *registrypb.DeclareLoss, l *registrypb.Lack) []byte {
	return Lines("dengbei/lack/v1", [][2]string{
		{"network", origin}, {"repository", c.GetRepository()}, {"head", hex.EncodeToString(c.GetHead())}, {"files", listDigest(c.GetLostFiles())},
		{"holder", ServerID(l.GetHolder(), l.GetHolderSerial())}, {"at", strconv.FormatInt(l.GetAtMillis(), 10)},
	}...)
}

// DataLossStatement is what an owner signs (Ed25519, receipt key) to declare a loss: see docs/formats/loss.md.
func DataLossStatement(origin string, c *registrypb.DeclareLoss) []byte {
	return Lines("dengbei/data-loss/v1", [][2]string{
		{"network", origin}, {"repository", c.GetRepository()}, {"head", hex.EncodeToString(c.GetHead())},
		{"manifest", hex.EncodeToString(c.GetManifest().GetDigest())},
		{"lost-files", listDigest(c.GetLostFiles())}, {"found-files", listDigest(c.GetFoundFiles())},
		{"lost-records", listDigest(c.GetLostRecords())}, {"whole-records", listDigest(c.GetWholeRecords())},
	}...)
}

// GiveUpStatement is what an authority signs to give up silent holders or lost records: see docs/formats/loss.md.
func GiveUpStatement(origin string, c *registrypb.GiveUp) []byte {
	return Lines("dengbei/give-up/v1", [][2]string{
		{"network", origin}, {"authority", c.GetAuthority()}, {"holders", listDigest(c.GetHolders())}, {"records", listDigest(c.GetRecords())},
		{"at", strconv.FormatInt(c.GetAtMillis(), 10)},
	}...)
}

// listDigest returns the SHA-256, in hex, of a text with one line for each value.
func listDigest[T string | uint64](values []T) string {
	h := sha256.New()
	for _, v := range values {
		fmt.Fprintln(h, v)
	}
	return hex.EncodeToString(h.Sum(nil))
}

// ascending reports whether values are sorted, and none stands twice.
func ascending[T cmp.Ordered](values []T) bool {
	for i := 1; i < len(values); i++ {
		if values[i-1] >= values[i] {
			return false
		}
	}
	return true
}

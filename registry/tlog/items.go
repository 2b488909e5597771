package tlog

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
)

// ItemStatement returns what an authority signs when it registers the item list of record number at position seq of the log origin.
func ItemStatement(origin, number string, seq uint64, root [32]byte) []byte {
	return []byte("dengbei/items/v1\n" + origin + "\n" + number + "\n" + strconv.FormatUint(seq, 10) + "\n" + hex.EncodeToString(root[:]) + "\n")
}

// ItemsLeaf returns the leaf for an [ItemStatement] and its signature, with the registry's times of the record and of the list.
func ItemsLeaf(statement []byte, signature, registeredAt, listedAt string) []byte {
	return Leaf(LeafItems, sha256.Sum256([]byte(string(statement)+signature+"\n"+registeredAt+"\n"+listedAt+"\n")))
}

// CorrectionsStatement returns what an authority signs when it registers corrected descriptions of a record's items. Its leaf is an
// [ItemsLeaf]. replaces is the position of the corrections before them, or 0.
func CorrectionsStatement(origin, number string, seq, replaces uint64, root [32]byte) []byte {
	return fmt.Appendf(nil, "dengbei/corrections/v1\n%s\n%s\n%d\n%d\n%x\n", origin, number, seq, replaces, root)
}

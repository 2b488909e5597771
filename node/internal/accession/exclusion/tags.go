package exclusion

import (
	"encoding/base64"
	"encoding/binary"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/item"
)

// Tag is the first 64 bits of an item's key, or of the digest of a file. The tags of an imported record's items are sealed with it, so
// the registry alone says which items are registered, also when the record is lost with its item list.
type Tag uint64

// SealedField is the sealed value that has the tags in the order of the item list: 8 bytes each, in base64.
const SealedField = "imported"

// TagOf returns the tag of an item.
func TagOf(key importplan.Key) Tag { return Tag(binary.BigEndian.Uint64(key[:])) }

// AppendTag adds an item to the bytes of [SealedField].
func AppendTag(tags []byte, it *item.Item) []byte {
	key, _ := importplan.Identify(it)
	return binary.BigEndian.AppendUint64(tags, uint64(TagOf(key)))
}

// SealedTags returns those that are sealed with a record, or none.
func SealedTags(hidden keyring.Hidden) (tags []Tag) {
	all, err := base64.StdEncoding.DecodeString(hidden.Fields[SealedField])
	if err != nil || len(all)%8 != 0 {
		return nil
	}
	for tag := range slices.Chunk(all, 8) {
		tags = append(tags, Tag(binary.BigEndian.Uint64(tag)))
	}
	return tags
}

func tagOfDigest(d digest.Digest) Tag { return Tag(binary.BigEndian.Uint64(d.Bytes())) }

// fileTags leaves out the empty file, which is nobody's content.
func fileTags(files []digest.Digest) (tags []Tag) {
	empty := digest.Of(nil)
	for _, f := range files {
		if f.Algorithm() == digest.SHA256 && f != empty {
			tags = append(tags, tagOfDigest(f))
		}
	}
	return tags
}

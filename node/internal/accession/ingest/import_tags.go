package ingest

import (
	"encoding/base64"
	"encoding/binary"
	"slices"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/item"
)

// ItemTag is the beginning of an item's key. The tags of an imported record are sealed with it, so the registry alone says which items are
// registered, also when the record is lost with its item list.
type ItemTag uint64

// sealedTags is the sealed value that has the tags in the order of the item list: 8 bytes each, in base64.
const sealedTags = "imported"

// TagOf returns the tag of an item.
func TagOf(key importplan.Key) ItemTag { return ItemTag(binary.BigEndian.Uint64(key[:])) }

func appendTag(tags []byte, it *item.Item) []byte {
	key, _ := importplan.Identify(it)
	return binary.BigEndian.AppendUint64(tags, uint64(TagOf(key)))
}

// ItemTags returns those that are sealed with a record, or none.
func ItemTags(hidden keyring.Hidden) (tags []ItemTag) {
	all, err := base64.StdEncoding.DecodeString(hidden.Fields[sealedTags])
	if err != nil || len(all)%8 != 0 {
		return nil
	}
	for tag := range slices.Chunk(all, 8) {
		tags = append(tags, ItemTag(binary.BigEndian.Uint64(tag)))
	}
	return tags
}

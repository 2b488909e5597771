package importplan

import (
	"bytes"
	"context"
	"crypto/sha256"
	"iter"
	"slices"
	"strings"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// Release 0.4 guessed where a plan now asks, so its approvals and its records have to be told from later ones. Both have the digest of
// their plan, which has ended in a checksum since then.

const checksumAt = 24

func withChecksum(digest [sha256.Size]byte) []byte {
	checksum := sha256.Sum256(slices.Concat([]byte("dengbei/import-plan/v2\n"), digest[:checksumAt]))
	copy(digest[checksumAt:], checksum[:])
	return digest[:]
}

// IsOfRelease04 reports whether release 0.4 has made the plan with a digest.
func IsOfRelease04(digest []byte) bool {
	return len(digest) == sha256.Size && !bytes.Equal(digest, withChecksum([sha256.Size]byte(digest)))
}

// unreadFirst are the columns that release 0.4 has most often left out: it read some types of fields as empty, and missed tables of volumes.
var unreadFirst = []string{fieldFonds, volumePrefix, fieldYear, "日期", "密级", fieldRetention, "备注", fieldPages, fieldItemNumber, fieldPageNumber}

// maxUnread bounds the columns whose combinations are tried.
const maxUnread = 12

// AsRelease04 yields the items of a record without some of their columns, in each way that gives their catalogue a size. One of them may
// be what release 0.4 has submitted.
func AsRelease04(ctx context.Context, items []*Item, catalogueBytes int64) iter.Seq[[]*Item] {
	columns := columnsOf(items)
	return func(yield func([]*Item) bool) {
		for subset := 1; subset < 1<<len(columns) && ctx.Err() == nil; subset++ {
			isUnread := func(e intake.Element) bool {
				at := slices.Index(columns, columnOf(e))
				return at >= 0 && subset>>at&1 == 1
			}

			listed := make([]delivery.Item, len(items))
			for n, it := range items {
				listed[n].Metadata = slices.DeleteFunc(slices.Clone(it.Metadata), isUnread)
				for _, f := range it.Files {
					listed[n].Files = append(listed[n].Files, f.Path)
				}
			}
			if catalogue, _ := delivery.WriteImported("", listed); int64(len(catalogue)) == catalogueBytes && !yield(withMetadata(items, listed)) {
				return
			}
		}
	}
}

// columnOf takes all that an item has from its volume for one column.
func columnOf(e intake.Element) string {
	if strings.HasPrefix(e.Name, volumePrefix) {
		return volumePrefix
	}
	return e.Name
}

// columnsOf returns those that release 0.4 may not have read, the likeliest first.
func columnsOf(items []*Item) (columns []string) {
	has, all := map[string]bool{fieldCode: true, fieldTitle: true}, []string{}
	for _, it := range items {
		for _, e := range it.Metadata {
			if column := columnOf(e); !has[column] {
				has[column], all = true, append(all, column)
			}
		}
	}

	for _, column := range slices.Concat(unreadFirst, all) {
		if has[column] && !slices.Contains(columns, column) && len(columns) < maxUnread {
			columns = append(columns, column)
		}
	}
	return columns
}

func withMetadata(items []*Item, listed []delivery.Item) []*Item {
	changed := make([]*Item, len(items))
	for n, it := range items {
		var id identity
		for _, e := range listed[n].Metadata {
			id.addElement(e.Name, e.Value)
		}
		for _, f := range it.Files {
			id.addFile(f.Path, f.SizeBytes)
		}

		changed[n] = new(*it)
		changed[n].Metadata, changed[n].Fingerprint = listed[n].Metadata, Fingerprint(id.all)
	}
	return changed
}

package recordinfo

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"io/fs"
	"slices"
	"strings"

	"github.com/klauspost/compress/s2"

	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Signed forms list the items of a record, and its item list is destroyed with it. So the order is sealed with the printed rows.

// sealedList begins the name of that value. The record's number follows.
const sealedList = "list:"

// recordCipher has a key that comes from a record's sealed values, so a block hides what it has encrypted and a purge destroys that.
func recordCipher(rec *registrypb.Record) cipher.AEAD {
	sealed := rec.GetFirstSealed() // which stays when the record is sealed again
	if len(sealed) == 0 {
		sealed = rec.GetContent().GetSealed()
	}
	key := sha256.Sum256(slices.Concat([]byte("dengbei/appraised-items/v1\n"), sealed))
	block, _ := aes.NewCipher(key[:]) // neither fails with a key of this size
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

// EncryptWith compresses and encrypts what must go with the purge of a record.
func EncryptWith(rec *registrypb.Record, plain []byte) string {
	//lint:ignore SA1019 S2 is only superseded, and needs no further module
	return base64.StdEncoding.EncodeToString(recordCipher(rec).Seal(nil, nil, s2.EncodeBetter(nil, plain), nil))
}

// DecryptWith is the inverse of [EncryptWith]. It fails while the record is blocked.
func DecryptWith(rec *registrypb.Record, text string) ([]byte, error) {
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil, err
	}
	if b, err = recordCipher(rec).Open(nil, nil, b, nil); err != nil {
		return nil, err
	}
	return s2.Decode(nil, b)
}

// printedList is what papers print of an item list.
type printedList struct {
	item.Contents
	Restricted []int // indexes of the rows whose titles not every account may see

	RowFonds []string // of each row; release 0.4 kept none
}

func (l *printedList) fondsOf(row int) string {
	if row < len(l.RowFonds) {
		return l.RowFonds[row]
	}
	return strings.Join(l.Fonds, " ") // several match no limit
}

// KeepLists adds to the sealed values of an order the lists of its records that can be read and fit in so many bytes.
func (s *Reader) KeepLists(ctx context.Context, records []*registrypb.Record, roomBytes int, into keyring.Hidden) error {
	for _, rec := range records {
		list, err := s.readList(ctx, rec, wholeList)
		if err != nil { // a lost list must not hold up the destruction
			continue
		}
		plain, err := json.Marshal(list)
		if err != nil {
			return err
		}
		name, text := sealedList+rec.GetNumber(), EncryptWith(rec, plain)
		if size := len(name) + len(text) + len(`"":"",`); size <= roomBytes {
			into.Fields[name], roomBytes = text, roomBytes-size
		}
	}
	return ctx.Err()
}

// extent says how much of a list is parsed.
type extent int

const (
	wholeList extent = iota
	onlyRows         // the items that are printed; the list's figures then leave the others out
)

func (s *Reader) readList(ctx context.Context, rec *registrypb.Record, wanted extent) (*printedList, error) {
	list := &printedList{}
	err := s.c.Items.EachRegistered(ctx, rec, func(_ item.ID, it *item.Item) error {
		row := len(list.Rows)
		if wanted == onlyRows && row == item.MaxRows {
			return fs.SkipAll
		}

		list.Add(it)
		if list.AddRow(it, TitleWithheld(it)); len(list.Rows) == row {
			return nil
		}
		if list.RowFonds = append(list.RowFonds, it.Fonds); it.Restricted {
			list.Restricted = append(list.Restricted, row)
		}
		return nil
	})
	if err != nil || s.LastCorrection(rec) == 0 {
		return list, err
	}

	// The rows stay as they were certified, but limits go by the fonds that their items are in now.
	list.RowFonds = nil
	return list, s.c.Items.Each(ctx, rec, func(_ item.ID, it *item.Item) error {
		if len(list.RowFonds) == len(list.Rows) {
			return fs.SkipAll
		}
		if !it.Accompanying {
			list.RowFonds = append(list.RowFonds, it.Fonds)
		}
		return nil
	})
}

// listOf returns the list of a record, from its order once it is destroyed.
func (s *Reader) listOf(ctx context.Context, rec *registrypb.Record, wanted extent) (*printedList, error) {
	if !StandingOf(rec).Gone() || !s.Keeps(rec) {
		return s.readList(ctx, rec, wanted)
	}
	orders, err := s.c.Ledger.State().Releases(rec.GetRepository())
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(orders, func(x *registrypb.Release) bool { return slices.Contains(x.GetRecords(), rec.GetSeq()) })
	if i < 0 {
		return nil, registry.ErrDestroyed
	}
	hidden, _ := s.c.Keys.OpenHidden(orders[i].GetSealed()) // an older order has no list
	plain, err := DecryptWith(rec, hidden.Fields[sealedList+rec.GetNumber()])
	if err != nil {
		return nil, registry.ErrDestroyed
	}
	list := &printedList{}
	return list, json.Unmarshal(plain, list)
}

package importplan

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
)

// RecordSeed is the secret that is sealed with a record. A plan encrypts the old and new values of the record's items under it, so the
// purge that erases the seed makes them unreadable in every copy of the plan.
type RecordSeed []byte

func (s RecordSeed) cipher() (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, s, nil, "dengbei/import-change/v1", 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// seal puts a change into its problem. Without a seed the item is listed without one, and is not taken over.
func (s RecordSeed) seal(p *nodepb.ImportProblem, c *nodepb.ImportChange) error {
	if len(s) == 0 || c == nil {
		return nil
	}
	aead, err := s.cipher()
	if err != nil {
		return err
	}

	plain, err := proto.Marshal(c)
	p.SealedChange = aead.Seal(nil, nil, plain, nil)
	return err
}

// Open returns the change in a problem, or nil if it has none that this seed opens.
func (s RecordSeed) Open(p *nodepb.ImportProblem) *nodepb.ImportChange {
	aead, err := s.cipher()
	if err != nil {
		return nil
	}

	c := &nodepb.ImportChange{}
	if plain, err := aead.Open(nil, nil, p.GetSealedChange(), nil); err != nil || proto.Unmarshal(plain, c) != nil {
		return nil
	}
	return c
}

package importplan

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"database/sql"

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

// ReviseChanges lets revise edit each change that the seed of its record opens, in one transaction.
func (p *Plan) ReviseChanges(seedOf func(record string) RecordSeed, revise func(Key, *nodepb.ImportChange)) error {
	kind, err := kindNumber(KindChanged)
	if err != nil {
		return err
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	return write(p.db, func(w *writer) error {
		bodies := map[int64][]byte{}
		const query = "SELECT p.id, p.body, i.key, i.record FROM problem p CROSS JOIN item i ON i.id = p.item WHERE p.kind = ? AND i.key IS NOT NULL"
		err := each(w, query, []any{kind}, func(rows *sql.Rows) (err error) {
			var id int64
			var body, key []byte
			var record string
			if err := rows.Scan(&id, &body, &key, &record); err != nil {
				return err
			}
			bodies[id], err = seedOf(record).revise(body, func(c *nodepb.ImportChange) { revise(Key(key), c) })
			return err
		})
		if err != nil {
			return err
		}

		for id, body := range bodies {
			if err := w.exec("UPDATE problem SET body = ? WHERE id = ?", body, id); err != nil {
				return err
			}
		}
		return nil
	})
}

// revise returns a stored problem after an edit of its change.
func (s RecordSeed) revise(body []byte, edit func(*nodepb.ImportChange)) ([]byte, error) {
	problem := &nodepb.ImportProblem{}
	if err := proto.Unmarshal(body, problem); err != nil {
		return nil, err
	}
	c := s.Open(problem)
	if c == nil {
		return body, nil
	}

	edit(c)
	if err := s.seal(problem, c); err != nil {
		return nil, err
	}
	return proto.Marshal(problem)
}

package certificate_test

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"dengbei/registry/certificate"
)

func TestItemEncoderRefusesAsMuchAfterASoundProof(t *testing.T) {
	n := newNetwork(t, 1, 1)
	sound, other, policy := n.itemProof(t, 2, 3), n.itemProof(t, 2, 3), n.policy(t)
	want, err := sound.Encode(policy)
	if err != nil {
		t.Fatal(err)
	}

	encoder := certificate.NewItemEncoder(policy)
	for name, change := range map[string]func(*certificate.ItemProof){
		"line":       func(p *certificate.ItemProof) { p.Line = other.Line },
		"ordinal":    func(p *certificate.ItemProof) { p.Path.Ordinal = 1 },
		"count":      func(p *certificate.ItemProof) { p.Path.Count = 4 },
		"path":       func(p *certificate.ItemProof) { p.Path.Hashes = other.Path.Hashes },
		"list":       func(p *certificate.ItemProof) { p.Line, p.Path = other.Line, other.Path },
		"position":   func(p *certificate.ItemProof) { p.Position++ },
		"date":       func(p *certificate.ItemProof) { p.RegisteredAt = p.ListedAt },
		"signature":  func(p *certificate.ItemProof) { p.Signature = other.Signature },
		"leaf":       func(p *certificate.ItemProof) { p.Index++ },
		"checkpoint": func(p *certificate.ItemProof) { p.Checkpoint = other.Checkpoint },
		"time-stamp": func(p *certificate.ItemProof) { p.Times = []certificate.TimeStamp{{}} },
		"correction": func(p *certificate.ItemProof) {
			p.Correction = &certificate.CorrectionProof{Line: p.Line, Signature: p.Signature}
		},
		"other version": func(p *certificate.ItemProof) {
			p.Inherited = &certificate.InheritedProof{Line: p.Line, Signature: p.Signature}
		},
	} {
		if got, err := encoder.Encode(sound); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("Encode(sound proof) = %s, %v; want %s", got, err, want)
		}

		changed := *sound
		change(&changed)
		_, alone := changed.Encode(policy)
		for range 2 { // a refused proof must not be remembered
			if _, err := encoder.Encode(&changed); !errors.Is(err, certificate.ErrRefused) || err.Error() != fmt.Sprint(alone) {
				t.Errorf("another %s: %v; want %v", name, err, alone)
			}
		}
	}
}

// Package synthetic makes the inputs of benchmarks: registrations without files, and scanned pages.
package synthetic

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"

	"dengbei/node/identity"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Unit is a registrant whose submissions share one manifest.
type Unit struct {
	centre, id string
	key        ed25519.PrivateKey
	manifest   *registrypb.Manifest
}

// NewUnit returns a unit of a centre, and the commands that register it and its repository.
func NewUnit(centre string) (*Unit, []*registrypb.Command, error) {
	key := ed25519.NewKeyFromSeed(random(ed25519.SeedSize))
	sum, err := identity.KeySHA256(key.Public())
	if err != nil {
		return nil, nil, err
	}
	u, id := &Unit{centre: centre, id: centre + "/bench", key: key}, registry.RepositoryID(centre, "bench", 1)
	u.manifest = &registrypb.Manifest{Digest: random(32), Repository: id, Snapshot: hex.EncodeToString(random(32)), SetRoot: random(32), Files: 1, SizeBytes: 1, DocumentBytes: 1}
	return u, []*registrypb.Command{
		{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Registrant: &registrypb.Registrant{
			Id: u.id, Authority: u.centre, Name: "登记单位", PublicKey: key.Public().(ed25519.PublicKey), CredentialSha256: sum[:],
		}}}},
		{Kind: &registrypb.Command_PutRepository{PutRepository: &registrypb.PutRepository{Repository: &registrypb.Repository{
			Id: id, Owner: u.centre, Class: "bench", Epoch: 1,
			Files: []*registrypb.RepositoryFile{{Name: "config", Content: []byte("config")}, {Name: "keys/" + hex.EncodeToString(random(32)), Content: []byte("key")}},
		}}}},
	}, nil
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

// Submission returns the unit's submission number i, signed.
func (u *Unit) Submission(i uint64, records int) *registrypb.Command {
	id := make([]byte, 32)
	binary.BigEndian.PutUint64(id, i)
	c := &registrypb.RegisterSubmission{Submission: id, Authority: u.centre, Registrant: u.id, ReceivedAtMillis: 1, Class: "bench", Manifest: u.manifest,
		RegistrantSignature: ed25519.Sign(u.key, registry.SubmissionStatement(id))}
	signature := base64.StdEncoding.EncodeToString(make([]byte, ed25519.SignatureSize))
	for range records {
		r := &registrypb.NewRecord{OpenSeed: id, DecisionSignature: signature, Path: "records/0", Report: id, Sealed: make([]byte, sealedBytes)}
		for range registry.HiddenFieldCount {
			r.Hidden = append(r.Hidden, id)
		}
		c.Records = append(c.Records, r)
	}
	return &registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: c}}
}

// sealedBytes makes a registration of one record as large as a value in the comparison with etcd.
const sealedBytes = 317

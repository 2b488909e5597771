package main

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/hex"
	"fmt"

	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Lengths of what is sealed to a county, its city and the province.
const (
	sealingBytes      = 396
	sealedEventBytes  = sealingBytes + 92
	sealedRecordBytes = sealingBytes + 1400
)

type repository struct {
	id      string
	head    []byte
	records []uint64 // each has brought a manifest
}

// first returns the position of the first record.
func (n *network) first() uint64 { return n.centres[0].records[0] }

// addRecords registers the records that are due by the end of the day, at one centre after the other.
func (n *network) addRecords() {
	for ; n.records < n.f.records && n.records*n.f.years*year < n.f.records*(n.day+1); n.records++ {
		c := n.centres[n.records%len(n.centres)]
		if len(c.repositories)*n.f.records <= len(c.records)*n.f.repositories {
			n.addRepository(c)
		}
		n.register(c, c.repositories[len(c.repositories)-1])
	}
}

func (n *network) addRepository(c *centre) {
	epoch := uint32(len(c.repositories) + 1)
	r := &repository{id: registry.RepositoryID(c.code, class, epoch)}
	c.repositories = append(c.repositories, r)
	n.propose(&registrypb.Command{Kind: &registrypb.Command_PutRepository{PutRepository: &registrypb.PutRepository{Repository: &registrypb.Repository{
		Id: r.id, Owner: c.code, Class: class, Epoch: epoch,
		Files: []*registrypb.RepositoryFile{{Name: "config", Content: random(155)}, {Name: "keys/" + hex.EncodeToString(random(32)), Content: random(450)}},
	}}}})
}

// register sends all that one submitted record brings: its manifest, statement, item root, two checkpoints and two receipts.
func (n *network) register(c *centre, r *repository) {
	id, seq := random(32), n.state.Size()
	m := &registrypb.Manifest{Digest: random(32), Repository: r.id, Parent: r.head, Snapshot: hex.EncodeToString(random(32)), SetRoot: random(32),
		Files: 9000, SizeBytes: 1 << 37, DocumentBytes: 4000, FilesAdded: 30, BytesAdded: 1 << 29}
	content := &registrypb.NewRecord{OpenSeed: random(32), Title: fmt.Sprintf("民政局婚姻登记档案第%d批", seq), Path: fmt.Sprintf("records/%x/0", id),
		DecisionSignature: base64.StdEncoding.EncodeToString(random(64)), Sealed: random(sealedRecordBytes), Report: random(32), SealedReport: random(32)}
	for range registry.HiddenFieldCount {
		content.Hidden = append(content.Hidden, random(32))
	}
	n.propose(&registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: &registrypb.RegisterSubmission{
		Submission: id, Authority: c.code, Registrant: c.code + "/unit", ReceivedAtMillis: n.now, Class: class, Manifest: m, Vkey: c.vkey,
		RegistrantSignature: ed25519.Sign(c.key, registry.SubmissionStatement(id)), Records: []*registrypb.NewRecord{content},
	}}})
	r.head, r.records, c.records = m.GetDigest(), append(r.records, seq), append(c.records, seq)
	n.publish()
	n.certify(c, seq)
	for _, h := range c.holders {
		x := &registrypb.Receipt{Repository: r.id, Manifest: r.head, ManifestSequence: uint64(len(r.records)), Holder: h.code, HolderSerial: h.serial,
			SetRoot: m.GetSetRoot(), Files: m.GetFiles(), SizeBytes: m.GetSizeBytes(), VerifiedAtMillis: n.now}
		x.Signature = ed25519.Sign(h.key, registry.ReceiptStatement(x))
		n.propose(&registrypb.Command{Kind: &registrypb.Command_PutReceipt{PutReceipt: &registrypb.PutReceipt{Receipt: x}}})
	}
	n.publish()
}

func (n *network) certify(c *centre, seq uint64) {
	rec, err := n.state.RecordBySeq(seq)
	if !n.ok(err) {
		return
	}
	commitment, err := registry.Commitment(origin, rec)
	n.ok(err)
	signature := c.sign(registry.CertificateStatement(origin, rec.GetNumber(), seq, commitment))
	n.propose(&registrypb.Command{Kind: &registrypb.Command_SignStatement{SignStatement: &registrypb.SignStatement{
		Authority: c.code, Vkey: c.vkey, Signatures: []*registrypb.StatementSignature{{Seq: seq, Signature: signature}},
	}}})
	root := &registrypb.ItemRoot{Record: seq, Root: random(32)}
	root.Signature = c.sign(tlog.ItemStatement(origin, rec.GetNumber(), seq, [32]byte(root.GetRoot())))
	n.propose(&registrypb.Command{Kind: &registrypb.Command_PutItemRoots{
		PutItemRoots: &registrypb.PutItemRoots{Authority: c.code, Roots: []*registrypb.ItemRoot{root}},
	}})
}
